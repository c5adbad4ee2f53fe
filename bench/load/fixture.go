//go:build unix

package load

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"example.com/holdfast/bench/measure"
	"example.com/holdfast/bench/peer"
)

// A Fixture is a peer set up for one workload. All trials share it, so the
// backlog is built only once.
type Fixture struct {
	w        Workload
	p        peer.Peer
	npm      string // npm package directory, passed to children
	dir      string
	q        peer.Queue
	ledger   *Ledger
	children uint64 // child processes started so far
	worked   int    // messages sent end to end so far

	sleep func(time.Duration) // paces arrivals; tests replace it
}

// childNumbers is the size of each process's range of message numbers.
const childNumbers = 1 << 32

// verifyDepth is the largest backlog for which Check runs Verify.
const verifyDepth = 10_000

// NewFixture opens and fills a peer in a new directory under base, which the
// caller removes.
func NewFixture(ctx context.Context, w Workload, p peer.Peer, npm, base string) (*Fixture, error) {
	dir, err := os.MkdirTemp(base, p.Key+"-")
	if err != nil {
		return nil, err
	}
	if p.Key == peer.Single {
		w.Processes = 1
	}
	f := &Fixture{w: w, p: p, npm: npm, dir: dir, ledger: newLedger(0, false), sleep: sleepPrecisely}
	if p.Preload != nil && w.Depth > 0 {
		if err := p.Preload(dir, f.newPayloads(w.Depth)); err != nil {
			return nil, err
		}
	}
	f.q, err = p.Open(ctx, dir)
	if err != nil {
		return nil, err
	}
	if err := f.fill(ctx); err != nil {
		return nil, errors.Join(err, f.q.Close())
	}
	if w.Reopen {
		err := f.q.Close()
		f.q = nil
		return f, err
	}
	return f, nil
}

func (f *Fixture) newPayloads(n int) [][]byte {
	payloads := make([][]byte, n)
	for i := range payloads {
		payloads[i] = f.ledger.Next()
	}
	return payloads
}

func (f *Fixture) fill(ctx context.Context) error {
	const chunk = 1000
	for left := f.w.Claimed; left > 0; left -= chunk {
		n := min(left, chunk)
		if err := f.q.Enqueue(ctx, f.newPayloads(n)...); err != nil {
			return err
		}
		claims, err := f.q.(peer.Claimer).Claim(ctx, n)
		if err == nil && len(claims) != n {
			err = fmt.Errorf("a claim found %d messages of %d", len(claims), n)
		}
		if err != nil {
			return err
		}
	}
	if f.p.Preload != nil {
		return nil // NewFixture already wrote the backlog
	}
	step := max(chunk, f.w.Depth/100) // about 100 calls at most: each may cost O(depth)
	for left := f.w.Depth; left > 0; left -= step {
		if err := f.q.Enqueue(ctx, f.newPayloads(min(left, step))...); err != nil {
			return err
		}
	}
	return nil
}

// Trial runs the workload once.
func (f *Fixture) Trial(ctx context.Context, size Size, device *measure.Device, idle measure.Traffic) (measure.Sample, error) {
	size.Messages = f.w.count(size.Messages)
	size.Limit *= time.Duration(max(f.w.Stretch, 1))
	if f.w.Reopen {
		return f.reopen(ctx)
	}
	m := measure.Meter{Device: device, Idle: idle}
	if parent, ok := f.q.(peer.Parent); ok {
		m.Pids = parent.Processes()
	}
	if r, ok := f.q.(peer.Remote); ok {
		m.ServerCPU = func() (time.Duration, error) { return r.ServerCPU(ctx) }
	}
	if f.w.Processes > 0 {
		return f.processes(m, size)
	}
	if f.w.Rate > 0 {
		return f.latency(ctx, m, size)
	}
	if f.w.EndToEnd {
		return f.endToEnd(ctx, m, size.Messages)
	}
	if err := m.Start(); err != nil {
		return measure.Sample{}, err
	}
	n, err := run(ctx, f.w, f.p, f.q.(peer.Claimer), f.ledger, size)
	if err != nil {
		return measure.Sample{}, err
	}
	return m.Stop(n)
}

