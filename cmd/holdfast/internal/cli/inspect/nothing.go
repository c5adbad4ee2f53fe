//go:build unix

package inspect

import (
	"context"
	"fmt"
	"strings"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
)

// ReapHint explains why reap is suggested.
const ReapHint = "if a worker has died, reap returns its messages"

// NothingDue returns the error for an empty claim, with the queue's counts and
// a suggested command.
func NothingDue(ctx context.Context, sess *session.Session, s session.Store, name string) error {
	nothing := fmt.Errorf("queue %s: %w", name, clierr.ErrEmpty)
	st, err := s.Status(ctx, queue.StatusOptions{Queues: []string{name}})
	if err != nil {
		return nothing
	}
	sess.WarnMisspelled(ctx, s, name)
	q := st.Queues[name]
	f := clierr.Details{Ready: q.Ready, Processing: q.Processing, Blocked: q.Blocked, Scheduled: q.Scheduled, Overdue: q.Overdue}
	if q.Paused {
		nothing = fmt.Errorf("%w: it is paused", nothing)
	} else if limits := q.Settings; q.Ready > 0 && limits.Rate.Count|limits.Concurrency != 0 {
		limits.Retention = 0
		nothing = fmt.Errorf("%w: it is limited by %s", nothing, strings.Join(display.SettingsText(limits), " "))
	} else {
		f.Ready = 0 // these became ready after the claim
	}
	if counts := f.CountsText(); counts != "" {
		nothing = fmt.Errorf("%w; %s", nothing, counts)
	}
	switch {
	case q.Paused:
		f.Run = sess.Suggest("holdfast resume %s {store}", name)
	case q.Processing > 0:
		nothing = fmt.Errorf("%w; %s", nothing, ReapHint)
		f.Run = sess.Suggest("holdfast reap %s {store}", name)
	}
	return clierr.With(nothing, f)
}
