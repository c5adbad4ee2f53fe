//go:build unix

package load

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"example.com/holdfast/bench/peer"
)

// A Size bounds a trial. No message starts once either limit is reached.
type Size struct {
	Messages int
	Limit    time.Duration
}

// A source distributes a trial's messages among its goroutines.
type source struct {
	ledger *Ledger
	end    time.Time

	mu     sync.Mutex
	left   int
	issued int
}

func newSource(l *Ledger, s Size) *source {
	return &source{ledger: l, end: time.Now().Add(s.Limit), left: s.Messages}
}

// take returns up to n payloads, or none once the trial is over. The first call
// ignores the deadline so that no trial is empty.
func (s *source) take(n int) [][]byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.issued > 0 && !time.Now().Before(s.end) {
		return nil
	}
	n = min(n, s.left)
	s.left -= n
	s.issued += n
	payloads := make([][]byte, n)
	for i := range payloads {
		payloads[i] = s.ledger.Next()
	}
	return payloads
}

// run runs one trial and returns the number of messages processed.
func run(ctx context.Context, w Workload, p peer.Peer, q peer.Claimer, l *Ledger, size Size) (int, error) {
	s := newSource(l, size)
	workers := w.workers()
	batch := w.batch()
	if p.Floor {
		// Model perfect batching: all workers share one write.
		workers, batch = 1, workers*batch
	}
	loop := separate
	if w.Combined {
		loop = combined
	}
	errs := make([]error, workers)
	var wg sync.WaitGroup
	for i := range workers {
		wg.Go(func() { errs[i] = loop(ctx, q, s, batch) })
	}
	wg.Wait()
	return s.issued, errors.Join(errs...)
}

// separate enqueues, claims and acks in separate calls.
func separate(ctx context.Context, q peer.Claimer, s *source, batch int) error {
	for payloads := s.take(batch); len(payloads) > 0; payloads = s.take(batch) {
		if err := q.Enqueue(ctx, payloads...); err != nil {
			return err
		}
		claims, err := q.Claim(ctx, len(payloads))
		if err == nil {
			err = recordClaims(s.ledger, claims, len(payloads))
		}
		if err == nil {
			err = q.Ack(ctx, claims)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// combined combines each ack with the next claim.
func combined(ctx context.Context, q peer.Claimer, s *source, batch int) error {
	var held []peer.Claim
	for payloads := s.take(batch); len(payloads) > 0; payloads = s.take(batch) {
		if err := q.Enqueue(ctx, payloads...); err != nil {
			return err
		}
		claims, err := q.AckAndClaim(ctx, held, len(payloads))
		if err == nil {
			err = recordClaims(s.ledger, claims, len(payloads))
		}
		if err != nil {
			return err
		}
		held = claims
	}
	if len(held) == 0 {
		return nil
	}
	return q.Ack(ctx, held)
}

// recordClaims records deliveries in l. A short claim is an error, because at
// least want messages were pending.
func recordClaims(l *Ledger, claims []peer.Claim, want int) error {
	for _, c := range claims {
		if err := l.Deliver(c.Payload); err != nil {
			return err
		}
	}
	if len(claims) != want {
		return fmt.Errorf("a claim found %d messages where at least %d were pending", len(claims), want)
	}
	return nil
}
