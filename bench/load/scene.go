//go:build unix

package load

import (
	"context"
	"errors"
	"fmt"
	"os"

	"example.com/holdfast/bench/measure"
	"example.com/holdfast/bench/peer"
)

// A Scene is a peer set up for one workload. All trials share it, so the
// backlog is built only once.
type Scene struct {
	w        Workload
	p        peer.Peer
	npm      string // npm package directory, passed to children
	dir      string
	q        peer.Queue
	ledger   *Ledger
	children uint64 // child processes started so far
}

// childNumbers is the size of each process's range of message numbers.
const childNumbers = 1 << 32

// verifyDepth is the largest backlog for which Finish runs Verify.
const verifyDepth = 10_000

// NewScene opens and fills a peer in a new directory under base.
func NewScene(ctx context.Context, w Workload, p peer.Peer, npm, base string) (*Scene, error) {
	dir, err := os.MkdirTemp(base, p.Key+"-")
	if err != nil {
		return nil, err
	}
	s := &Scene{w: w, p: p, npm: npm, dir: dir, ledger: newLedger(0, false)}
	if p.Plant != nil && w.Depth > 0 {
		if err := p.Plant(dir, s.newPayloads(w.Depth)); err != nil {
			return nil, err
		}
	}
	if s.q, err = p.Open(ctx, dir); err != nil {
		return nil, err
	}
	if err := s.fill(ctx); err != nil {
		return nil, errors.Join(err, s.q.Close())
	}
	if w.Reopen {
		err := s.q.Close()
		s.q = nil
		return s, err
	}
	return s, nil
}

func (s *Scene) newPayloads(n int) [][]byte {
	payloads := make([][]byte, n)
	for i := range payloads {
		payloads[i] = s.ledger.Next()
	}
	return payloads
}

func (s *Scene) fill(ctx context.Context) error {
	const chunk = 1000
	for left := s.w.Claimed; left > 0; left -= chunk {
		n := min(left, chunk)
		if err := s.q.Enqueue(ctx, s.newPayloads(n)...); err != nil {
			return err
		}
		claims, err := s.q.Claim(ctx, n)
		if err == nil && len(claims) != n {
			err = fmt.Errorf("a claim found %d messages of %d", len(claims), n)
		}
		if err != nil {
			return err
		}
	}
	if s.p.Plant != nil {
		return nil // NewScene already wrote the backlog
	}
	step := max(chunk, s.w.Depth/100) // about 100 calls at most: each may cost O(depth)
	for left := s.w.Depth; left > 0; left -= step {
		if err := s.q.Enqueue(ctx, s.newPayloads(min(left, step))...); err != nil {
			return err
		}
	}
	return nil
}

// Trial runs the workload once.
func (s *Scene) Trial(ctx context.Context, size Size, device *measure.Device, idle measure.Traffic) (measure.Sample, error) {
	size.Messages = s.w.count(size.Messages)
	if s.w.Reopen {
		return s.reopen(ctx)
	}
	if s.w.Processes > 1 {
		return s.processes(ctx, size)
	}
	m := measure.Meter{Device: device, Idle: idle}
	if server, ok := s.q.(peer.Server); ok {
		m.Pids = server.Processes()
	}
	if err := m.Start(); err != nil {
		return measure.Sample{}, err
	}
	n, err := run(ctx, s.w, s.p, s.q, s.ledger, size)
	if err != nil {
		return measure.Sample{}, err
	}
	return m.Stop(n)
}

// reopen times Open and the first claim, then acks the message.
func (s *Scene) reopen(ctx context.Context) (sample measure.Sample, err error) {
	if s.p.Warm != nil {
		if err := s.p.Warm(ctx); err != nil {
			return sample, err
		}
	}
	var m measure.Meter
	if err := m.Start(); err != nil {
		return sample, err
	}
	q, err := s.p.Open(ctx, s.dir)
	if err != nil {
		return sample, err
	}
	defer func() { err = errors.Join(err, q.Close()) }()
	claims, err := q.Claim(ctx, 1)
	if err != nil {
		return sample, err
	}
	if sample, err = m.Stop(1); err != nil {
		return sample, err
	}
	if err := recordClaims(s.ledger, claims, 1); err != nil {
		return sample, err
	}
	return sample, q.Ack(ctx, claims)
}

// State describes a peer's state file. Size is negative if there is none.
type State struct {
	Size int64
}

// State returns the size of the peer's state file.
func (s *Scene) State() (State, error) {
	stater, ok := s.q.(peer.Stater)
	if !ok {
		return State{Size: -1}, nil
	}
	text, err := os.ReadFile(stater.StateFile())
	return State{Size: int64(len(text))}, err
}

// Finish checks for lost or duplicated messages, closes the peer and removes
// its directory.
func (s *Scene) Finish(ctx context.Context) error {
	if s.q == nil {
		var err error
		if s.q, err = s.p.Open(ctx, s.dir); err != nil {
			return err
		}
	}
	err := s.check(ctx)
	return errors.Join(err, s.q.Close(), os.RemoveAll(s.dir))
}

func (s *Scene) check(ctx context.Context) error {
	left, err := s.q.Left(ctx)
	if err == nil {
		err = s.ledger.Check(left)
	}
	if v, ok := s.q.(peer.Verifier); ok && err == nil && s.w.Depth <= verifyDepth {
		err = v.Verify(ctx)
	}
	return err
}

// Abandon closes the peer after a failed run.
func (s *Scene) Abandon() {
	if s.q != nil {
		s.q.Close() // the caller reports the original error
	}
}
