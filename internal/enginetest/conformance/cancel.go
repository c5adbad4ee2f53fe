package conformance

import (
	"context"
	"fmt"
	"slices"
	"time"

	"example.com/holdfast/queue"
)

var cancelCases = []testCase{
	{"every pending state", cancelPending},
	{"a running message", cancelRunning},
	{"one generation or all", cancelGenerations},
	{"races with a worker", cancelRace},
	{"run now", runNowWakes},
	{"run now keeps key order", runNowKey},
}

func (s *fixture) cancel(r queue.Ref, wantRunning bool) {
	s.Helper()
	running, err := s.Store.Cancel(s.ctx, r)
	s.must(err)
	equal(s, "running", running, wantRunning)
}

func (s *fixture) runNow(name, id string) {
	s.Helper()
	s.must(errOf(s.Store.Update(s.ctx, queue.RunNowChange{Ref: ref(name, id)})))
}

// parkCancelled starts a WaitCancelled that must block and then return only want.
func (s *fixture) parkCancelled(want queue.Receipt, others ...queue.Receipt) *waiter {
	s.Helper()
	return s.park("WaitCancelled", func(ctx context.Context) (queue.Status, error) {
		got, err := s.Store.WaitCancelled(ctx, append(others, want)...)
		if err == nil && (len(got) != 1 || got[0] != want) {
			err = fmt.Errorf("got %v, want %v", got, want)
		}
		return queue.Status{}, err
	})
}

func cancelPending(s *fixture) {
	s.putKeyed(mail, "k", "a", "blocked", "retried", "ready", "last")
	s.put(mail, "scheduled", s.after(time.Hour))
	r := s.running()
	s.cancel(ref(mail, "blocked"), false)
	s.Advance(minute)
	s.reapOne()
	s.cancel(r.Ref(), false)
	s.refusedAt(0, queue.ErrGone, queue.ExtendChange{Receipt: r})
	s.retry(s.take(mail, "retried").Receipt, queue.RetryOptions{Delay: time.Hour})
	for _, id := range []string{"retried", "ready", "scheduled"} {
		s.cancel(ref(mail, id), false)
	}
	s.fail(s.take(mail, "last").Receipt, "no")
	s.refusedAt(0, queue.ErrNotFound, queue.CancelChange{Ref: ref(mail, "last")})
	equal(s, "cancelled", s.status(mail).Counters.Cancelled, 5)
}

func cancelRunning(s *fixture) {
	s.putKeyed(mail, "k", "a", "b")
	s.put(mail, "c")
	r := s.running()
	other := s.take(mail, "c").Receipt
	renew := queue.ExtendChange{Receipt: r, Lease: minute}
	p := s.parkCancelled(r, slices.Repeat([]queue.Receipt{other}, 20)...)
	equal(s, "cancelling", s.update(renew)[0].Cancelling, false)
	p.returns(func() { s.cancel(r.Ref(), true) })
	s.cancel(r.Ref(), true)
	equal(s, "cancelling", s.update(renew)[0].Cancelling && s.entry(mail, "a").Cancelling, true)
	s.takes(mail, 1, "")
	s.parkCancelled(other).returns(func() { s.release(other, time.Hour) })
	s.Advance(minute)
	s.refusedAt(0, queue.ErrNotFound, queue.LoadChange{Queue: mail, ID: "a"})
	s.reapOne()
	s.takes(mail, 2, "b")
	s.is(errOf(s.Store.WaitCancelled(s.ctx)), queue.ErrInvalid)
}

func cancelGenerations(s *fixture) {
	es := []queue.Enqueued{s.put(mail, "a", retain(minute))}
	r := s.running()
	es = append(es, s.put(mail, "a", retain(minute), ifExists(queue.Replace)))
	s.cancel(es[1].Ref(), false)
	equal(s, "cancelling", s.entry(mail, "a").Cancelling, false)
	es = append(es, s.put(mail, "a", retain(minute), ifExists(queue.Replace)))
	s.refusedAt(0, queue.ErrNotFound, queue.CancelChange{Ref: es[1].Ref()})
	s.refusedAt(0, queue.ErrNotFound, queue.RunNowChange{Ref: es[1].Ref()})
	s.cancel(ref(mail, "a"), true)
	es = append(es, s.put(mail, "a", ifExists(queue.Replace)))
	s.release(r, 0)
	s.wantStates(es, "cancelled cancelled cancelled ready")
}

func cancelRace(s *fixture) {
	for range 10 {
		a := s.put(mail, "a", retain(minute)).Ref()
		var running bool
		var c queue.Claimed
		errs := s.together(2, func(i int) (err error) {
			if i == 0 {
				running, err = s.Store.Cancel(s.ctx, a)
			} else if c, err = s.Store.Claim(s.ctx, mail, queue.ClaimOptions{}); len(c.Deliveries) > 0 {
				err = s.Store.Ack(s.ctx, c.Deliveries[0].Receipt)
			}
			return err
		})
		s.must(errs[1])
		if errs[0] != nil {
			s.is(errs[0], queue.ErrNotFound)
		}
		ran := len(c.Deliveries) > 0
		equal(s, "ran", ran, running || errs[0] != nil)
		equal(s, "state", s.outcome(a).State, map[bool]queue.State{true: queue.Completed, false: queue.Cancelled}[ran])
	}
}

func runNowWakes(s *fixture) {
	a := s.put(mail, "a", s.after(time.Hour)).Ref()
	again := func() error { return errOf(s.Store.Update(s.ctx, queue.RunNowChange{Ref: a})) }
	s.parkDue(mail).returns(func() { s.runNow(mail, "a") })
	s.refuses(nil, again)
	r := s.running()
	s.refuses(nil, again)
	s.retry(r, queue.RetryOptions{Delay: time.Hour})
	s.put(mail, "a", ifExists(queue.Replace), s.after(time.Hour))
	s.runNow(mail, "a")
	s.ack(s.running())
	s.ack(s.running())
}

func runNowKey(s *fixture) {
	s.putKeyed(mail, "k", "a", "b")
	s.put(mail, "c", key("k"), s.after(time.Hour))
	s.putKeyed(mail, "k", "d")
	r := s.running()
	s.runNow(mail, "d")
	s.runNow(mail, "c")
	s.wantGauges(mail, gauges{processing: 1, blocked: 3})
	s.ack(r)
	for _, id := range []string{"b", "c", "d"} {
		s.ack(s.takes(mail, 3, id)[0].Receipt)
	}
}
