//go:build unix

package faults

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// The kinds of event. An enqueue with an unknown outcome has none.
const (
	enqueued   = "enqueued"
	rejected   = "rejected" // the enqueue failed with an error that promises no change
	claimed    = "claimed"
	handled    = "handled" // by package worker
	acked      = "acked"
	maybeAcked = "maybe-acked"
	stale      = "stale" // a superseded receipt was refused
	full       = "full"
	outage     = "outage"
)

// An event is something that the store told a client.
type event struct {
	Kind, ID   string
	Fence      uint64
	Generation string
	At         time.Time // zero for the test's own calls
	process    int
}

// A ledger collects the events of all processes. Their order does not matter.
type ledger struct {
	mu     sync.Mutex
	events []event
}

func (l *ledger) add(e event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events = append(l.events, e)
}

// count returns the number of events of a kind, from the given processes or all.
func (l *ledger) count(kind string, processes ...int) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.events {
		if e.Kind == kind && (processes == nil || slices.Contains(processes, e.process)) {
			n++
		}
	}
	return n
}

// longestPause returns the longest time between two confirmed enqueues.
func (l *ledger) longestPause() (longest time.Duration) {
	var times []time.Time
	for _, e := range l.events {
		if e.Kind == enqueued {
			times = append(times, e.At)
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	for i := 1; i < len(times); i++ {
		longest = max(longest, times[i].Sub(times[i-1]))
	}
	return longest
}

// violations returns the IDs that break each promise, given a drained store.
func (l *ledger) violations() map[string][]string {
	type key struct{ kind, id string }
	by := map[key][]event{}
	for _, e := range l.events {
		by[key{e.Kind, e.ID}] = append(by[key{e.Kind, e.ID}], e)
	}
	found, fences := map[string][]string{}, map[uint64]bool{}
	for _, e := range l.events {
		flag := func(name string, broken bool) {
			if broken {
				found[name] = append(found[name], e.ID)
			}
		}
		claims, acks := by[key{claimed, e.ID}], by[key{acked, e.ID}]
		switch e.Kind {
		case enqueued:
			flag("lost", acks == nil && by[key{maybeAcked, e.ID}] == nil)
		case rejected:
			flag("delivered although rejected", claims != nil)
		case claimed:
			flag("enqueued twice", e.Generation != claims[0].Generation)
			flag("fence reused", fences[e.Fence])
			fences[e.Fence] = true
		case acked:
			flag("acked twice", len(acks) > 1)
			flag("superseded claim acked", slices.ContainsFunc(claims, func(c event) bool { return c.Fence > e.Fence }))
		}
	}
	return found
}

func TestLedgerCatchesInjectedFaults(t *testing.T) {
	const good = "enqueued a 0 -,claimed a 1 g,claimed a 2 g,acked a 2 -,rejected r 0 -,"
	for fault, want := range map[string]string{
		"enqueued b 0 -,claimed b 3 g,maybe-acked b 3 -": "",
		"enqueued b 0 -,claimed b 3 g":                   "lost",
		"claimed r 3 g":                                  "delivered although rejected",
		"claimed b 3 g,claimed b 4 h":                    "enqueued twice",
		"claimed b 2 g":                                  "fence reused",
		"acked a 2 -":                                    "acked twice",
		"claimed a 3 g":                                  "superseded claim acked",
	} {
		var l ledger
		for line := range strings.SplitSeq(good+fault, ",") {
			var e event
			_, err := fmt.Sscan(line, &e.Kind, &e.ID, &e.Fence, &e.Generation)
			must(t, err)
			l.add(e)
		}
		if got := strings.Join(slices.Collect(maps.Keys(l.violations())), ","); got != want {
			t.Errorf("%s: got %q, want %q", fault, got, want)
		}
	}
}
