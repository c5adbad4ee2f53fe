package conformance

import (
	"example.com/holdfast/queue"
)

var settleCases = []testCase{
	{"a receipt that names something else", settleOther},
}

// A settlement is a call that takes a receipt.
type settlement struct {
	name string
	call func(r queue.Receipt) error
}

// settlements returns every call that takes a receipt, both as a method and as
// a change in an Update.
func (s *fixture) settlements() []settlement {
	all := []settlement{
		{"ack", func(r queue.Receipt) error { return s.Store.Ack(s.ctx, r) }},
		{"release", func(r queue.Receipt) error { return s.Store.Release(s.ctx, r, queue.ReleaseOptions{}) }},
		{"retry", func(r queue.Receipt) error { return errOf(s.Store.Retry(s.ctx, r, queue.RetryOptions{})) }},
		{"retry at MaxFailures", func(r queue.Receipt) error { return errOf(s.Store.Retry(s.ctx, r, queue.RetryOptions{MaxFailures: 1})) }},
		{"extend", func(r queue.Receipt) error { return errOf(s.Store.Extend(s.ctx, r, minute)) }},
		{"fail", func(r queue.Receipt) error { return errOf(s.Store.Fail(s.ctx, r, queue.FailOptions{})) }},
		{"migrate", func(r queue.Receipt) error { return s.Store.Migrate(s.ctx, r, to(`"new"`)) }},
		{"reap", func(r queue.Receipt) error { return errOf(s.Store.Reap(s.ctx, queue.ReapOptions{Receipt: &r})) }},
	}
	for _, c := range settlingChanges {
		all = append(all, settlement{updatePrefix + c.name, func(r queue.Receipt) error { return errOf(s.Store.Update(s.ctx, c.change(r))) }})
	}
	return all
}

// updatePrefix starts the name of a call that is made through Update.
const updatePrefix = "update: "

// settlingChanges are the changes that take a receipt.
var settlingChanges = []struct {
	name   string
	change func(r queue.Receipt) queue.Change
}{
	{"ack", func(r queue.Receipt) queue.Change { return queue.AckChange{Receipt: r} }},
	{"release", func(r queue.Receipt) queue.Change { return queue.ReleaseChange{Receipt: r} }},
	{"retry", func(r queue.Receipt) queue.Change { return queue.RetryChange{Receipt: r} }},
	{"retry at MaxFailures", func(r queue.Receipt) queue.Change {
		return queue.RetryChange{Receipt: r, Options: queue.RetryOptions{MaxFailures: 1}}
	}},
	{"extend", func(r queue.Receipt) queue.Change { return queue.ExtendChange{Receipt: r, Lease: minute} }},
	{"fail", func(r queue.Receipt) queue.Change { return queue.FailChange{Receipt: r} }},
	{"reap", func(r queue.Receipt) queue.Change { return queue.ReapChange{Receipt: r} }},
}

// settle makes the named call.
func (s *fixture) settle(name string, r queue.Receipt) error {
	s.Helper()
	for _, c := range s.settlements() {
		if c.name == name {
			return c.call(r)
		}
	}
	s.Fatalf("no call %q", name)
	return nil
}

func settleOther(s *fixture) {
	s.puts(mail, "a", "b", "pending")
	s.put(spool, "a")
	d := s.take(mail, "a")
	s.take(mail, "b")
	s.take(spool, "a")
	pending := s.entry(mail, "pending")
	for n, c := range s.settlements() {
		s.Log(c.name)
		r := d.Receipt
		r.Store += "x"
		s.refuses(queue.ErrInvalidReceipt, func() error { return c.call(r) })

		r = d.Receipt
		r.Attempt = 2 // not claimed yet
		s.loses(r, queue.ErrStale, 1, func() error { return c.call(r) })

		r = d.Receipt
		r.ID = "pending"
		r.Generation = pending.Generation
		r.Attempt = 1
		s.loses(r, queue.ErrStale, 0, func() error { return c.call(r) })

		for _, change := range sample([]func(r *queue.Receipt){
			func(r *queue.Receipt) { r.ID = "b" },
			func(r *queue.Receipt) { r.ID = "unknown" },
			func(r *queue.Receipt) { r.Queue = spool },
			func(r *queue.Receipt) { r.Queue = "unknown" },
			func(r *queue.Receipt) { r.Generation = pending.Generation },
		}, n, 5) {
			r := d.Receipt
			change(&r)
			s.loses(r, queue.ErrGone, 0, func() error { return c.call(r) })
		}
	}
	s.ack(d.Receipt)
}
