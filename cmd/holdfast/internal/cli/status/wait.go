//go:build unix

package status

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/inspect"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

// WaitCommand returns the wait command.
func WaitCommand(sess *session.Session) *cobra.Command {
	var o queue.WaitOptions
	var timeout string
	cmd := &cobra.Command{
		Use:   "wait [QUEUE...]",
		Short: "Wait for queues to empty",
		Long: `Wait until nothing is pending or processing in the given queues, or in all
queues, and print their status. Failed messages do not affect the exit code.

Exits with 1 on --timeout. To wait for one message, use "holdfast outcome" with
--wait.`,
		Example: `  holdfast wait mail --timeout 10m`,
		RunE: func(cmd *cobra.Command, args []string) error {
			within, err := session.ParseTimeout(timeout)
			if err != nil {
				return err
			}
			o.Queues = args
			if err := validate.WaitOptions(o); err != nil {
				return err
			}
			return wait(cmd.Context(), sess, o, within)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&timeout, "timeout", "none", "give up after this `DURATION`; 0s checks once")
	flags.BoolVar(&o.IgnoreScheduled, "ignore-scheduled", false, "do not wait for scheduled messages")
	return cmd
}

// wait waits for completion and prints the final status. within may be
// session.NoTimeout.
func wait(ctx context.Context, sess *session.Session, o queue.WaitOptions, within time.Duration) error {
	if within == 0 {
		return checkOnce(ctx, sess, o, 0)
	}
	st := filestore.Inspection{Orphans: -1, OrphanBytes: -1}
	waiting, cancel := session.WithTimeout(ctx, within)
	defer cancel()
	err := sess.WithWait(waiting, func(s session.Store) (err error) {
		st.Status, err = session.Wait(waiting, s, o, sess.NoteUnavailable)
		if err == nil {
			sess.WarnMisspelled(ctx, s, o.Queues...)
		}
		return err
	})
	switch {
	case err == nil:
		warnUnknown(sess, o.Queues, st.Status)
		Print(ctx, sess, st)
		return nil
	case errors.Is(err, context.DeadlineExceeded) && context.Cause(waiting) == clierr.ErrTimedOut:
		return checkOnce(ctx, sess, o, within) // it may be complete by now
	case clierr.Interrupted(err):
		return &clierr.StoppedError{Text: "stopped waiting"}
	}
	return err
}

// warnUnknown reports the named queues that have never been used.
func warnUnknown(sess *session.Session, names []string, st queue.Status) {
	for _, name := range names {
		if st.Queues[name] == (queue.QueueStatus{}) {
			sess.Note("unknown_queue", "queue %s does not exist and counts as empty; to wait for one message, use holdfast outcome --wait", name)
		}
	}
}

// notComplete prints the status and returns the timeout error.
func notComplete(ctx context.Context, sess *session.Session, o queue.WaitOptions, st filestore.Inspection, within time.Duration) error {
	Print(ctx, sess, st)
	f := clierr.Details{Run: sess.Suggest("holdfast status %s {store}", o.Queues)}
	what := "the store"
	if len(o.Queues) > 0 {
		what = strings.Join(o.Queues, ", ")
	}
	if len(o.Queues) == 1 {
		f.Queue = o.Queues[0]
	}
	err := fmt.Errorf("%w after %s waiting for %s", clierr.ErrTimedOut, within, what)
	var processing uint64
	for _, q := range st.Queues {
		processing += q.Processing
	}
	if processing > 0 {
		err = fmt.Errorf("%w; %d processing; %s", err, processing, inspect.ReapHint)
		f.Run = sess.Suggest("holdfast reap %s {store}", o.Queues)
	}
	return clierr.With(err, f)
}
