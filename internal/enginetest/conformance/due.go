package conformance

import (
	"fmt"
	"time"

	"example.com/holdfast/queue"
)

var dueCases = []testCase{
	{"due already", dueAlready},
	{"an enqueue wakes", dueEnqueue},
	{"any queue", dueAnyQueue},
	{"wakes at the due time", dueTime},
	{"the earliest of several times", dueEarliest},
	{"a requeued message wakes", dueReturn},
	{"wakes when a key is unblocked", dueKey},
	{"wakes when the older generation ends", dueGeneration},
	{"a resume wakes", dueResume},
	{"an update wakes", dueUpdate},
	{"wakes every waiter", dueMany},
	{"no wake-up is missed", dueNoneMissed},
	{"the next due time", dueNext},
	{"the wait for a pending message", dueMessageIn},
	{"refused names", dueRefused},
}

func dueAlready(s *fixture) {
	s.put(mail, "a", at(s.Now()))
	s.isDue(mail)
	s.isDue("unknown", mail)
	s.isDue()
	s.wantGauges(mail, gauges{ready: 1}) // it claims nothing
}

func dueEnqueue(s *fixture) {
	p := s.parkDue(mail)
	p.returns(func() { s.put(mail, "a") })
	s.take(mail, "a")
	p = s.parkDue(mail) // a leased one is not due
	p.returns(func() { s.enqueueBatch(mail, message("b", s.after(minute)), message("c")) })
}

func dueAnyQueue(s *fixture) {
	named, any := s.parkDue("x", spool), s.parkDue()
	any.returns(func() { s.put(mail, "a") })
	named.stillBlocked()
	named.returns(func() { s.put(spool, "a") })
	s.takes(mail, 1, "a")
	s.takes(spool, 1, "a")
	p := s.parkDue()
	p.returns(func() { s.put("never/heard/of", "a") })
}

func dueTime(s *fixture) {
	s.put(mail, "a", s.after(minute))
	p := s.parkDue(mail)
	s.Advance(minute - time.Millisecond)
	p.stillBlocked()
	p.returns(func() { s.Advance(time.Millisecond) })
	s.take(mail, "a")
	p = s.parkDue()
	s.Advance(time.Hour) // an expired lease does not make a message due
	p.stillBlocked()
	p.returns(func() { s.reapOne() })
}

func dueEarliest(s *fixture) {
	s.put(mail, "a", s.after(3*minute))
	p := s.parkDue(mail, spool)
	s.put(spool, "b", s.after(2*minute))
	s.put(mail, "c", s.after(minute))
	p.stillBlocked()
	s.clear(mail, false, 2) // removes the earliest
	s.Advance(minute)
	p.stillBlocked()
	p.returns(func() { s.Advance(minute) })
	s.takes(spool, 1, "b")
}

func dueReturn(s *fixture) {
	s.put(mail, "a")
	for _, c := range []struct {
		name string
		back func(r queue.Receipt)
	}{
		{"release", func(r queue.Receipt) { s.release(r, 0) }},
		{"retry", func(r queue.Receipt) { s.retry(r, queue.RetryOptions{}) }},
		{"snooze", func(r queue.Receipt) {
			s.release(r, minute)
			s.Advance(minute)
		}},
		{"retry with a delay", func(r queue.Receipt) {
			s.retry(r, queue.RetryOptions{Delay: minute})
			s.Advance(minute)
		}},
		{"reap", func(r queue.Receipt) { s.reap(queue.ReapOptions{Receipt: &r}) }},
		{"reprocess", func(r queue.Receipt) {
			s.fail(r, "no")
			s.reprocess("a")
		}},
	} {
		s.Log(c.name)
		r := s.take(mail, "a").Receipt
		p := s.parkDue(mail)
		p.returns(func() { c.back(r) })
	}
}

func dueKey(s *fixture) {
	s.putKeyed(mail, "k", "a", "b")
	d := s.take(mail, "a")
	p := s.parkDue(mail)
	s.extend(d.Receipt, time.Hour)
	p.stillBlocked()
	s.release(d.Receipt, minute) // it holds its key
	p.stillBlocked()
	d = s.load(mail, "a")
	p.returns(func() { s.ack(d.Receipt) })
	s.take(mail, "b")
}

func dueGeneration(s *fixture) {
	s.put(mail, "a")
	d := s.take(mail, "a")
	p := s.parkDue(mail)
	s.put(mail, "a", ifExists(queue.Replace))
	p.stillBlocked()
	p.returns(func() { s.fail(d.Receipt, "no") })
}

func dueResume(s *fixture) {
	s.pause(mail)
	s.put(mail, "a")
	p := s.parkDue(mail)
	any := s.parkDue()
	s.put(mail, "b")
	any.stillBlocked()
	any.allowed.Store(true)
	p.returns(func() { s.resume(mail) })
	any.await()
}

