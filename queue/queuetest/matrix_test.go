package queuetest_test

import (
	"errors"
	"slices"
	"testing"

	"example.com/holdfast/queue"
	"example.com/holdfast/queue/queuetest"
)

func TestMatrixIsComplete(t *testing.T) {
	calls := []string{"ack", "retry", "release", "extend", "fail", "replace payload", "reap"}
	if got := queuetest.Calls(); !slices.Equal(got, calls) {
		t.Errorf("calls %q, want %q", got, calls)
	}
	var events []string
	for i, c := range queuetest.Matrix() {
		if i%len(calls) == 0 {
			events = append(events, c.Event)
		}
		if c.Call != calls[i%len(calls)] || c.Event != events[len(events)-1] {
			t.Errorf("cell %d is %s: %s", i, c.Event, c.Call)
		}
	}
	if slices.Sort(events); len(slices.Compact(events)) < 15 || len(queuetest.Matrix()) != len(calls)*len(slices.Compact(events)) {
		t.Errorf("events %q", events)
	}
}

func TestMatrixInvariants(t *testing.T) {
	for _, c := range queuetest.Matrix() {
		stale, gone := errors.Is(c.Refused, queue.ErrStale), errors.Is(c.Refused, queue.ErrGone)
		word := "ok"
		switch {
		case stale:
			word = "ErrStale"
		case gone:
			word = "ErrGone"
		case c.Refused != nil:
			t.Errorf("%s: %s is refused with %v", c.Event, c.Call, c.Refused)
		}
		if c.Result() != word {
			t.Errorf("%s: %s returns %s, want %s", c.Event, c.Call, c.Result(), word)
		}
		if stale != (c.Current > 0) || stale && (c.After.State == "" || c.After.State == queue.Failed) || gone && c.After.Attempts > 0 && c.After.State != queue.Failed {
			t.Errorf("%s: %s: %+v", c.Event, c.Call, c)
		}
		if c.After.Uncounted+c.After.Expiries > c.After.Attempts {
			t.Errorf("%s: %s: uncounted attempts and expiries exceed the attempts: %+v", c.Event, c.Call, c.After)
		}
	}
}

// Hand-written cells check the rules that generate the matrix.
func TestMatrixCells(t *testing.T) {
	for _, want := range []queuetest.Cell{
		{Event: "leased", Call: "ack"},
		{Event: "overdue", Call: "retry", After: queuetest.MessageState{State: queue.Ready, Returned: "retried", Attempts: 1}},
		{Event: "reaped", Call: "ack"},
		{Event: "reaped", Call: "retry", After: queuetest.MessageState{State: queue.Ready, Returned: "retried", Attempts: 1}},
		{Event: "reaped", Call: "release", After: queuetest.MessageState{State: queue.Ready, Returned: "released", Attempts: 1, Uncounted: 1}},
		{Event: "reaped", Call: "extend", After: queuetest.MessageState{State: queue.Processing, Attempts: 1}},
		{Event: "reaped", Call: "fail", After: queuetest.MessageState{State: queue.Failed, Attempts: 1, Expiries: 1}},
		{Event: "reaped", Call: "replace payload", After: queuetest.MessageState{State: queue.Ready, Returned: "reaped", Attempts: 1, Expiries: 1}},
		{Event: "reaped", Call: "reap", Refused: queue.ErrStale, Current: 1,
			After: queuetest.MessageState{State: queue.Ready, Returned: "reaped", Attempts: 1, Expiries: 1}},
		{Event: "taken over by load", Call: "ack", Refused: queue.ErrStale, Current: 2,
			After: queuetest.MessageState{State: queue.Processing, Attempts: 2, Expiries: 1}},
		{Event: "snoozed", Call: "ack", Refused: queue.ErrStale, Current: 1,
			After: queuetest.MessageState{State: queue.Scheduled, Returned: "released", Attempts: 1, Uncounted: 1}},
		{Event: "failed, reprocessed", Call: "fail", Refused: queue.ErrStale, Current: 1,
			After: queuetest.MessageState{State: queue.Ready, Returned: "reprocessed", Attempts: 1, Uncounted: 1}},
		{Event: "failed", Call: "extend", Refused: queue.ErrGone, After: queuetest.MessageState{State: queue.Failed, Attempts: 1}},
		{Event: "acked", Call: "reap", Refused: queue.ErrGone},
	} {
		if !slices.Contains(queuetest.Matrix(), want) {
			t.Errorf("the matrix lacks %+v", want)
		}
	}
}
