//go:build unix

package status

import (
	"context"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
)

// checkOnce checks for completion without waiting.
func checkOnce(ctx context.Context, sess *session.Session, o queue.WaitOptions, within time.Duration) error {
	var late error
	err := sess.WithReadOnly(ctx, func(s session.Store) error {
		st, err := session.Inspect(ctx, s, filestore.InspectOptions{Queues: o.Queues})
		if err != nil {
			return err
		}
		warnUnknown(sess, o.Queues, st.Status)
		done := isComplete(st, o)
		if done && sess.URL.Engine() == storeurl.Redis {
			done, err = isReplicated(ctx, s, o, sess.ConfirmTimeout)
		}
		switch {
		case err != nil:
			return err
		case done:
			Print(ctx, sess, st)
		default:
			late = notComplete(ctx, sess, o, st, within)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return late
}

// isReplicated confirms completion with Wait, because Status can show acks that
// a failover would undo.
func isReplicated(ctx context.Context, s session.Store, o queue.WaitOptions, within time.Duration) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	_, err := s.Wait(ctx, o)
	if clierr.TimedOut(err) {
		return false, nil
	}
	return err == nil, err
}

// isComplete evaluates the condition of Wait against st.
func isComplete(st filestore.Inspection, o queue.WaitOptions) bool {
	for _, q := range st.Queues {
		if q.Processing+q.Ready+q.Waiting > 0 || q.Pending > 0 && !o.IgnoreScheduled {
			return false
		}
	}
	return st.Confirmed
}