func dueUpdate(s *fixture) {
	s.put(mail, "a")
	d := s.take(mail, "a")
	p := s.parkDue(mail)
	q := s.parkDue(spool)
	s.refusedAt(1, queue.ErrInvalid,
		queue.EnqueueChange{Queue: spool, Message: message("x")}, queue.EnqueueChange{Queue: "a//b"})
	q.stillBlocked()
	q.returns(func() {
		s.update(queue.AckChange{Receipt: d.Receipt}, queue.EnqueueChange{Queue: spool, Message: message("x")})
	})
	p.stillBlocked()
	p.returns(func() { s.update(queue.EnqueueChange{Queue: mail, Message: message("b")}) })
}

func dueMany(s *fixture) {
	var ps []*waiter
	for range 8 {
		ps = append(ps, s.parkDue(mail))
	}
	for _, p := range ps {
		p.stillBlocked()
		p.allowed.Store(true)
	}
	s.put(mail, "a") // never claimed
	for _, p := range ps {
		p.await()
	}
}

// dueNoneMissed races a consumer that relies on WaitDue against a producer that
// enqueues each message after the previous one is settled.
func dueNoneMissed(s *fixture) {
	const rounds = 50
	settled := make(chan error, 1)
	go func() {
		for i := range rounds {
			settled <- func() error {
				if err := s.Store.WaitDue(s.ctx, mail); err != nil {
					return err
				}
				c, err := s.Store.Claim(s.ctx, mail, queue.ClaimOptions{})
				if err != nil || len(c.Deliveries) != 1 {
					return fmt.Errorf("round %d: claimed %v, %v after WaitDue", i, c, err)
				}
				return s.Store.Ack(s.ctx, c.Deliveries[0].Receipt)
			}()
		}
	}()
	for i := range rounds {
		if i%3 == 0 {
			yield()
		}
		s.put(mail, "")
		s.must(<-settled)
	}
	s.wait(queue.WaitOptions{})
}

func (s *fixture) wantNextDue(wantNext time.Time, wantReady bool, names ...string) {
	s.Helper()
	due, err := s.Store.NextDue(s.ctx, names...)
	s.must(err)
	if !due.Next.Equal(wantNext) || due.Ready != wantReady {
		s.Fatalf("NextDue(%q) = %v, %v; want %v, %v", names, due.Next, due.Ready, wantNext, wantReady)
	}
}

func dueNext(s *fixture) {
	now := s.Now()
	s.wantNextDue(time.Time{}, false)
	s.put(mail, "a", s.after(3*minute))
	s.put(spool, "b", s.after(2*minute))
	s.wantNextDue(now.Add(3*minute), false, mail)
	s.wantNextDue(now.Add(2*minute), false, mail, spool)
	s.Advance(2 * minute)
	s.wantNextDue(time.Time{}, true, mail, spool)
	s.take(spool, "b")
	s.wantNextDue(now.Add(3*minute), false)
}

func dueMessageIn(s *fixture) {
	want := func(what string, wait time.Duration) {
		s.Helper()
		due, err := s.Store.NextDue(s.ctx, mail, spool)
		s.must(err)
		equal(s, what, due.MessageIn, wait)
	}
	_, err := s.Store.SetPeriodic(s.ctx, queue.Periodic{
		Queue: mail, Name: "tick", Every: time.Second, Message: queue.Message{Payload: []byte("1")},
	})
	s.must(err)
	want("a tick", 0)
	s.configure(mail, queue.Settings{Rate: queue.Rate{Count: 1, Per: 2 * minute}})
	s.put(mail, "first")
	s.take(mail, "first")
	want("a rate window without a message", 0)
	s.put(mail, "late", s.after(9*minute))
	want("a delay that outlasts the window", 9*minute)
	s.pauseGroup("a", 5*minute)
	s.putGrouped("a1")
	want("a paused group", 5*minute)
	s.put(mail, "ready")
	want("a rate window", 2*minute)
	s.pauseFor(mail, 3*minute)
	want("a pause that outlasts the window", 3*minute)
	s.configure(mail, queue.Settings{Concurrency: 1})
	want("the concurrency limit", 0)
	s.configure(mail, queue.Settings{})
	s.put(spool, "other", s.after(4*minute))
	want("the earlier of two queues", 3*minute)
	s.pauseFor(mail, 0)
	want("a pause without an end", 4*minute)
}

func dueRefused(s *fixture) {
	_, err := s.Store.NextDue(s.ctx, mail, "a//b")
	s.is(err, queue.ErrInvalid)
	s.is(s.Store.WaitDue(s.ctx, mail, "a//b"), queue.ErrInvalid)
}
