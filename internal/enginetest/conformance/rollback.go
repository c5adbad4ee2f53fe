package conformance

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// These cases check that any refusal, at any index, rolls an Update back.

// stage prepares the store. It returns valid changes that each affect a
// different message, and a receipt that none of them uses.
func stage(s *fixture) (changes []queue.Change, free queue.Receipt) {
	s.keepFailedIn(spool, "spooled")
	s.puts(mail, "a", "b", "c", "d", "e", "f", "failed", "pending")
	s.putKeyed(mail, "k", "k1", "k2")
	s.putKeyed(mail, "l", "l1")
	s.puts(spool, "y")
	s.fail(s.load(mail, "failed").Receipt, "before")
	s.update(queue.CursorChange{Queue: mail, Cursor: "before"})
	ds := s.takes(mail, 6, "a b c d e f")
	s.put(mail, "c", ifExists(queue.Replace)) // behind the claimed one
	s.Advance(minute)
	equal(s, "reaped", reapedIDs(s.reap(queue.ReapOptions{Limit: 4})), "a b c d") // the others are overdue
	s.puts(desk, "r", "n", "p", "q", "i")
	s.put(desk, "l", s.after(time.Hour), unique("held", 0))
	for _, id := range []string{"p", "q", "i"} {
		s.fail(s.load(desk, id).Receipt, "before")
	}
	s.puts(desk, "i") // whose ID is in flight
	s.load(desk, "i")
	held := s.load(desk, "r").Receipt
	named := s.load(desk, "n").Receipt
	s.configure(spool, queue.Settings{Retention: minute, Rate: queue.Rate{Count: 1, Per: minute}})
	s.flow(node(desk, "parent", with(node(desk, "done"), unique("done", 0)), node(desk, "cancelled")))
	child := s.load(desk, "done").Receipt
	return []queue.Change{
		queue.AckChange{Receipt: ds[0].Receipt},
		queue.ReleaseChange{Receipt: ds[1].Receipt, Options: queue.ReleaseOptions{Delay: minute}},
		queue.RetryChange{Receipt: ds[2].Receipt, Options: queue.RetryOptions{Error: "after", MaxFailures: 1}},
		queue.ExtendChange{Receipt: ds[3].Receipt, Lease: minute},
		queue.FailChange{Receipt: ds[4].Receipt, Options: queue.FailOptions{Error: "after"}},
		queue.EnqueueChange{Queue: mail, Message: message("new")},
		queue.EnqueueChange{Queue: mail, Message: message("pending", ifExists(queue.Replace))},
		queue.EnqueueChange{Queue: "unheard/of", Message: message("new", withPayload(blank(100_000)))},
		queue.ClaimChange{Queue: mail, Options: queue.ClaimOptions{Max: 2}},
		queue.ClaimChange{Queue: spool},
		queue.CursorChange{Queue: mail, Cursor: "after"},
		queue.CursorChange{Queue: "only/a/cursor", Cursor: "after"},
		queue.AckChange{Receipt: child, Result: []byte("1")},
		queue.CancelChange{Ref: ref(desk, "cancelled")},
		node(desk, "root", with(node(spool, "leaf"), unique("leaf", 0))),
		queue.RunNowChange{Ref: ref(desk, "l")},
		queue.LoadChange{Queue: desk, ID: "l"},
		queue.CheckpointChange{Receipt: held, Checkpoint: []byte("1")},
		queue.ReapChange{Receipt: named},
		queue.ReprocessChange{Ref: ref(desk, "p")},
		queue.PurgeChange{Ref: ref(desk, "q")},
	}, ds[5].Receipt
}

// altered returns an invalid copy of a receipt.
func altered(r queue.Receipt, modify func(r *queue.Receipt)) queue.Receipt {
	modify(&r)
	return r
}

func future(r *queue.Receipt)     { r.Attempt++ }
func unknown(r *queue.Receipt)    { r.ID = "unknown" }
func otherStore(r *queue.Receipt) { r.Store += "x" }

type refusedChange struct {
	name   string
	want   error
	change queue.Change
}

