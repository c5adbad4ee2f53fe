//go:build unix

package load

import (
	"fmt"
	"sync"
)

// A Ledger records enqueued and delivered messages. It is safe for concurrent
// use.
type Ledger struct {
	mu     sync.Mutex
	sent   []span // Next extends the last span
	seen   map[uint64]bool
	others bool // accept messages enqueued through other ledgers
}

// A span is the range of message numbers [First, End).
type span struct{ First, End uint64 }

// newLedger returns a ledger that numbers messages from first. If others is
// set, it accepts unknown messages, which the parent checks in merge.
func newLedger(first uint64, others bool) *Ledger {
	return &Ledger{sent: []span{{first, first}}, seen: map[uint64]bool{}, others: others}
}

// Next records a new message and returns its payload.
func (l *Ledger) Next() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	own := &l.sent[len(l.sent)-1]
	own.End++
	return payload(own.End - 1)
}

// See records a delivery. It fails if the message is altered, unknown or a
// duplicate.
func (l *Ledger) See(p []byte) error {
	n, err := numberOf(p)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.see(n)
}

func (l *Ledger) see(n uint64) error {
	if !l.others && !l.wasSent(n) {
		return fmt.Errorf("message %d was delivered and never enqueued", n)
	}
	if l.seen[n] {
		return fmt.Errorf("message %d was delivered twice", n)
	}
	l.seen[n] = true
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

func (l *Ledger) seenNumbers() []uint64 {
	list := make([]uint64, 0, len(l.seen))
	for n := range l.seen {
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
		for _, n := range a.Seen {
			if err := l.see(n); err != nil {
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
	switch missing := int(sent) - len(l.seen); {
	case left < missing:
		return fmt.Errorf("%d messages were enqueued, %d delivered, %d are left: %d were lost", sent, len(l.seen), left, missing-left)
	case left > missing:
		return fmt.Errorf("%d messages were enqueued, %d delivered, %d are left: %d too many", sent, len(l.seen), left, left-missing)
	}
	return nil
}
