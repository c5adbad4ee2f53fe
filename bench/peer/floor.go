//go:build unix

package peer

import (
	"context"
	"sync"
)

// A floor does one durable write per call and keeps its queue in memory. It is
// a lower bound on the cost of any queue that commits the same way.
type floor struct {
	durable func(p []byte, enqueue bool) error // writes and syncs a call's payloads
	close   func() error

	mu      sync.Mutex
	pending [][]byte
	claimed int
}

func (f *floor) write(payloads [][]byte, enqueue bool) error {
	var all []byte
	for _, p := range payloads {
		all = append(all, p...)
	}
	return f.durable(all, enqueue)
}

func (f *floor) Enqueue(_ context.Context, payloads ...[]byte) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.pending = append(f.pending, payloads...)
	return f.write(payloads, true)
}

func (f *floor) Claim(ctx context.Context, n int) ([]Claim, error) {
	return f.AckAndClaim(ctx, nil, n)
}

func (f *floor) Ack(ctx context.Context, claims []Claim) error {
	_, err := f.AckAndClaim(ctx, claims, 0)
	return err
}

// AckAndClaim does both operations in one write.
func (f *floor) AckAndClaim(_ context.Context, claims []Claim, n int) ([]Claim, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	n = min(n, len(f.pending))
	taken := f.pending[:n]
	f.pending = f.pending[n:]
	f.claimed += n - len(claims)
	got := make([]Claim, n)
	for i, p := range taken {
		got[i].Payload = p
	}
	return got, f.write(append(payloadsOf(claims), taken...), false)
}

func payloadsOf(claims []Claim) (payloads [][]byte) {
	for _, c := range claims {
		payloads = append(payloads, c.Payload)
	}
	return payloads
}

func (f *floor) Unacked(context.Context) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.pending) + f.claimed, nil
}

func (f *floor) Close() error { return f.close() }
