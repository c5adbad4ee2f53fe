package queuetest

import (
	"testing"

	"example.com/holdfast/queue"
)

// matrixCases returns a case for each row, with a subtest for each cell.
func matrixCases() []testCase {
	rows := map[string][]Cell{}
	for _, c := range Matrix() {
		rows[c.Event] = append(rows[c.Event], c)
	}
	var cases []testCase
	for _, e := range matrixEvents {
		cases = append(cases, testCase{e.name, func(s *fixture) {
			for _, c := range rows[e.name] {
				s.T.Run(c.Call, func(t *testing.T) { runCell(s.in(t), c, e.happens) })
			}
		}})
	}
	return cases
}

// in shares the fixture's store with a subtest.
func (s *fixture) in(t *testing.T) *fixture {
	sub := *s
	sub.T, sub.ctx = t, t.Context()
	return &sub
}

func runCell(s *fixture, c Cell, happens func(s *fixture, d queue.Delivery)) {
	s.sweep()
	s.put(mail, "a")
	d := s.take(mail, "a")
	happens(s, d)
	s.audit()
	if c.Refused == nil {
		s.must(s.settle(c.Call, d.Receipt))
	} else {
		s.loses(d.Receipt, c.Refused, c.Current, func() error { return s.settle(c.Call, d.Receipt) })
		s.loses(d.Receipt, c.Refused, c.Current, func() error { return s.settle(updatePrefix+c.Call, d.Receipt) })
	}
	equal(s, "state", s.messageState(d.Receipt.Generation), c.After)
	s.audit()
}

// sweep removes the previous cell's messages.
func (s *fixture) sweep() {
	s.Helper()
	_, err := s.Store.Clear(s.ctx, mail, queue.ClearOptions{Leased: true})
	s.must(err)
	page, err := s.Store.ListFailed(s.ctx, queue.FailedFilter{}, queue.ListOptions{})
	s.must(err)
	var purge []queue.Change
	for _, e := range page.Entries {
		purge = append(purge, queue.PurgeChange{FailedName: e.FailedName})
	}
	s.update(purge...)
}

// messageState looks up a generation among the live and failed messages.
func (s *fixture) messageState(generation string) MessageState {
	s.Helper()
	v := s.snapshot()
	for _, all := range []map[string][]queue.Entry{v.live, v.failed} {
		for _, es := range all {
			for _, e := range es {
				if e.Generation == generation {
					return MessageState{e.State, e.Returned, e.Attempts, e.Uncounted, e.Expiries}
				}
			}
		}
	}
	return MessageState{}
}
