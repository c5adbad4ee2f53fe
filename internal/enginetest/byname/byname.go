// Package byname lets tests reprocess and purge a message by its failed name.
// It is separate from enginetest so that the tests of core can import it.
package byname

import (
	"context"
	"errors"

	"example.com/holdfast/queue"
)

type updater interface {
	Update(ctx context.Context, changes ...queue.Change) ([]queue.Applied, error)
}

// Reprocess commits a queue.ReprocessChange.
func Reprocess(ctx context.Context, s updater, name string, o queue.ReprocessOptions) error {
	return apply(ctx, s, queue.ReprocessChange{FailedName: name, Options: o})
}

// Purge commits a queue.PurgeChange.
func Purge(ctx context.Context, s updater, name string, o queue.PurgeOptions) error {
	return apply(ctx, s, queue.PurgeChange{FailedName: name, Options: o})
}

func apply(ctx context.Context, s updater, c queue.Change) error {
	_, err := s.Update(ctx, c)
	if refused, ok := errors.AsType[*queue.UpdateError](err); ok && !errors.Is(err, queue.ErrUncertain) {
		return refused.Err
	}
	return err
}
