package conformance

import (
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// An ending is one way for the pending message mail/a to end.
type ending struct {
	name   string
	state  queue.State
	detail string // the result or the error
	end    func(s *fixture)
}

var endings = []ending{
	{"ack", queue.Completed, "", func(s *fixture) { s.ack(s.running()) }},
	{"ack with a result", queue.Completed, `{"n": 1.0}`, func(s *fixture) { s.complete(mail, "a", `{"n": 1.0}`) }},
	{"ack after cancel", queue.Completed, "", func(s *fixture) { s.ack(s.cancelling()) }},
	{"fail", queue.Failed, "no", func(s *fixture) { s.fail(s.running(), "no") }},
	{"last retry", queue.Failed, "no", func(s *fixture) { s.retry(s.running(), queue.RetryOptions{MaxFailures: 1, Error: "no"}) }},
	{"last expiry", queue.Failed, "lease expired 1 times", func(s *fixture) {
		s.running()
		s.Advance(minute)
		s.reap(queue.ReapOptions{MaxExpiries: 1})
	}},
	{"cancel", queue.Cancelled, "cancelled", func(s *fixture) { s.cancel(ref(mail, "a"), false) }},
	{"release after cancel", queue.Cancelled, "cancelled", func(s *fixture) {
		equal(s, "cancelled", s.update(queue.ReleaseChange{Receipt: s.cancelling()})[0].Returned.Cancelled, true)
	}},
	{"retry after cancel", queue.Cancelled, "cancelled", func(s *fixture) {
		equal(s, "cancelled", s.retry(s.cancelling(), queue.RetryOptions{MaxFailures: 1}).Cancelled, true)
	}},
	{"fail after cancel", queue.Cancelled, "cancelled", func(s *fixture) { equal(s, "failed name", s.fail(s.cancelling(), "no"), "") }},
	{"reap after cancel", queue.Cancelled, "cancelled", func(s *fixture) {
		s.cancelling()
		s.Advance(minute)
		equal(s, "cancelled", s.reapOne().Cancelled, true)
	}},
	{"replace", queue.Cancelled, "replaced", func(s *fixture) { s.put(mail, "a", ifExists(queue.Replace)) }},
	{"clear", queue.Cancelled, "cleared", func(s *fixture) { s.clear(mail, false, 1) }},
	{"clear while leased", queue.Cancelled, "cleared", func(s *fixture) {
		s.running()
		s.clear(mail, true, 1)
	}},
	{"delete the queue", queue.Unknown, "", func(s *fixture) { s.deleteQueue(mail) }},
}

func (s *fixture) running() queue.Receipt { return s.take(mail, "a").Receipt }

func (s *fixture) cancelling() queue.Receipt {
	r := s.running()
	s.cancel(r.Ref(), true)
	return r
}

func endingCases() (cases []testCase) {
	for _, e := range endings {
		cases = append(cases, testCase{e.name, func(s *fixture) {
			for _, check := range []func(*fixture){e.plain, e.retained, e.awaited, e.uniqueKey, e.requiredChild, e.optionalChild} {
				check(s)
				s.audit()
				s.deleteQueue(mail)
				s.deleteQueue(desk)
			}
		}})
	}
	return cases
}

// forgotten checks the outcome outside its retention.
func (e ending) forgotten(s *fixture, a queue.Ref) {
	if e.state == queue.Failed {
		s.wantOutcome(a, e.state, e.detail)
		s.update(queue.PurgeChange{Ref: a})
	}
	s.wantOutcome(a, queue.Unknown, "")
}

func (e ending) plain(s *fixture) {
	a := s.put(mail, "a").Ref()
	e.end(s)
	e.forgotten(s, a)
}

func (e ending) retained(s *fixture) {
	a := s.put(mail, "a", retain(time.Hour)).Ref()
	e.end(s)
	if e.state != queue.Unknown {
		s.sameTime("end", s.outcome(a).EndedAt, s.Now())
	}
	s.Advance(time.Hour - time.Millisecond)
	s.reap(queue.ReapOptions{})
	s.wantOutcome(a, e.state, e.detail)
	s.Advance(time.Millisecond)
	e.forgotten(s, a)
}

func (e ending) awaited(s *fixture) {
	a := s.put(mail, "a").Ref()
	p, out := s.parkOutcome(ref(mail, "a"))
	p.returns(func() { e.end(s) })
	equal(s, "generation", out.Ref, a)
	s.isOutcome(*out, e.state, e.detail)
	s.Advance(rules.WaitRetention)
	e.forgotten(s, a)
}

func (e ending) uniqueKey(s *fixture) {
	a := s.put(mail, "a", unique("u", time.Hour))
	e.end(s)
	if e.state == queue.Completed {
		s.Advance(time.Hour - time.Millisecond)
		s.reap(queue.ReapOptions{})
		s.holdsUnique(a, "u")
		s.Advance(time.Millisecond)
	}
	s.put(mail, "b", unique("u", 0))
}

func (e ending) requiredChild(s *fixture) {
	parent := s.flow(node(desk, "p", node(mail, "a")))[0].Ref()
	e.end(s)
	if e.state == queue.Completed {
		s.take(desk, "p")
	} else if out := s.outcome(parent); out.State != queue.Failed || !strings.Contains(out.Error, "mail/a") || !strings.Contains(out.Error, e.detail) {
		s.Fatalf("parent: got %+v, want a failure that names the child and its error", out)
	}
	e.reported(s, parent)
}

func (e ending) optionalChild(s *fixture) {
	s.flow(node(desk, "p", optional(node(mail, "a"))))
	s.parkDue(desk).returns(func() { e.end(s) })
	e.reported(s, s.take(desk, "p").Receipt.Ref())
}

// reported checks what the parent reads, which needs no retention.
func (e ending) reported(s *fixture, parent queue.Ref) {
	if e.state == queue.Unknown {
		e.state = queue.Cancelled
		e.detail = "cleared"
	}
	s.isOutcome(s.children(parent, 1)[0], e.state, e.detail)
}
