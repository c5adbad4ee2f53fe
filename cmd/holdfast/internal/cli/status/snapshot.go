//go:build unix

package status

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
)

// SnapshotTimeout limits a whole snapshot, in case the disk hangs.
const SnapshotTimeout = 10 * time.Second

// MaxListed limits the claims and the failed messages in a snapshot.
const MaxListed = 500

// A Snapshot is the data for one refresh of top or status --watch. It comes
// from several reads, which may see different revisions.
type Snapshot struct {
	At        time.Time
	Status    filestore.Inspection
	Oldest    map[string]time.Time // when the oldest live message of a queue was enqueued
	Claims    []queue.Entry        // processing messages
	Failed    []queue.Entry        // the latest first
	Truncated bool                 // there are more claims or failed messages than are listed
}

// TakeSnapshot reads the given queues, or all queues. If whole is set, it also
// lists claims and failed messages.
func TakeSnapshot(ctx context.Context, sess *session.Session, queues []string, whole bool) (*Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, SnapshotTimeout)
	defer cancel()
	v := &Snapshot{Oldest: map[string]time.Time{}}
	err := sess.ReadWithin(ctx, session.DefaultReadLockTimeout, func(s session.Store) (err error) {
		v.Status, err = session.Inspect(ctx, s, filestore.InspectOptions{Queues: queues})
		if err != nil {
			return err
		}
		return v.list(ctx, s, whole)
	})
	if !sess.IsFile() && clierr.TimedOut(err) {
		err = fmt.Errorf("%w: no status in %s: %v", queue.ErrUnavailable, SnapshotTimeout, err)
	}
	if err != nil {
		return nil, err
	}
	v.At = sess.Now()
	return v, nil
}

func (v *Snapshot) list(ctx context.Context, s session.Store, whole bool) error {
	for _, name := range v.Names() {
		q := v.Status.Queues[name]
		if q.Unacked() == 0 {
			continue
		}
		if err := v.listQueue(ctx, s, name, q, whole); err != nil {
			return clierr.With(err, clierr.Details{Queue: name})
		}
	}
	if !whole {
		return nil
	}
	return v.listFailed(ctx, s)
}

// listQueue reads the oldest live message of a queue and, if whole is set, one
// page of its claims. Neither read scans the backlog.
func (v *Snapshot) listQueue(ctx context.Context, s session.Store, name string, q queue.QueueStatus, whole bool) error {
	p, err := s.List(ctx, name, queue.ListOptions{State: queue.Live, Limit: 1})
	if err != nil {
		return err
	}
	if len(p.Entries) > 0 {
		v.Oldest[name] = p.Entries[0].EnqueuedAt
	}
	if !whole || q.Processing == 0 {
		return nil
	}
	limit := MaxListed - len(v.Claims)
	if limit == 0 {
		v.Truncated = true
		return nil
	}
	p, err = s.List(ctx, name, queue.ListOptions{Limit: limit, State: queue.Processing})
	v.Claims = append(v.Claims, p.Entries...)
	v.Truncated = v.Truncated || uint64(len(p.Entries)) < q.Processing && p.Next != ""
	return err
}

func (v *Snapshot) listFailed(ctx context.Context, s session.Store) error {
	spaces := map[string]bool{"": true}
	failed := uint64(0)
	for _, q := range v.Status.Queues {
		spaces[q.FailedNamespace] = true
		failed += q.Failed
	}
	if failed == 0 {
		return nil
	}
	for _, space := range slices.Sorted(maps.Keys(spaces)) {
		p, err := s.List(ctx, "", queue.ListOptions{Namespace: &space, Limit: MaxListed})
		if err != nil {
			return clierr.With(err, clierr.Details{Namespace: space})
		}
		v.Failed = append(v.Failed, p.Entries...)
		v.Truncated = v.Truncated || p.Next != ""
	}
	slices.SortStableFunc(v.Failed, func(a, b queue.Entry) int {
		return cmp.Or(b.FailedAt.Compare(a.FailedAt), cmp.Compare(a.FailedName, b.FailedName))
	})
	return nil
}

// Names returns the sorted queue names.
func (v *Snapshot) Names() []string { return slices.Sorted(maps.Keys(v.Status.Queues)) }

// Age formats the age of a queue's oldest live message.
func (v *Snapshot) Age(name string) string {
	first, ok := v.Oldest[name]
	if !ok || first.IsZero() {
		return "-"
	}
	return display.ShortAge(v.At.Sub(first))
}

// busyText describes the lock holder, or returns "" for a confirmed snapshot.
func (v *Snapshot) busyText() string {
	switch o := v.Status.Owner; {
	case v.Status.Confirmed:
		return ""
	case o == nil || o.Token == "":
		return "unconfirmed: another process holds the lock"
	default: // the owner comes first, to survive truncation
		return fmt.Sprintf("unconfirmed: pid %d on %s has not finished the commit it began at %s", o.PID, o.Host, display.Time(o.Since))
	}
}
