//go:build unix

package session

import (
	"context"
	"errors"
	"fmt"
	"time"

	"example.com/holdfast/queue"
)

// resolveTimeout limits Resolve.
const resolveTimeout = 30 * time.Second

// Resolve determines the outcome of an uncertain commit. If it committed,
// Resolve returns the UncertainError, which holds the call's results, and the
// call's refusal, if any. If it did not commit or is still uncertain, Resolve
// returns only an error. Any other err, including nil, is returned unchanged.
func Resolve(ctx context.Context, s Store, err error) (*queue.UncertainError, error) {
	var u *queue.UncertainError
	if !errors.As(err, &u) {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), resolveTimeout)
	defer cancel()
	committed, askErr := s.Resolve(ctx, u)
	switch {
	case askErr != nil:
		return nil, fmt.Errorf("%w (checking it also failed: %v)", err, askErr)
	case !committed:
		return nil, fmt.Errorf("the commit failed and nothing was changed: %w", u.Err)
	}
	return u, u.Refused
}

// Apply commits one change and resolves it if that is uncertain.
func Apply(ctx context.Context, s Store, change queue.Change) (queue.Applied, error) {
	applied, err := s.Update(ctx, change)
	u, err := Resolve(ctx, s, err)
	if refused, ok := errors.AsType[*queue.UpdateError](err); ok {
		err = refused.Err
	}
	if err != nil {
		return queue.Applied{}, err
	}
	if u != nil {
		applied = u.Applied
	}
	return applied[0], nil
}
