package conformance

import (
	"fmt"
	"time"

	"example.com/holdfast/queue"
)

var clockCases = []testCase{
	{"a tick is computed again", clockTick},
	{"a delay is computed again", clockDelay},
	{"many delays", clockManyDelays},
	{"a small step is waited out", clockSmallStep},
	{"before the creation", clockBeforeCreation},
	{"accepting an earlier clock", clockAccept},
	{"a long rate period", clockRate},
	{"times that stay", clockTimesStay},
	{"a lease from the future", clockLease},
	{"a small step hides no waiting work", clockSmallStepFindings},
}

const year = 365 * 24 * time.Hour

// whileAhead runs f with a clock that is wrong by d, and corrects it.
func (s *fixture) whileAhead(d time.Duration, f func()) {
	s.Jump(d)
	f()
	s.Jump(-d)
}

func clockTick(s *fixture) {
	interval, cron := every(5*minute), every(0)
	cron.Cron = "*/5 * * * *"
	cron.Zone = "UTC"
	for _, p := range []queue.Periodic{interval, cron} {
		for _, notice := range []func(){
			func() { s.reap(queue.ReapOptions{Queues: []string{desk}}) },
			func() { s.takes(mail, 1, "") },
			func() { s.setPeriodic(p) },
			func() { s.must(errOf(s.Store.FirePeriodic(s.ctx))) },
		} {
			s.setPeriodic(p)
			s.whileAhead(year, func() { s.fires(0, 1) })
			s.clear(mail, false, 1)
			s.wantFindings("warning suspect_clock")
			s.isDue(mail)
			notice()
			s.wantFindings("")
			s.fires(5*minute, 1)
			s.deleteQueue(mail)
		}
	}
}

func clockDelay(s *fixture) {
	for _, delay := range []func(queue.Receipt){
		func(r queue.Receipt) { s.retry(r, queue.RetryOptions{Delay: 2 * time.Second}) },
		func(r queue.Receipt) { s.release(r, 2*time.Second) },
	} {
		for _, notice := range []func(){
			func() { s.reap(queue.ReapOptions{Queues: []string{desk}}) },
			func() { s.takes(mail, 1, "") },
		} {
			s.put(mail, "a", key("k"))
			s.put(mail, "b", key("k"))
			s.whileAhead(year, func() { delay(s.running()) })
			s.isDue(mail)
			notice()
			s.sameTime("due", s.entry(mail, "a").NotBefore, s.Now().Add(2*time.Second))
			s.Advance(2 * time.Second)
			s.ack(s.take(mail, "a").Receipt)
			s.ack(s.take(mail, "b").Receipt)
		}
	}

	// A RunNowChange stores the present time, and a change to the slot compares it again.
	s.put(mail, "a")
	s.release(s.running(), 2*year)
	s.whileAhead(year, func() { s.runNow(mail, "a") })
	s.put(mail, "a", ifExists(queue.Replace))
	s.take(mail, "a")
}

func clockManyDelays(s *fixture) {
	const n = 600
	var batch []queue.Message
	for i := range n {
		batch = append(batch, message(fmt.Sprint(i)))
	}
	s.enqueueBatch(mail, batch...)
	s.whileAhead(year, func() {
		var retries []queue.Change
		for _, d := range s.claim(mail, queue.ClaimOptions{Max: n}) {
			retries = append(retries, queue.RetryChange{Receipt: d.Receipt, Options: queue.RetryOptions{Delay: time.Second}})
		}
		s.update(retries...)
	})
	s.reap(queue.ReapOptions{})
	s.Advance(time.Second)
	s.wantGauges(mail, gauges{ready: n})
	s.clear(mail, false, n)
}

func clockSmallStep(s *fixture) {
	s.Advance(48 * time.Hour)
	p := every(0)
	p.Cron = "@daily"
	p.Zone = "UTC"
	p.KeepAll = true
	s.fires(s.setPeriodic(p).Sub(s.Now()), 1)
	s.put(desk, "a")
	due := s.retry(s.take(desk, "a").Receipt, queue.RetryOptions{Delay: time.Second}).NotBefore

	s.Jump(-3 * time.Hour)
	before := s.revision()
	s.setPeriodic(p)
	s.takes(desk, 1, "")
	s.wantFindings("warning suspect_clock, warning unclaimed mail")
	s.fires(3*time.Hour, 0) // the clock passes midnight again
	equal(s, "revision", s.revision(), before)
	s.sameTime("due", s.entry(desk, "a").NotBefore, due)
}

