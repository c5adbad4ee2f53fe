package ops

import (
	"context"
	"errors"
	"fmt"
	"time"

	"example.com/holdfast/queue"
)

const resolveTimeout = 30 * time.Second

// Resolve determines the outcome of an uncertain commit, even if ctx has ended. If
// it committed, Resolve returns the UncertainError, which holds the call's result,
// and the call's refusal, if any. If it did not commit or is still uncertain,
// Resolve returns only an error. Any other err, including nil, is returned unchanged.
func Resolve(ctx context.Context, s queue.Store, err error) (*queue.UncertainError, error) {
	u, ok := errors.AsType[*queue.UncertainError](err)
	if !ok {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), resolveTimeout)
	defer cancel()
	committed, checkErr := s.Resolve(ctx, u)
	switch {
	case checkErr != nil:
		return nil, fmt.Errorf("%w (checking the outcome also failed: %v)", err, checkErr)
	case !committed:
		return nil, fmt.Errorf("the commit failed and nothing was changed: %w", u.Err)
	}
	return u, u.Refused
}

// Result takes what a method of s returned, and returns it with an uncertain
// commit resolved as by Resolve.
func Result[T any](ctx context.Context, s queue.Store, result T, err error) (T, error) {
	u, err := Resolve(ctx, s, err)
	if u == nil || err != nil {
		return result, err
	}
	result, ok := u.Result.(T)
	if !ok {
		return result, errNoResult
	}
	return result, nil
}

// Committed reports whether the call that returned err has made its change. Its
// result is then valid, and must be shown to the user together with any error.
func Committed(err error) bool { return err == nil || errors.Is(err, queue.ErrIncomplete) }

var errNoResult = errors.New("the change was committed, but its result is unknown")

// Apply commits the changes, resolves an uncertain commit, and returns the result
// of the first.
func Apply(ctx context.Context, s queue.Store, changes ...queue.Change) (queue.Applied, error) {
	applied, err := s.Update(ctx, changes...)
	applied, err = Result(ctx, s, applied, err)
	if refused, ok := errors.AsType[*queue.UpdateError](err); ok {
		err = refused.Err
	}
	if err != nil {
		return queue.Applied{}, err
	}
	if len(applied) == 0 {
		return queue.Applied{}, errNoResult
	}
	return applied[0], nil
}