// deliveryTimeout ends a trial whose worker waits for a lost message.
const deliveryTimeout = 2 * time.Minute

// endToEnd sends n messages through the peer's worker.
func (f *Fixture) endToEnd(ctx context.Context, m measure.Meter, n int) (sample measure.Sample, err error) {
	ctx, cancel := context.WithTimeout(ctx, deliveryTimeout)
	defer cancel()
	messages := make([]peer.Message, n)
	for i := range messages {
		messages[i] = f.w.Features.message(f.worked, f.ledger.Next())
		f.worked++
	}
	delivered, err := f.q.(peer.Worker).Work(ctx, peer.Trial{
		Messages: messages, Concurrency: f.w.workers(),
		Measure: func(run func() error) (err error) {
			if err := m.Start(); err != nil {
				return err
			}
			if err := run(); err != nil {
				return err
			}
			sample, err = m.Stop(n)
			return err
		},
	})
	if err != nil {
		return sample, err
	}
	for _, p := range delivered {
		if err := f.ledger.Deliver(p); err != nil {
			return sample, err
		}
	}
	return sample, f.ledger.Check(0)
}

// reopen times Open and the first claim, then acks the message.
func (f *Fixture) reopen(ctx context.Context) (sample measure.Sample, err error) {
	if f.p.Warm != nil {
		if err := f.p.Warm(ctx); err != nil {
			return sample, err
		}
	}
	var m measure.Meter
	if err := m.Start(); err != nil {
		return sample, err
	}
	q, err := f.p.Open(ctx, f.dir)
	if err != nil {
		return sample, err
	}
	defer func() { err = errors.Join(err, q.Close()) }()
	claims, err := q.(peer.Claimer).Claim(ctx, 1)
	if err != nil {
		return sample, err
	}
	sample, err = m.Stop(1)
	if err != nil {
		return sample, err
	}
	if err := recordClaims(f.ledger, claims, 1); err != nil {
		return sample, err
	}
	return sample, q.(peer.Claimer).Ack(ctx, claims)
}

// StateSize returns the size of the peer's state file, or zero if it has none.
func (f *Fixture) StateSize() (int, error) {
	store, ok := f.q.(peer.FileStore)
	if !ok {
		return 0, nil
	}
	text, err := os.ReadFile(store.StateFile())
	return len(text), err
}

// ServerMemory adds n pending messages and returns the bytes of server memory
// that each occupies. It returns zero if the peer has no server.
func (f *Fixture) ServerMemory(ctx context.Context, n int) (float64, error) {
	r, ok := f.q.(peer.Remote)
	if !ok {
		return 0, nil
	}
	before, err := r.ServerMemory(ctx)
	if err != nil {
		return 0, err
	}
	for batch := range slices.Chunk(f.newPayloads(n), 100) {
		if err := f.q.Enqueue(ctx, batch...); err != nil {
			return 0, err
		}
	}
	after, err := r.ServerMemory(ctx)
	return float64(after-before) / float64(n), err
}

// Check returns an error if the peer has lost or duplicated a message, or if
// the workload's features did not take effect.
func (f *Fixture) Check(ctx context.Context) (err error) {
	if f.q == nil {
		f.q, err = f.p.Open(ctx, f.dir)
		if err != nil {
			return err
		}
	}
	left, err := f.q.Unacked(ctx)
	if err == nil {
		err = f.ledger.Check(left)
	}
	if w, ok := f.q.(peer.Worker); ok && err == nil {
		err = f.w.Features.Check(ctx, f.p, w, f.worked)
	}
	if v, ok := f.q.(peer.Verifier); ok && err == nil && f.w.Depth <= verifyDepth {
		err = v.Verify(ctx)
	}
	return err
}

// Close closes the peer. Close fixtures in reverse order of creation, because
// they may share a server.
func (f *Fixture) Close() error {
	if f.q == nil {
		return nil
	}
	return f.q.Close()
}