func clockBeforeCreation(s *fixture) {
	next := s.setPeriodic(every(time.Hour))
	s.puts(mail, "a", "b")
	due := s.retry(s.running(), queue.RetryOptions{Delay: time.Hour}).NotBefore
	s.whileAhead(time.Unix(10, 0).Sub(s.Now()), func() {
		s.fires(0, 0)
		s.sameTime("tick", s.setPeriodic(every(time.Hour)), next)
		s.ack(s.take(mail, "b").Receipt)
		s.takes(mail, 1, "")
		s.wantFindings("problem suspect_clock")
	})
	s.wantFindings("")
	s.sameTime("due", s.entry(mail, "a").NotBefore, due)
	s.fires(time.Hour, 1)
}

func clockAccept(s *fixture) {
	s.setPeriodic(every(minute))
	s.refuses(nil, func() error { return s.Store.AcceptClock(s.ctx) })
	s.Jump(-year) // the store was created a year ahead
	s.fires(minute, 0)
	s.must(s.Store.AcceptClock(s.ctx))
	s.fires(0, 0)
	s.fires(minute, 1)
	s.wantFindings("")
}

func clockTimesStay(s *fixture) {
	var done queue.Enqueued
	var due time.Time
	s.whileAhead(year, func() {
		done = s.put(mail, "a", unique("u", time.Hour), retain(time.Hour))
		s.ack(s.running())
		due = s.Now().Add(time.Second)
		s.put(mail, "at", at(due))
		s.put(mail, "delay", func(m *queue.Message) { m.Delay = time.Second })
	})
	s.reap(queue.ReapOptions{})
	s.Advance(2 * time.Hour)
	s.reap(queue.ReapOptions{})
	s.takes(mail, 1, "")
	s.sameTime("due", s.entry(mail, "at").NotBefore, due)
	s.sameTime("due", s.entry(mail, "delay").NotBefore, due)
	s.holdsUnique(done, "u")
	s.wantOutcome(done.Ref(), queue.Completed, "")
}

// The lease is not shortened. It ends by the boot clock, or it is reported.
func clockLease(s *fixture) {
	s.puts(mail, "a", "b")
	var r queue.Receipt
	s.whileAhead(year, func() { r = s.running() })
	s.claim(mail, queue.ClaimOptions{Lease: 2 * year})
	equal(s, "reaped", len(s.reap(queue.ReapOptions{})), 0)
	s.Advance(minute)
	if len(s.reap(queue.ReapOptions{})) == 0 {
		s.wantFindings("problem suspect_clock mail")
		s.reap(queue.ReapOptions{Receipt: &r})
	}
	s.ack(s.running())
	s.wantFindings("")
}

// A step that is waited out can hold up work for hours, so it is reported too.
func clockSmallStepFindings(s *fixture) {
	s.whileAhead(time.Hour, func() { s.put(desk, "a") })
	s.wantFindings("warning unclaimed desk")
	s.ack(s.take(desk, "a").Receipt)

	s.put(mail, "a")
	s.whileAhead(time.Hour, func() { s.running() })
	s.Advance(minute)
	if len(s.reap(queue.ReapOptions{})) > 0 {
		return // the lease has ended by the boot clock
	}
	s.wantFindings("warning suspect_clock mail")
	s.Advance(time.Hour)
	equal(s, "reaped", len(s.reap(queue.ReapOptions{})), 1)
}

func clockRate(s *fixture) {
	s.configure(mail, queue.Settings{Rate: queue.Rate{Count: 1, Per: 24 * time.Hour}})
	s.puts(mail, "a", "b", "c")
	s.whileAhead(20*time.Hour, func() { s.ack(s.running()) })
	s.ack(s.take(mail, "b").Receipt)
	s.whileAhead(-3*time.Hour, func() { s.takes(mail, 1, "") })
	s.Advance(24 * time.Hour)
	s.take(mail, "c")
}
