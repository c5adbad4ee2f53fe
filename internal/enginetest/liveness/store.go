package liveness

import (
	"context"
	"fmt"
	"runtime"
	"time"

	"example.com/holdfast/queue"
)

// maxCallBytes limits the payloads of one Update, like redis.MaxCallBytes.
const maxCallBytes = 4 << 10

// A workerStore is the store as a worker sees it. It delays calls, cuts off a
// process that is stopped or dead, and tells the ledger what was committed.
type workerStore struct {
	Store
	sim     *sim
	process *process
}

// Methods, for their latencies.
const (
	methodUpdate = iota
	methodReap
	methodFire
	methodWaitDue
	methodWaitCancelled
	methodCollect
	methodWaitGarbage
	methodSave
)

func (w *workerStore) call(method uint64, f func() error) error {
	growStack()
	time.Sleep(w.sim.latency(w.process, method))
	if !w.process.proceed() {
		return queue.ErrClosed
	}
	err := f()
	if !w.process.proceed() {
		return queue.ErrClosed
	}
	return err
}

// growStack saves a fifth of a seed's time. Each store call has a new goroutine,
// whose stack is cheaper to grow once while it is still shallow.
//
//go:noinline
func growStack() {
	var frame [20 << 10]byte
	runtime.KeepAlive(&frame)
}

func (w *workerStore) Update(ctx context.Context, changes ...queue.Change) (applied []queue.Applied, err error) {
	if size := payloadBytes(changes); size > maxCallBytes {
		return nil, fmt.Errorf("%d bytes in one call, the limit is %d; split it: %w", size, maxCallBytes, queue.ErrTooLarge)
	}
	err = w.call(methodUpdate, func() error {
		latest := w.sim.clock.watch()
		applied, err = w.Store.Update(ctx, changes...)
		w.sim.locked(func() {
			switch {
			case err == nil:
				w.sim.committed(w.process, changes, applied, latest())
			case !w.process.alive():
				w.sim.interrupted(changes, latest())
			}
		})
		return err
	})
	return applied, err
}

func (w *workerStore) SaveCheckpoint(ctx context.Context, r queue.Receipt, checkpoint []byte) error {
	return w.call(methodSave, func() error {
		w.sim.locked(func() { w.sim.saves++ })
		return w.Store.SaveCheckpoint(ctx, r, checkpoint)
	})
}

func payloadBytes(changes []queue.Change) (size int) {
	for _, c := range changes {
		if c, ok := c.(queue.EnqueueChange); ok {
			size += len(c.Message.Payload)
		}
	}
	return size
}

func (w *workerStore) Reap(ctx context.Context, o queue.ReapOptions) (returned []queue.Returned, err error) {
	err = w.call(methodReap, func() error {
		returned, err = w.Store.Reap(ctx, o)
		return err
	})
	return returned, err
}

func (w *workerStore) FirePeriodic(ctx context.Context) (next time.Duration, err error) {
	err = w.call(methodFire, func() error {
		next, err = w.Store.FirePeriodic(ctx)
		return err
	})
	return next, err
}

func (w *workerStore) WaitDue(ctx context.Context, queues ...string) error {
	return w.call(methodWaitDue, func() error { return w.Store.WaitDue(ctx, queues...) })
}

func (w *workerStore) WaitCancelled(ctx context.Context, receipts ...queue.Receipt) (changed []queue.Receipt, err error) {
	err = w.call(methodWaitCancelled, func() error {
		changed, err = w.Store.WaitCancelled(ctx, receipts...)
		return err
	})
	return changed, err
}

func (w *workerStore) CollectGarbage(ctx context.Context) (freed int64, err error) {
	err = w.call(methodCollect, func() error {
		freed, err = w.Store.CollectGarbage(ctx)
		return err
	})
	return freed, err
}

func (w *workerStore) WaitGarbage(ctx context.Context) error {
	return w.call(methodWaitGarbage, func() error { return w.Store.WaitGarbage(ctx) })
}