// refusedChanges returns changes that must be refused. r is a valid receipt.
func refusedChanges(r queue.Receipt) []refusedChange {
	return []refusedChange{
		{"ack of a stale receipt", queue.ErrStale, queue.AckChange{Receipt: altered(r, future)}},
		{"ack of another store's receipt", queue.ErrInvalidReceipt, queue.AckChange{Receipt: altered(r, otherStore)}},
		{"release of a removed message", queue.ErrGone, queue.ReleaseChange{Receipt: altered(r, unknown)}},
		{"release with a bad delay", queue.ErrInvalid, queue.ReleaseChange{Receipt: r, Options: queue.ReleaseOptions{Delay: -1}}},
		{"retry of a stale receipt", queue.ErrStale, queue.RetryChange{Receipt: altered(r, future)}},
		{"extend of a removed message", queue.ErrGone, queue.ExtendChange{Receipt: altered(r, unknown)}},
		{"extend with a bad lease", queue.ErrInvalid, queue.ExtendChange{Receipt: r, Lease: -7}},
		{"fail under a taken name", queue.ErrFailedExists, queue.FailChange{Receipt: r, Options: queue.FailOptions{As: "failed"}}},
		{"fail under a bad name", queue.ErrInvalid, queue.FailChange{Receipt: r, Options: queue.FailOptions{As: "a/b"}}},
		{"fail of a stale receipt", queue.ErrStale, queue.FailChange{Receipt: altered(r, future)}},
		{"enqueue of a live ID", queue.ErrDuplicate, queue.EnqueueChange{Queue: mail, Message: message("k1")}},
		{"enqueue of a bad payload", queue.ErrInvalidPayload, queue.EnqueueChange{Queue: mail, Message: message("z", withPayload("{"))}},
		{"enqueue under a bad ID", queue.ErrInvalid, queue.EnqueueChange{Queue: mail, Message: message("z/z")}},
		{"claim of a bad queue", queue.ErrInvalid, queue.ClaimChange{Queue: "mail/ack"}},
		{"claim of too many", queue.ErrInvalid, queue.ClaimChange{Queue: mail, Options: queue.ClaimOptions{Max: rules.MaxClaim + 1}}},
		{"load of an unknown ID", queue.ErrNotFound, queue.LoadChange{Queue: desk, ID: "unknown"}},
		{"load of a leased message", queue.ErrLeased, queue.LoadChange{Queue: desk, ID: "r"}},
		{"load under a bad ID", queue.ErrInvalid, queue.LoadChange{Queue: desk, ID: "r/r"}},
		{"load with a bad lease", queue.ErrInvalid, queue.LoadChange{Queue: desk, ID: "l", Options: queue.LoadOptions{Lease: -7}}},
		{"reaping of a stale receipt", queue.ErrStale, queue.ReapChange{Receipt: altered(r, future)}},
		{"reaping of another store's receipt", queue.ErrInvalidReceipt, queue.ReapChange{Receipt: altered(r, otherStore)}},
		{"reprocess under an unknown name", queue.ErrNotFailed, queue.ReprocessChange{Ref: ref(mail, "unknown")}},
		{"reprocess in another queue", queue.ErrNotFailed, queue.ReprocessChange{Ref: ref(spool, "failed")}},
		{"reprocess of an ID in flight", queue.ErrInFlight, queue.ReprocessChange{Ref: ref(desk, "i")}},
		{"reprocess under a bad name", queue.ErrInvalid, queue.ReprocessChange{Ref: ref(mail, "a/b")}},
		{"purge under an unknown name", queue.ErrNotFailed, queue.PurgeChange{Ref: ref(mail, "unknown")}},
		{"purge in another queue", queue.ErrNotFailed, queue.PurgeChange{Ref: ref(spool, "failed")}},
		{"purge in a bad queue", queue.ErrInvalid, queue.PurgeChange{Ref: ref("a/", "failed")}},
		{"flow with a held unique key", queue.ErrDuplicate, node(mail, "z", with(node(desk, "z"), unique("held", 0)))},
		{"cancel of an unknown ID", queue.ErrNotFound, queue.CancelChange{Ref: ref(mail, "unknown")}},
		{"run now of a failed message", queue.ErrNotFound, queue.RunNowChange{Ref: ref(mail, "failed")}},
		{"a cursor too long", queue.ErrTooLarge, queue.CursorChange{Queue: mail, Cursor: strings.Repeat("c", rules.MaxCursorBytes+1)}},
		{"no change at all", queue.ErrInvalid, nil},
	}
}

