//go:build unix

package load

import (
	"fmt"
	"sync"
)

// A Ledger records enqueued and delivered messages. It is safe for concurrent
// use.
type Ledger struct {
	mu        sync.Mutex
	sent      []span // Next extends the last span
	delivered map[uint64]bool
	others    bool // accept messages enqueued through other ledgers
}

// A span is the range of message numbers [First, End).
type span struct{ First, End uint64 }

// newLedger returns a ledger that numbers messages from first. If others is
// set, it accepts unknown messages, which the parent checks in merge.
func newLedger(first uint64, others bool) *Ledger {
	return &Ledger{sent: []span{{first, first}}, delivered: map[uint64]bool{}, others: others}
}

// Next records a new message and returns its payload.
func (l *Ledger) Next() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	own := &l.sent[len(l.sent)-1]
	own.End++
	return payload(own.End - 1)
}

// Deliver records a delivery. It fails if the message is altered, unknown or a
// duplicate.
func (l *Ledger) Deliver(p []byte) error {
	n, err := numberOf(p)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.deliver(n)
}

func (l *Ledger) deliver(n uint64) error {
	if !l.others && !l.wasSent(n) {
		return fmt.Errorf("message %d was delivered and never enqueued", n)
	}
	if l.delivered[n] {
		return fmt.Errorf("message %d was delivered twice", n)
	}
	l.delivered[n] = true
	return nil
}

func (l *Ledger) wasSent(n uint64) bool {
	for _, s := range l.sent {
		if s.First <= n && n < s.End {
			return true
		}
	}
	return false
}

func (l *Ledger) deliveredNumbers() []uint64 {
	list := make([]uint64, 0, len(l.delivered))
	for n := range l.delivered {
		list = append(list, n)
	}
	return list
}

// merge adds the children's results. It records all enqueues first, because
// children receive each other's messages.
func (l *Ledger) merge(results []childResult) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range results {
		l.sent = append([]span{a.Sent}, l.sent...)
	}
	for _, a := range results {
		for _, n := range a.Delivered {
			if err := l.deliver(n); err != nil {
				return err
			}
		}
	}
	return nil
}

// Check returns an error unless left, the peer's count of unacked messages,
// equals the number enqueued but not delivered.
func (l *Ledger) Check(left int) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	var sent uint64
	for _, s := range l.sent {
		sent += s.End - s.First
	}
	switch missing := int(sent) - len(l.delivered); {
	case left < missing:
		return fmt.Errorf("%d messages were enqueued, %d delivered, %d are left: %d were lost", sent, len(l.delivered), left, missing-left)
	case left > missing:
		return fmt.Errorf("%d messages were enqueued, %d delivered, %d are left: %d too many", sent, len(l.delivered), left, left-missing)
	}
	return nil
}
