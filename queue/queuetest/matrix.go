package queuetest

import (
	"errors"

	"example.com/holdfast/queue"
)

// A MessageState is the state and attempt counts of one generation.
type MessageState struct {
	State     queue.State // empty: it is gone
	Returned  string      // as in queue.Entry
	Attempts  uint64
	Uncounted uint64
	Expiries  uint64
}

// A Cell is the expected result of using the receipt of a message's first claim
// after some event.
type Cell struct {
	Event string // what happened after the claim
	Call  string // the call made with the receipt

	// Refused is nil, queue.ErrStale or queue.ErrGone. A refused call changes
	// nothing, and its *queue.LostError reports Current.
	Refused error
	Current uint64

	// After is the message's state after the call.
	After MessageState
}

// Result returns "ok", "ErrStale" or "ErrGone".
func (c Cell) Result() string {
	switch {
	case errors.Is(c.Refused, queue.ErrStale):
		return "ErrStale"
	case errors.Is(c.Refused, queue.ErrGone):
		return "ErrGone"
	}
	return "ok"
}

// Calls returns the columns of [Matrix] in order.
func Calls() []string {
	var names []string
	for _, c := range matrixCalls {
		names = append(names, c.name)
	}
	return names
}

// Matrix returns a cell for each event and each of [Calls], row by row.
func Matrix() []Cell {
	var cells []Cell
	for _, event := range matrixEvents {
		for _, call := range matrixCalls {
			c := Cell{Event: event.name, Call: call.name, Refused: event.refused, Current: event.current, After: event.after}
			switch {
			case c.Refused != nil:
			case call.name == "reap" && event.after.Returned == "reaped":
				// The lease has already ended.
				c.Refused, c.Current = queue.ErrStale, event.after.Attempts
			default:
				c.After = call.after(event.after)
			}
			cells = append(cells, c)
		}
	}
	return cells
}

// leased returns the state of a processing message.
func leased(attempts, uncounted, expiries uint64) MessageState {
	return MessageState{queue.Processing, "", attempts, uncounted, expiries}
}

func returned(reason string, attempts, uncounted, expiries uint64) MessageState {
	return MessageState{queue.Ready, reason, attempts, uncounted, expiries}
}

func (x MessageState) scheduled() MessageState {
	x.State = queue.Scheduled
	return x
}

// matrixCalls lists each call with its effect when the receipt is valid.
var matrixCalls = []struct {
	name  string
	after func(x MessageState) MessageState
}{
	{"ack", func(MessageState) MessageState { return MessageState{} }},
	{"retry", func(x MessageState) MessageState {
		return returned("retried", x.Attempts, x.Uncounted, x.settledExpiries())
	}},
	{"release", func(x MessageState) MessageState {
		return returned("released", x.Attempts, x.Uncounted+1, x.settledExpiries())
	}},
	{"extend", func(x MessageState) MessageState { return leased(x.Attempts, x.Uncounted, x.settledExpiries()) }},
	{"fail", func(x MessageState) MessageState {
		return MessageState{queue.Failed, "", x.Attempts, x.Uncounted, x.Expiries}
	}},
	{"replace payload", func(x MessageState) MessageState { return x }},
	{"reap", func(x MessageState) MessageState { return returned("reaped", x.Attempts, x.Uncounted, x.Expiries+1) }},
}

// settledExpiries returns the expiry count after the worker has used its
// receipt, which cancels the expiry counted by a reap.
func (x MessageState) settledExpiries() uint64 {
	if x.Returned == "reaped" {
		return x.Expiries - 1
	}
	return x.Expiries
}