var rollbackCases = []testCase{
	{"any refusal at any index", rollbackAtAnyIndex},
	{"a conflict with an earlier change", rollbackOnConflict},
	{"the last of many", rollbackLastOfMany},
}

func rollbackAtAnyIndex(s *fixture) {
	good, free := stage(s)
	for n, c := range refusedChanges(free) {
		if !s.T.Run(c.name, func(t *testing.T) {
			for _, i := range sample([]int{0, 1, len(good) / 2, len(good)}, n, 4) {
				s.in(t).refusedAt(i, c.want, slices.Insert(slices.Clone(good), i, c.change)...)
			}
		}) {
			return
		}
	}
	for i := range good {
		s.refusedAt(i, queue.ErrStale, append(good[:i:i], queue.AckChange{Receipt: altered(free, future)})...)
	}
	s.isOutcome(s.children(ref(desk, "parent"), 2)[0], queue.Processing, "")
	s.update(good...) // the other changes were valid
	s.ack(free)
}

// refusedAt checks that an update is refused at index i and changes nothing.
func (s *fixture) refusedAt(i int, want error, changes ...queue.Change) {
	s.Helper()
	before := s.snapshot()
	out, err := s.Store.Update(s.ctx, changes...)
	var refused *queue.UpdateError
	if !errors.As(err, &refused) || len(out) > 0 {
		s.Fatalf("got %v, %v, want a *queue.UpdateError", out, err)
	}
	s.is(err, want)
	if refused.Index != i || refused.Err == nil {
		s.Fatalf("got %+v, want index %d", refused, i)
	}
	s.unchanged(before)
}

func rollbackOnConflict(s *fixture) {
	good, free := stage(s)
	n := len(good)
	for _, c := range []struct {
		want   error
		change queue.Change
	}{
		{queue.ErrGone, good[0]},  // acked already
		{queue.ErrStale, good[1]}, // released already
		{queue.ErrGone, queue.AckChange{Receipt: good[2].(queue.RetryChange).Receipt}}, // failed at its cap
		{queue.ErrGone, good[4]},      // failed already
		{queue.ErrDuplicate, good[5]}, // enqueued already
		{queue.ErrFailedExists, queue.FailChange{Receipt: free, Options: queue.FailOptions{As: "e"}}}, // taken just before
		{queue.ErrLeased, good[n-5]},                                 // loaded already
		{queue.ErrStale, good[n-3]},                                  // reaped already
		{queue.ErrNotFailed, good[n-2]},                              // reprocessed already
		{queue.ErrNotFailed, queue.PurgeChange{Ref: ref(desk, "p")}}, // reprocessed already
		{queue.ErrNotFailed, good[n-1]},                              // purged already
	} {
		s.refusedAt(n, c.want, append(slices.Clone(good), c.change)...)
	}
	s.update(good...)
}

func rollbackLastOfMany(s *fixture) {
	var changes []queue.Change
	s.put(mail, "a")
	d := s.take(mail, "a")
	changes = append(changes, queue.ReleaseChange{Receipt: d.Receipt})
	for range 100 {
		changes = append(changes,
			queue.EnqueueChange{Queue: mail, Message: message("", key("k"))},
			queue.ClaimChange{Queue: mail},
			queue.EnqueueChange{Queue: spool, Message: message("")})
	}
	s.refusedAt(len(changes), queue.ErrStale, append(slices.Clone(changes), queue.AckChange{Receipt: d.Receipt})...)
	s.refusedAt(1, queue.ErrStale, append([]queue.Change{changes[0], queue.AckChange{Receipt: d.Receipt}}, changes[1:]...)...)
	s.update(changes...)
	s.wantGauges(mail, gauges{blocked: 99, processing: 2})
	s.wantGauges(spool, gauges{ready: 100})
}
