//go:build unix

package deadletter

import (
	"context"
	"errors"
	"fmt"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/inspect"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/queue"
)

// lookUp returns the failed message that ref selects. Its ID may be shortened.
func lookUp(ctx context.Context, sess *session.Session, s session.Store, ref queue.Ref) (e queue.Entry, err error) {
	err = inspect.WithID(ctx, sess, s, inspect.ForWrite, ref.Queue, ref.ID, func(id string) (err error) {
		ref.ID = id
		e, err = onlyFailure(ctx, sess, s, ref)
		return err
	})
	if errors.Is(err, queue.ErrNotFailed) || errors.Is(err, clierr.ErrAmbiguous) {
		err = clierr.With(err, clierr.Details{Run: sess.Suggest("holdfast ls %s --state failed {store}", ref.Queue)})
	}
	return e, err
}

// onlyFailure returns the failed message that ref selects, unless there are several.
func onlyFailure(ctx context.Context, sess *session.Session, s session.Store, ref queue.Ref) (queue.Entry, error) {
	show := clierr.Details{Run: sess.Suggest("holdfast show %s %s --verbose {store}", ref.Queue, ref.ID)}
	if ref.Generation != "" {
		e, err := ops.Failure(ctx, s, ref)
		if errors.Is(err, queue.ErrNotFailed) {
			err = clierr.Wrapf(err, "%s %s has no failed generation %q", ref.Queue, ref.ID, ref.Generation)
		}
		return e, err
	}
	failures, err := ops.Failures(ctx, s, ref.Queue, ref.ID, true)
	switch {
	case err != nil:
		return queue.Entry{}, err
	case len(failures) == 1:
		return failures[0], nil
	case len(failures) > 1:
		err := fmt.Errorf("%s %s is %w %d failures; choose one with --generation (newest first): %s",
			ref.Queue, ref.ID, clierr.ErrAmbiguous, len(failures), inspect.Generations(failures))
		return queue.Entry{}, clierr.With(err, show)
	}
	found, _ := inspect.Find(ctx, s, ref.ID, ref.Queue) // the error is right without a hint
	if len(found) > 0 {
		return queue.Entry{}, inspect.Redirect(sess, found[0], queue.ErrNotFailed)
	}
	return queue.Entry{}, clierr.Wrapf(queue.ErrNotFailed, "%s has no failed message with the ID %s", ref.Queue, ref.ID)
}
