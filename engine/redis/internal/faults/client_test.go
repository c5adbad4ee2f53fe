//go:build unix

package faults

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"os"
	"strconv"
	"sync"
	"testing"
	"time"

	"example.com/holdfast/engine/redis"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

func TestMain(m *testing.M) {
	testrun.Main(m, map[string]func([]string) error{"client": runClient})
}

// runClient enqueues and works until its stdin is closed, and prints events.
func runClient(args []string) error {
	url, name := args[0], args[1]
	pause, err := time.ParseDuration(args[2])
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	store, err := redis.Open(ctx, url, nil)
	for errors.Is(err, queue.ErrUnavailable) { // the timeout is short
		store, err = redis.Open(ctx, url, nil)
	}
	if err != nil {
		return err
	}
	defer store.Close()
	r := &recorder{Store: store, emit: func(e event) {
		e.At = time.Now()
		_ = json.NewEncoder(os.Stdout).Encode(e)
	}}
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	for producer := range 3 {
		wg.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				id := fmt.Sprint(name, "-", producer, "-", i)
				// No worker serves "backlog", so its messages must outlast every fault.
				r.try(ctx, enqueue("work", id+"a"), enqueue("work", id+"b"), enqueue("backlog", id+"c"))
				r.ackLate(ctx, id)
				time.Sleep(pause)
			}
		})
	}
	handler := func(context.Context, *worker.Job[string]) error {
		r.emit(event{Kind: handled})
		return nil
	}
	return worker.Run(ctx, queue.New[string](r, "work"), handler,
		worker.Options{Concurrency: 4, Lease: time.Second, ReapEvery: 200 * time.Millisecond, Logger: slog.New(slog.DiscardHandler)})
}

func enqueue(name, id string) queue.Change {
	return queue.EnqueueChange{Queue: name, Message: queue.Message{ID: id, Payload: []byte(strconv.Quote(id))}}
}

// A recorder turns the results of Update and Resolve into events.
type recorder struct {
	*redis.Store
	emit func(event)

	fences    sync.Map // by receipt
	uncertain sync.Map // the changes of each *queue.UncertainError
}

// ackLate claims a message twice and acks with the superseded receipt first.
func (r *recorder) ackLate(ctx context.Context, id string) {
	// A lease with neither deadline nor holder can be taken over at once.
	load := queue.LoadChange{Queue: "late", ID: id, Options: queue.LoadOptions{Lease: queue.NoDeadline, WithoutHolder: true}}
	first := r.try(ctx, enqueue("late", id), load)
	if first == nil {
		return
	}
	for _, o := range append(first[1:], r.try(ctx, load)...) {
		r.try(ctx, queue.AckChange{Receipt: o.Claimed.Deliveries[0].Receipt})
	}
}

// try returns the outcomes of an update, or nil if it was not committed.
func (r *recorder) try(ctx context.Context, changes ...queue.Change) []queue.Applied {
	outcomes, err := r.Update(ctx, changes...)
	for u, _ := errors.AsType[*queue.UncertainError](err); u != nil && err != nil && ctx.Err() == nil; {
		var committed bool
		if committed, err = r.Resolve(ctx, u); committed && u.Refused == nil {
			return u.Result.([]queue.Applied)
		}
	}
	return outcomes
}

func (r *recorder) Update(ctx context.Context, changes ...queue.Change) ([]queue.Applied, error) {
	outcomes, err := r.Store.Update(ctx, changes...)
	r.record(changes, outcomes, err)
	return outcomes, err
}

func (r *recorder) Resolve(ctx context.Context, u *queue.UncertainError) (bool, error) {
	committed, err := r.Store.Resolve(ctx, u)
	if changes, ok := r.uncertain.Load(u); ok && committed {
		applied, _ := u.Result.([]queue.Applied)
		r.record(changes.([]queue.Change), applied, u.Refused)
	} else if ok && err == nil {
		r.record(changes.([]queue.Change), nil, queue.ErrUnavailable)
	} else if err != nil {
		r.emit(event{Kind: outage})
	}
	return committed, err
}

func (r *recorder) record(changes []queue.Change, outcomes []queue.Applied, err error) {
	enqueueKind, ackKind := rejected, ""
	switch u, _ := errors.AsType[*queue.UncertainError](err); {
	case err == nil:
		enqueueKind, ackKind = enqueued, acked
	case u != nil:
		enqueueKind, ackKind = "", maybeAcked
		r.uncertain.Store(u, changes)
		r.emit(event{Kind: outage})
	case errors.Is(err, queue.ErrUnavailable), errors.Is(err, queue.ErrReplaced):
		r.emit(event{Kind: outage})
	case errors.Is(err, queue.ErrStale):
		r.emit(event{Kind: stale})
	case errors.Is(err, queue.ErrFull):
		r.emit(event{Kind: full})
	case !errors.Is(err, queue.ErrGone) && !errors.Is(err, queue.ErrNotFound) && !errors.Is(err, context.Canceled):
		log.Panicf("unexpected error: %v", err)
	}
	for _, change := range changes {
		switch c := change.(type) {
		case queue.EnqueueChange:
			r.emit(event{Kind: enqueueKind, ID: c.Message.ID})
		case queue.AckChange:
			fence, _ := r.fences.Load(c.Receipt)
			r.emit(event{Kind: ackKind, ID: c.Receipt.ID, Fence: fence.(uint64)})
		}
	}
	for _, o := range outcomes {
		for _, d := range o.Claimed.Deliveries {
			if string(d.Payload) != strconv.Quote(d.Receipt.ID) {
				log.Panicf("%s has the payload %q", d.Receipt.ID, d.Payload)
			}
			r.fences.Store(d.Receipt, d.Fence)
			r.emit(event{Kind: claimed, ID: d.Receipt.ID, Fence: d.Fence, Generation: d.Receipt.Generation})
		}
	}
}
