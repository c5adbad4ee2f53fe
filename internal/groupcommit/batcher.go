// Package groupcommit merges concurrent calls into batches, so that they share
// one transaction and its fsyncs. It knows nothing about what the calls do.
//
// While a batch is being served, new calls queue up and form the next one. At
// most one goroutine per Batcher uses the [Engine] at a time. A lone caller
// serves its own call, without a goroutine switch.
package groupcommit

import (
	"cmp"
	"context"
	"fmt"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"example.com/holdfast/queue"
)

// Engine serves batches of calls of type C. Its methods never run concurrently.
type Engine[C any] interface {
	// Lock takes the store's lock. Unless wait is set, it returns false
	// instead of waiting.
	Lock(exclusive, wait bool) (bool, error)

	// Serve applies the batch, which may be empty, commits it and unlocks. It
	// stores each result in its call.
	Serve(batch []C)

	// Release frees the engine's resources. It may be called more than once.
	Release()
}

// Cost describes what a call adds to a batch.
type Cost struct {
	Exclusive bool // it needs the exclusive lock
	Bytes     int64
	Files     int
}

// Limits of one batch. A call that exceeds them is served alone.
const (
	MaxCalls = 4096
	MaxBytes = 16 << 20
	MaxFiles = 64
)

// Batcher queues calls for an Engine. It is safe for concurrent use.
type Batcher[C any] struct {
	engine Engine[C]
	delay  delay // owned by the goroutine that serves

	mu      sync.Mutex
	changed sync.Cond // running or locking changed
	waiting []*request[C]
	running bool // a goroutine is serving
	locking bool // it is taking the lock
	closed  bool
}

type request[C any] struct {
	Cost
	call C
	err  error
	done chan struct{}
}

// New returns a Batcher. idle is how long the batching delay waits for the next
// caller. Zero means 100 µs, and a negative value disables the delay.
func New[C any](engine Engine[C], idle time.Duration) *Batcher[C] {
	b := &Batcher[C]{engine: engine, delay: delay{idle: cmp.Or(idle, defaultIdle)}}
	b.changed.L = &b.mu
	return b
}

// Submit returns nil when the call has been served. Otherwise it was not
// served, and the error is the context's, the lock's or queue.ErrClosed.
// Cancelling ctx has no effect once the call is in a batch.
func (b *Batcher[C]) Submit(ctx context.Context, call C, cost Cost) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	r := &request[C]{Cost: cost, call: call, done: make(chan struct{})}
	b.mu.Lock()
	if b.closed {
		b.mu.Unlock()
		return queue.ErrClosed
	}
	b.waiting = append(b.waiting, r)
	first := !b.running
	b.running = true
	b.mu.Unlock()

	// Waiting for the lock cannot be cancelled, so a caller never does it itself.
	if first && (b.delay.expected > 0 || b.serve(false)) {
		go b.run()
	}
	select {
	case <-r.done:
	case <-ctx.Done():
		if b.withdraw(r) {
			return ctx.Err()
		}
		<-r.done
	}
	return r.err
}

// withdraw removes r from the queue and reports whether it was still there.
func (b *Batcher[C]) withdraw(r *request[C]) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.Index(b.waiting, r)
	if i >= 0 {
		b.waiting = slices.Delete(b.waiting, i, i+1)
	}
	return i >= 0
}

func (b *Batcher[C]) run() {
	for more := true; more; more = b.serve(true) {
		b.delay.wait(b.State)
	}
}

// serve serves one batch and reports whether calls are still waiting. If none
// are, the next Submit starts serving again.
func (b *Batcher[C]) serve(wait bool) (more bool) {
	defer crashOnPanic()
	b.mu.Lock()
	if len(b.waiting) == 0 { // all were cancelled, or failed by Close
		defer b.mu.Unlock()
		return b.endTurn()
	}
	exclusive := slices.ContainsFunc(b.waiting, func(r *request[C]) bool { return r.Exclusive })
	b.locking = true
	b.changed.Broadcast()
	b.mu.Unlock()

	locked, err := b.engine.Lock(exclusive, wait)
	if !locked && err == nil {
		return true
	}
	batch, calls := b.take(exclusive)
	if err == nil {
		b.engine.Serve(calls)
	}
	waiting := b.State().Waiting
	for _, r := range batch {
		r.err = err
		close(r.done)
	}
	b.delay.record(len(batch), waiting)

	b.mu.Lock()
	defer b.mu.Unlock()
	return b.endTurn()
}

// endTurn reports whether calls are waiting, and releases the engine after
// Close. The caller holds b.mu.
func (b *Batcher[C]) endTurn() (more bool) {
	b.locking = false
	b.running = len(b.waiting) > 0
	if b.closed {
		b.engine.Release()
	}
	b.changed.Broadcast()
	return b.running
}

// crashOnPanic makes a panic in the engine fatal on whichever goroutine serves.
// If a caller recovered it, as workers and net/http do, the store would stay
// locked for all processes, and Close would hang.
func crashOnPanic() {
	if value := recover(); value != nil {
		go panic(fmt.Sprintf("%v\n\n%s", value, debug.Stack()))
		select {}
	}
}

// take removes the next batch from the queue. Under a shared lock it leaves the
// calls that need the exclusive one.
func (b *Batcher[C]) take(exclusive bool) (batch []*request[C], calls []C) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.locking = false
	batch = make([]*request[C], 0, min(len(b.waiting), MaxCalls))
	calls = make([]C, 0, cap(batch))
	var total Cost
	b.waiting = slices.DeleteFunc(b.waiting, func(r *request[C]) bool {
		if r.Exclusive && !exclusive {
			return false
		}
		// The totals keep growing, so no later call overtakes one that is left.
		total.Bytes += r.Bytes
		total.Files += r.Files
		if len(batch) == MaxCalls || len(batch) > 0 && (total.Bytes > MaxBytes || total.Files > MaxFiles) {
			return false
		}
		batch = append(batch, r)
		calls = append(calls, r.call)
		return true
	})
	return batch, calls
}

// Close fails the waiting calls and waits for the batch being served. It does
// not wait for the lock: a goroutine that is taking it releases the engine later.
func (b *Batcher[C]) Close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
	for _, r := range b.waiting {
		r.err = queue.ErrClosed
		close(r.done)
	}
	b.waiting = nil
	for b.running && !b.locking {
		b.changed.Wait()
	}
	if !b.running {
		b.engine.Release()
	}
}

// State is a snapshot of a Batcher.
type State struct {
	Waiting                  int // calls that are not in a batch yet
	Running, Locking, Closed bool
}

// State returns what the Batcher is doing.
func (b *Batcher[C]) State() State {
	b.mu.Lock()
	defer b.mu.Unlock()
	return State{len(b.waiting), b.running, b.locking, b.closed}
}
