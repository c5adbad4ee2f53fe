//go:build unix

package status

import (
	"context"
	"errors"
	"time"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/inspect"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
	"example.com/holdfast/queue/storeurl"
	holdfast "example.com/holdfast/v2"
)

// A messageLine is the result of wait --message. The store keeps no record of
// acked messages, so they look the same as unknown ones.
type messageLine struct {
	Queue     string `json:"queue"`
	ID        string `json:"id"`
	Live      bool   `json:"live"`                  // possible with --ignore-scheduled
	Name      string `json:"failed_name,omitempty"` // the latest failed message with this ID
	Namespace string `json:"namespace,omitempty"`   // empty means the default

	scheduled bool // live, and not due yet
}

// messageOf looks up o.Message among the live messages, then in the queue's
// current failed namespace. It returns nil if o.Message is empty.
func messageOf(ctx context.Context, s session.Store, o queue.WaitOptions) (*messageLine, error) {
	if o.Message == "" {
		return nil, nil
	}
	m := &messageLine{Queue: o.Queues[0], ID: o.Message}
	live, err := s.Show(ctx, m.Queue, m.ID)
	switch {
	case err == nil, errors.Is(err, queue.ErrDamaged):
		m.Live = true
		m.scheduled = len(live) > 0 && live[0].State == queue.Scheduled // the older generation
		return m, nil
	case !errors.Is(err, queue.ErrNotFound):
		return nil, err
	}
	from := queue.FailedFilter{Queue: m.Queue, Namespace: inspect.NamespaceOf(ctx, s, m.Queue)}
	var last time.Time
	err = inspect.EachFailed(ctx, s, from, func(e queue.Entry) {
		if e.ID == m.ID && (m.Name == "" || e.FailedAt.After(last)) {
			m.Name, m.Namespace, last = e.FailedName, from.Namespace, e.FailedAt
		}
	})
	return m, err
}

// printWaited prints the final status and the result for m, if any.
func printWaited(ctx context.Context, sess *session.Session, st holdfast.Inspection, m *messageLine) {
	if sess.JSON {
		l := lineOf(st)
		l.Message = m
		sess.PrintJSON(l)
		return
	}
	Print(ctx, sess, st)
	switch {
	case m == nil:
	case m.Live:
		sess.Printf("%s %s: live, not due yet\n", m.Queue, m.ID)
	case m.Name != "":
		sess.Printf("%s %s: not live: failed as %s\n", m.Queue, m.ID, m.Name)
	default:
		sess.Printf("%s %s: not live: settled, or never seen\n", m.Queue, m.ID)
	}
}

// checkOnce checks for completion without waiting.
func checkOnce(ctx context.Context, sess *session.Session, o queue.WaitOptions, within time.Duration) error {
	var late error
	err := sess.WithReadOnly(ctx, func(s session.Store) error {
		st, err := session.Inspect(ctx, s, holdfast.InspectOptions{Queues: o.Queues})
		if err != nil {
			return err
		}
		done, m, err := isComplete(ctx, s, st, o)
		if done && sess.URL.Engine() == storeurl.Redis {
			done, err = isReplicated(ctx, s, o, sess.ReadLockTimeout)
		}
		switch {
		case err != nil:
			return err
		case done:
			printWaited(ctx, sess, st, m)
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

// isComplete evaluates the condition of Wait against st. o.Message is looked up
// in a separate read.
func isComplete(ctx context.Context, s session.Store, st holdfast.Inspection, o queue.WaitOptions) (bool, *messageLine, error) {
	if !st.Confirmed {
		return false, nil, nil
	}
	if o.Message != "" {
		m, err := messageOf(ctx, s, o)
		if err != nil || !m.Live {
			return err == nil, m, err
		}
		return o.IgnoreScheduled && m.scheduled, m, nil
	}
	if !o.IgnoreScheduled {
		return st.Complete(), nil, nil
	}
	for _, q := range st.Queues {
		if q.Processing > 0 || q.Ready > 0 {
			return false, nil, nil
		}
	}
	return true, nil, nil
}
