package redis

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"example.com/holdfast/engine/redis/internal/conn"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// commitFormat is that of UncertainError.Commit: the call's position in its
// script, then the store ID and the script's operation ID.
const commitFormat = "%d.%s"

// lostReply is the cause of an UncertainError. It keeps the operation so that
// Resolve can decode the result.
type lostReply struct {
	*conn.Doubt
	op *core.Op
}

// Resolve implements [queue.Store]. An UncertainError of this engine has no
// Result at first; Resolve fills it in, so do not share u between goroutines.
// If it returns false, the call can no longer take effect, and u.Err now wraps the
// sentinel of its cause, such as queue.ErrUnavailable. Fifteen minutes after the
// call it returns queue.ErrUnresolved.
func (s operations) Resolve(ctx context.Context, u *queue.UncertainError) (committed bool, err error) {
	if u == nil {
		return false, fmt.Errorf("no commit to resolve: %w", queue.ErrInvalid)
	}
	var position uint16
	var token string
	_, err = fmt.Sscanf(u.Commit, commitFormat, &position, &token)
	token, ours := strings.CutPrefix(token, s.ID()+".")
	if err != nil || !ours {
		return false, fmt.Errorf("commit %q is not from this store: %w", u.Commit, queue.ErrInvalid)
	}
	reply, committed, err := s.r.conn.Resolve(ctx, s.r.newCall(""), token)
	if err != nil {
		return false, err
	}
	// The answer means nothing if the store is gone.
	if err := s.r.read(ctx, core.Call{Name: "open"}, false); err != nil {
		return false, err
	}
	if !committed {
		revealCause(u)
		return false, nil
	}
	results, payloads, err := splitReply(reply, nil)
	if err != nil {
		return false, err
	}
	if int(position) >= len(results) { // the script stopped before this call
		revealCause(u)
		return false, nil
	}
	op := &core.Op{}
	if lost, ok := errors.AsType[*lostReply](u.Err); ok {
		op = lost.op
	}
	refusal, err := finish(op, results[position], payloads)
	switch {
	case err != nil:
		return false, err
	case refusal != nil:
		u.Refused = refusal
	case op.Uncertain != nil:
		op.Uncertain(u)
	}
	return true, nil
}

// revealCause lets errors.Is see why a call failed, once it is certain that the
// call changed nothing.
func revealCause(u *queue.UncertainError) {
	if lost, ok := errors.AsType[*lostReply](u.Err); ok {
		u.Err = lost.Cause
	}
}
