package conformance

import (
	"time"

	"example.com/holdfast/queue"
)

// put enqueues one message.
func (s *fixture) put(name, id string, options ...messageOption) queue.Enqueued {
	s.Helper()
	e, err := s.Store.Enqueue(s.ctx, name, message(id, options...))
	s.must(err)
	return e
}

// puts enqueues several plain messages, one by one.
func (s *fixture) puts(name string, ids ...string) {
	s.Helper()
	for _, id := range ids {
		s.put(name, id)
	}
}

// claim claims messages and checks that none is damaged.
func (s *fixture) claim(name string, o queue.ClaimOptions) []queue.Delivery {
	s.Helper()
	c, err := s.Store.Claim(s.ctx, name, o)
	s.must(err)
	if len(c.Damaged) > 0 {
		s.Fatalf("Claim reported damaged messages: %v", c.Damaged[0])
	}
	return c.Deliveries
}

// takes claims up to max messages for a minute and checks their IDs and order.
func (s *fixture) takes(name string, max int, want string) []queue.Delivery {
	s.Helper()
	ds := s.claim(name, queue.ClaimOptions{Max: max, Lease: minute})
	equal(s, "claimed", ids(ds), want)
	return ds
}

// take claims one message for a minute, which must be id.
func (s *fixture) take(name, id string) queue.Delivery {
	s.Helper()
	return s.takes(name, 1, id)[0]
}

// load loads one message for a minute.
func (s *fixture) load(name, id string) queue.Delivery {
	s.Helper()
	d, err := s.Store.Load(s.ctx, name, id, queue.LoadOptions{Lease: minute})
	s.must(err)
	return d
}

func (s *fixture) ack(r queue.Receipt) {
	s.Helper()
	s.must(s.Store.Ack(s.ctx, r))
}

func (s *fixture) release(r queue.Receipt, delay time.Duration) {
	s.Helper()
	s.must(s.Store.Release(s.ctx, r, queue.ReleaseOptions{Delay: delay}))
}

func (s *fixture) retry(r queue.Receipt, o queue.RetryOptions) queue.Returned {
	s.Helper()
	returned, err := s.Store.Retry(s.ctx, r, o)
	s.must(err)
	return returned
}

func (s *fixture) extend(r queue.Receipt, lease time.Duration) time.Time {
	s.Helper()
	deadline, err := s.Store.Extend(s.ctx, r, lease)
	s.must(err)
	return deadline
}

func (s *fixture) fail(r queue.Receipt, cause string) string {
	s.Helper()
	name, err := s.Store.Fail(s.ctx, r, queue.FailOptions{Error: cause})
	s.must(err)
	return name
}

func (s *fixture) migrate(r queue.Receipt, payload string) {
	s.Helper()
	s.must(s.Store.Migrate(s.ctx, r, to(payload)))
}

// to returns a function for Migrate that returns payload.
func to(payload string) func([]byte) ([]byte, error) {
	return func([]byte) ([]byte, error) { return []byte(payload), nil }
}

func (s *fixture) reap(o queue.ReapOptions) []queue.Returned {
	s.Helper()
	rs, err := s.Store.Reap(s.ctx, o)
	s.must(err)
	return rs
}

// reapOne calls Reap and expects exactly one result.
func (s *fixture) reapOne() queue.Returned {
	s.Helper()
	rs := s.reap(queue.ReapOptions{})
	if len(rs) != 1 {
		s.Fatalf("reaped %+v, want one", rs)
	}
	return rs[0]
}

func (s *fixture) reprocess(name string) {
	s.Helper()
	s.must(s.Store.Reprocess(s.ctx, s.showFailed(name).Ref()))
}

func (s *fixture) clear(name string, leased bool, want uint64) {
	s.Helper()
	n, err := s.Store.Clear(s.ctx, name, queue.ClearOptions{Leased: leased})
	s.must(err)
	equal(s, "cleared", n, want)
}

func (s *fixture) deleteQueue(name string) {
	s.Helper()
	s.must(errOf(s.Store.DeleteQueue(s.ctx, name)))
}

func (s *fixture) pause(name string) {
	s.Helper()
	s.must(s.Store.Pause(s.ctx, name, queue.PauseOptions{}))
}

func (s *fixture) resume(name string) {
	s.Helper()
	s.must(s.Store.Resume(s.ctx, name, queue.ResumeOptions{}))
}

// keepFailedIn sets the failed namespace of a queue.
func (s *fixture) keepFailedIn(name, space string) {
	s.Helper()
	s.must(s.Store.Configure(s.ctx, name, queue.ConfigureOptions{FailedNamespace: new(space)}))
	s.spaces[space] = true
}

func (s *fixture) update(changes ...queue.Change) []queue.Applied {
	s.Helper()
	out, err := s.Store.Update(s.ctx, changes...)
	s.must(err)
	if len(out) != len(changes) {
		s.Fatalf("Update returned %d results for %d changes", len(out), len(changes))
	}
	return out
}

// show returns the live generations of an ID and checks their number.
func (s *fixture) show(name, id string, generations int) []queue.Entry {
	s.Helper()
	es := s.page(name, queue.ListOptions{State: queue.Live, ID: id}).Entries
	for i, e := range es {
		es[i] = s.shown(e.Ref())
	}
	if len(es) != generations {
		s.Fatalf("%s/%s has %d live generations, want %d", name, id, len(es), generations)
	}
	return es
}

// entry returns the only live generation of an ID.
func (s *fixture) entry(name, id string) queue.Entry {
	s.Helper()
	return s.show(name, id, 1)[0]
}

// showFailed returns a failed message from the default namespace.
func (s *fixture) showFailed(name string) queue.Entry {
	s.Helper()
	es := s.page("", queue.ListOptions{FailedName: name, Namespace: new("")}).Entries
	if len(es) != 1 {
		s.Fatalf("%d messages have failed as %s, want 1", len(es), name)
	}
	return s.shown(es[0].Ref())
}

func (s *fixture) shown(r queue.Ref) queue.Entry {
	s.Helper()
	e, err := s.Store.Show(s.ctx, r)
	s.must(err)
	return e
}

func (s *fixture) status(name string) queue.QueueStatus {
	s.Helper()
	st, err := s.Store.Status(s.ctx, queue.StatusOptions{Queues: []string{name}})
	s.must(err)
	return st.Queues[name]
}

// gauges holds the expected message counts of a queue.
type gauges struct{ ready, scheduled, blocked, processing, overdue, failed uint64 }

func (s *fixture) wantGauges(name string, want gauges) {
	s.Helper()
	g := s.status(name)
	equal(s, "gauges of "+name, gauges{g.Ready, g.Scheduled, g.Blocked, g.Processing, g.Overdue, g.Failed}, want)
	equal(s, "pending", g.Pending, want.ready+want.scheduled+want.blocked)
}

// wantCounters checks the counters of a queue.
func (s *fixture) wantCounters(name string, want queue.Counters) {
	s.Helper()
	if got := s.status(name).Counters; got != want {
		s.Fatalf("counters of %s: got %+v, want %+v", name, got, want)
	}
}

func (s *fixture) revision() uint64 {
	s.Helper()
	st, err := s.Store.Status(s.ctx, queue.StatusOptions{})
	s.must(err)
	return st.Revision
}
