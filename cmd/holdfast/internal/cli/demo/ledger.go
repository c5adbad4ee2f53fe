//go:build unix

package demo

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/queue"
)

// A ledger records enqueues, claims and acks independently of the store.
type ledger struct {
	mu      sync.Mutex
	sent    map[string]string // ID: hash of the payload
	acked   map[string]int
	open    map[string]openClaim // claimed, and no ack seen
	altered []string
	output  []string // unrecognized worker output, such as errors
}

type openClaim struct {
	worker  string
	receipt queue.Receipt
}

func newLedger() *ledger {
	return &ledger{sent: map[string]string{}, acked: map[string]int{}, open: map[string]openClaim{}}
}

// record parses one line of output and reports whether the worker has stalled.
func (l *ledger) record(worker, text string) (stalled bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f := strings.Fields(text)
	switch {
	case len(f) == 5 && f[0] == "claimed":
		r, err := queue.ParseReceipt(f[4])
		if err != nil || l.sent[f[1]] != f[3] {
			l.altered = append(l.altered, f[1])
		}
		l.open[f[1]] = openClaim{worker, r}
	case len(f) == 2 && f[0] == "acked":
		l.ack(f[1])
	case len(f) == 2 && f[0] == "stalled":
		return true
	default:
		l.output = append(l.output, worker+": "+text)
	}
	return false
}

func (l *ledger) ack(id string) {
	l.acked[id]++
	delete(l.open, id)
}

// otherOutput returns the lines that record did not recognize.
func (l *ledger) otherOutput() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.output)
}

// ackedCount returns the number of messages known to be acked.
func (l *ledger) ackedCount() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.acked)
}

// openOf returns a worker's claims that have no recorded ack.
func (l *ledger) openOf(worker string) map[string]openClaim {
	l.mu.Lock()
	defer l.mu.Unlock()
	of := map[string]openClaim{}
	for id, c := range l.open {
		if c.worker == worker {
			of[id] = c
		}
	}
	return of
}

// A verdict counts the violations that the ledger found.
type verdict struct {
	Lost           int `json:"lost"`
	Altered        int `json:"altered"`
	CompletedTwice int `json:"completed_twice"`
}

// check verifies the ledger and compares it with the store's ack count.
func (l *ledger) check(completed uint64) (verdict, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	v := verdict{Altered: len(l.altered)}
	total := 0
	for id := range l.sent {
		switch n := l.acked[id]; {
		case n == 0:
			v.Lost++
		case n > 1:
			v.CompletedTwice++
		}
	}
	for _, n := range l.acked {
		total += n
	}
	if v != (verdict{}) {
		return v, fmt.Errorf("%w: %d lost, %d altered, %d completed twice", clierr.ErrDemo, v.Lost, v.Altered, v.CompletedTwice)
	}
	if len(l.acked) != len(l.sent) || uint64(total) != completed {
		return v, fmt.Errorf("%w: the workers logged %d acks for %d messages, but the store counted %d", clierr.ErrDemo, total, len(l.sent), completed)
	}
	return v, nil
}
