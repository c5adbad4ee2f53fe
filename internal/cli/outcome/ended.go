//go:build unix

package outcome

import (
	"context"
	"errors"
	"fmt"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
)

// An endedError is queue.ErrNotFound for a message whose outcome is known.
type endedError struct{ queue.Outcome }

func (e *endedError) Unwrap() error { return queue.ErrNotFound }
func (e *endedError) Error() string {
	return fmt.Sprintf("%s %s is already %s", e.Ref.Queue, e.Ref.ID, e.State)
}

// explainEnded rewords queue.ErrNotFound if the store knows how ref ended.
func explainEnded(ctx context.Context, sess *session.Session, s session.Store, ref queue.Ref, err error) error {
	if !errors.Is(err, queue.ErrNotFound) {
		return err
	}
	out, readErr := s.Outcome(ctx, ref)
	if readErr != nil || out.State == queue.Unknown || out.State.Live() {
		return err
	}
	return clierr.With(&endedError{out}, clierr.Details{ID: ref.ID, Run: sess.Suggest("holdfast outcome %s %s {store}", ref.Queue, ref.ID)})
}
