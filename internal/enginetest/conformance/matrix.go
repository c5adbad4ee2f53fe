package conformance

import (
	"testing"

	"example.com/holdfast/queue"
)

// A messageState is the state and attempt counts of one generation.
type messageState struct {
	State     queue.State // empty: it is gone
	Returned  string      // as in queue.Entry
	Attempts  uint64
	Uncounted uint64
	Expiries  uint64
}

// leased returns the state of a processing message.
func leased(attempts, uncounted, expiries uint64) messageState {
	return messageState{queue.Processing, "", attempts, uncounted, expiries}
}

func returned(reason string, attempts, uncounted, expiries uint64) messageState {
	return messageState{queue.Ready, reason, attempts, uncounted, expiries}
}

func (x messageState) scheduled() messageState {
	x.State = queue.Scheduled
	return x
}

// matrixCalls lists each call with its effect when the receipt is valid.
var matrixCalls = []struct {
	name  string
	after func(x messageState) messageState
}{
	{"ack", func(messageState) messageState { return messageState{} }},
	{"retry", func(x messageState) messageState {
		return returned("retried", x.Attempts, x.Uncounted, x.settledExpiries())
	}},
	{"release", func(x messageState) messageState {
		return returned("released", x.Attempts, x.Uncounted+1, x.settledExpiries())
	}},
	{"extend", func(x messageState) messageState { return leased(x.Attempts, x.Uncounted, x.settledExpiries()) }},
	{"fail", func(x messageState) messageState {
		return messageState{queue.Failed, "", x.Attempts, x.Uncounted, x.Expiries}
	}},
	{"migrate", func(x messageState) messageState { return x }},
	{"reap", func(x messageState) messageState { return returned("reaped", x.Attempts, x.Uncounted, x.Expiries+1) }},
}

// settledExpiries returns the expiry count after the worker has used its
// receipt, which cancels the expiry counted by a reap.
func (x messageState) settledExpiries() uint64 {
	if x.Returned == "reaped" {
		return x.Expiries - 1
	}
	return x.Expiries
}

// matrixCases makes each call with the receipt of a message's first claim, after
// each event.
func matrixCases() (cases []testCase) {
	for _, e := range matrixEvents {
		cases = append(cases, testCase{e.name, func(s *fixture) {
			for _, c := range matrixCalls {
				s.Run(c.name, func(t *testing.T) { e.check(s.in(t), c.name, c.after) })
			}
		}})
	}
	return cases
}

func (e matrixEvent) check(s *fixture, call string, effect func(messageState) messageState) {
	s.sweep()
	s.put(mail, "a")
	d := s.take(mail, "a")
	e.happens(s, d)
	s.audit()
	want := e.after
	if call == "reap" && want.Returned == "reaped" { // the lease has already ended
		e.refused = queue.ErrStale
		e.current = want.Attempts
	}
	if e.refused == nil {
		s.must(s.settle(call, d.Receipt))
		want = effect(want)
	} else {
		s.loses(d.Receipt, e.refused, e.current, func() error { return s.settle(call, d.Receipt) })
		if call != "migrate" { // it has no Change
			s.loses(d.Receipt, e.refused, e.current, func() error { return s.settle(updatePrefix+call, d.Receipt) })
		}
	}
	equal(s, "state", s.messageState(d.Receipt.Generation), want)
	s.audit()
}

// in shares the fixture's store with a subtest.
func (s *fixture) in(t *testing.T) *fixture {
	sub := *s
	sub.T = t
	sub.ctx = t.Context()
	return &sub
}

// sweep removes the previous cell's messages.
func (s *fixture) sweep() {
	s.Helper()
	_, err := s.Store.Clear(s.ctx, mail, queue.ClearOptions{Leased: true})
	s.must(err)
	page, err := s.Store.List(s.ctx, "", queue.ListOptions{Namespace: new("")})
	s.must(err)
	var purge []queue.Change
	for _, e := range page.Entries {
		purge = append(purge, queue.PurgeChange{Ref: e.Ref()})
	}
	s.update(purge...)
}

// messageState looks up a generation among the live and failed messages.
func (s *fixture) messageState(generation string) messageState {
	s.Helper()
	v := s.snapshot()
	for _, all := range []map[string][]queue.Entry{v.live, v.failed} {
		for _, es := range all {
			for _, e := range es {
				if e.Generation == generation {
					return messageState{e.State, string(e.Returned), e.Attempts, e.Uncounted, e.Expiries}
				}
			}
		}
	}
	return messageState{}
}
