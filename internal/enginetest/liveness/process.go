package liveness

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"
)

// A process has its own handle on the store, and can be stopped and killed.
type process struct {
	name   string
	number uint64
	handle Handle

	ctx    context.Context // ends when the process dies
	cancel context.CancelFunc

	resumed atomic.Pointer[chan struct{}] // closed by SIGCONT; nil: it was never stopped
	trap    atomic.Pointer[trap]
	steps   atomic.Int64 // writes, syncs and renames so far

	running int  // handlers
	crashed bool // one of them killed the process

	postponed time.Time // when it last released a suspect, to run it alone later
}

// A trap interrupts a commit.
type trap struct {
	step   int64
	spring func()
}

// start opens the store in a new process.
func (s *sim) start(name string) *process {
	number := len(s.processes)
	p := &process{name: fmt.Sprintf("%s.%d", name, number), number: uint64(number)}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	var err error
	p.handle, err = s.backend.Open(p.step)
	s.must(err)
	s.processes = append(s.processes, p)
	return p
}

func (p *process) alive() bool { return p.ctx.Err() == nil }

func (p *process) kill() {
	p.cancel()
	p.handle.Kill()
}

// stop simulates SIGSTOP. Goroutines cannot be frozen, so it holds up everything
// by which they affect others: store calls, their results, and handlers.
func (p *process) stop() (resume func()) {
	resumed := make(chan struct{})
	p.resumed.Store(&resumed)
	return func() { close(resumed) }
}

// proceed blocks while p is stopped, and reports whether it is alive.
func (p *process) proceed() bool {
	if resumed := p.resumed.Load(); resumed != nil {
		select {
		case <-*resumed:
		case <-p.ctx.Done():
		}
	}
	return p.alive()
}

// setTrap calls spring before the nth write, sync or rename from now.
func (p *process) setTrap(n int, spring func()) {
	p.trap.Store(&trap{p.steps.Load() + int64(n), spring})
}

func (p *process) step() {
	n := p.steps.Add(1)
	if t := p.trap.Load(); t != nil && t.step == n {
		t.spring()
	}
}

// latency returns the delay of a store call that starts now. It differs between
// processes and methods, so that simulated time decides the order of calls that
// one event has caused, and the goroutine scheduler does not.
func (s *sim) latency(p *process, method uint64) time.Duration {
	return time.Duration(1 + mix(s.seed, p.number, method, uint64(time.Since(s.began)))%uint64(time.Millisecond))
}
