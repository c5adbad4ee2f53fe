//go:build unix

package deadletter

import (
	"context"
	"errors"
	"slices"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/inspect"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// splitQueue takes the queue from operands of the form [QUEUE] ID... and returns
// the IDs. It refuses to guess, because the same ID may have failed in several
// queues.
func (f *filterFlags) splitQueue(ctx context.Context, sess *session.Session, s session.Store, args []string) ([]string, error) {
	first := args[0]
	if len(args) == 1 || f.queue != "" || rules.CheckQueue(first) != nil {
		return args, nil
	}
	st, err := s.Status(ctx, queue.StatusOptions{})
	if err != nil {
		return nil, err
	}
	_, isQueue := st.Queues[first]
	_, err = ops.Named(ctx, s, f.Namespace, first)
	switch {
	case err == nil && isQueue:
		return nil, clierr.Usagef("%s is both a queue and a failed message; name the queue with --queue", first)
	case !errors.Is(err, queue.ErrNotFailed) && !errors.Is(err, queue.ErrInvalid):
		return args, err
	case isQueue:
		f.queue = first
		return args[1:], nil
	}
	if similar := session.SimilarQueue(ctx, s, first); similar != "" {
		return nil, clierr.With(clierr.Wrapf(queue.ErrNotFailed, "%s is not a queue or a failed message; did you mean queue %s?", first, similar),
			clierr.Details{Run: sess.Repeat(args[1:], "queue", similar)})
	}
	return args, nil
}

// lookUp returns the failed message that an operand names. Without a queue that
// is a failed name. With one it may also be an ID, in any namespace.
func (f *filterFlags) lookUp(ctx context.Context, sess *session.Session, s session.Store, given string) (e queue.Entry, err error) {
	named := func(namespace, name string) (err error) {
		e, err = ops.Named(ctx, s, namespace, name)
		return err
	}
	if f.queue == "" {
		err = inspect.WithFailed(ctx, sess, s, inspect.ForWrite, f.Namespace, given, func(name string) error { return named(f.Namespace, name) })
		return e, err
	}
	err = inspect.WithID(ctx, sess, s, inspect.ForWrite, f.queue, given, func(id string) error {
		if err := named(f.Namespace, id); err == nil && e.Queue == f.queue {
			return nil
		} else if err != nil && !errors.Is(err, queue.ErrNotFailed) {
			return err
		}
		found, err := inspect.Find(ctx, s, id, f.queue)
		failed := slices.DeleteFunc(slices.Clone(found), func(o queue.Outcome) bool {
			return o.FailedName == "" || sess.Flags.Changed("namespace") && o.Namespace != f.Namespace
		})
		switch {
		case err != nil:
			return err
		case len(failed) > 1:
			return clierr.Wrapf(clierr.ErrAmbiguous, "%s %s has failed %d times; give the name and namespace of one failure", f.queue, id, len(failed))
		case len(failed) == 1:
			if err := named(failed[0].Namespace, failed[0].FailedName); err != nil || e.Ref() == failed[0].Ref {
				return err
			}
		case len(found) > 0:
			return inspect.Redirect(sess, found[0], queue.ErrNotFailed)
		}
		return clierr.Wrapf(queue.ErrNotFound, "%s has no failed message %s", f.queue, id)
	})
	if errors.Is(err, queue.ErrNotFound) || errors.Is(err, clierr.ErrAmbiguous) {
		err = clierr.With(err, clierr.Details{Run: sess.Suggest("holdfast ls %s --state failed {store}", f.queue)})
	}
	return e, err
}
