package conformance

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

// workerQueue is a queue whose waiters every engine's Advance wakes.
const workerQueue = "mail"

type received = worker.Job[json.RawMessage]

// RunWorker runs the suite. open returns an empty store, as for Run.
func RunWorker(t *testing.T, open func(*testing.T) Engine) {
	for name, test := range map[string]func(*testing.T, Engine){
		"CrashingMessage": crashingMessage,
		"LargeFollowUps":  largeFollowUps,
		"SleepingTicks":   sleepingTicks,
		"Steps":           stepsResume,
		"UnknownKind":     unknownKind,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, open(t))
		})
	}
}

func crashingMessage(t *testing.T, e Engine) {
	CheckWorkerCrashes(t, e.Store, func() {
		store := &mortalStore{Store: e.Store}
		err := RunCrashingWorker(t.Context(), store, func() { store.dead.Store(true) })
		if err != nil && !errors.Is(err, queue.ErrClosed) {
			t.Fatal(err)
		}
		e.Advance(2 * queue.DefaultLease)
	})
}

// A mortalStore refuses updates once its worker has died.
type mortalStore struct {
	queue.Store
	dead atomic.Bool
}

func (s *mortalStore) Update(ctx context.Context, changes ...queue.Change) ([]queue.Applied, error) {
	if s.dead.Load() {
		return nil, queue.ErrClosed
	}
	return s.Store.Update(ctx, changes...)
}

// CheckWorkerCrashes enqueues 20 messages, and calls run eleven times. Each
// call must end in [RunCrashingWorker] and leave the leases of a crash ready to
// be reaped.
func CheckWorkerCrashes(t *testing.T, store queue.Store, run func()) {
	enqueueKind(t, store, 20, "")
	for range rules.DefaultMaxExpiries + 1 {
		run()
	}
	wantCounts(t, store, 19, 1)
	if p, err := store.List(t.Context(), "", queue.ListOptions{FailedName: crashing}); len(p.Entries) != 1 {
		t.Errorf("the crashing message has not failed: %v", err)
	}
}

// crashing is the ID of the message that kills its worker.
const crashing = "m3"

// RunCrashingWorker runs eight handlers until the queue is complete. One message
// calls crash, and no message that was started beside it finishes before that.
func RunCrashingWorker(ctx context.Context, store queue.Store, crash func()) error {
	// The worker's own first reap may come after its first claim.
	if _, err := store.Reap(ctx, queue.ReapOptions{}); err != nil {
		return err
	}
	var claimed atomic.Bool
	crashed := make(chan struct{})
	o := worker.Options{Concurrency: 8, Observe: func(e worker.Event) {
		if e.ID == crashing && (e.Kind == worker.EventClaimed || e.Kind == worker.EventReleased) {
			claimed.Store(e.Kind == worker.EventClaimed)
		}
	}}
	return untilComplete(ctx, store, o, func(_ context.Context, m *received) error {
		if m.ID == crashing {
			crash()
			close(crashed)
		}
		if claimed.Load() {
			<-crashed
		}
		return nil
	})
}

// The follow-ups of all handlers together exceed what Redis accepts in one call.
func largeFollowUps(t *testing.T, e Engine) {
	const messages = 100
	enqueueKind(t, e.Store, messages, "")
	size := 1 << 20
	if testrun.RaceDetector() { // 100 MiB is too slow there, and CI also runs without it
		size = 1 << 10
	}
	payload := []byte(`"` + strings.Repeat("x", size) + `"`)
	var started atomic.Int64
	all := make(chan struct{})
	err := untilComplete(t.Context(), e.Store, worker.Options{Concurrency: messages}, func(_ context.Context, m *received) error {
		m.OnAck(queue.EnqueueChange{Queue: "next", Message: queue.Message{Payload: payload}})
		if started.Add(1) == messages {
			close(all)
		}
		<-all
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	wantCounts(t, e.Store, messages, 0)
	if got := workerStatus(t, e.Store, "next").Pending; got != messages {
		t.Errorf("got %d follow-ups, want %d", got, messages)
	}
}

// An old worker meets each message more often than MaxFailures, and then a new
// worker starts beside it.
func unknownKind(t *testing.T, e Engine) {
	const messages = 100
	enqueueKind(t, e.Store, messages, "new")
	var old, current worker.Router
	if err := worker.Handle(&current, "new", func(context.Context, *received) error { return nil }); err != nil {
		t.Fatal(err)
	}
	// The lease outlasts all steps of the clock.
	o := worker.Options{Concurrency: 50, Lease: rules.MaxLease, Retry: worker.RetryPolicy{MaxFailures: 5}}
	runOld := func(ctx context.Context, returned func()) {
		o := o
		o.Observe = func(e worker.Event) {
			if e.Action != "" {
				returned()
			}
		}
		if err := untilComplete(ctx, e.Store, o, old.Dispatch); err != nil {
			t.Error(err)
		}
	}
	for range o.Retry.MaxFailures + 1 {
		ctx, stop := context.WithCancel(t.Context())
		returned := 0
		runOld(ctx, func() {
			returned++
			if returned == messages {
				stop()
			}
		})
		stop()
		e.Advance(time.Hour)
	}
	if !reportsUnhandled(t, e.Store) {
		t.Error("the health report does not name the kind that nobody handles")
	}
	var both sync.WaitGroup
	both.Go(func() { runOld(t.Context(), func() { e.Advance(time.Hour) }) })
	if err := untilComplete(t.Context(), e.Store, o, current.Dispatch); err != nil {
		t.Error(err)
	}
	both.Wait()
	wantCounts(t, e.Store, messages, 0)
	if reportsUnhandled(t, e.Store) {
		t.Error("the health report names a kind that has been handled")
	}
}

func reportsUnhandled(t *testing.T, store queue.Store) bool {
	t.Helper()
	health, err := store.Health(t.Context(), queue.HealthOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc(health.Findings, func(f queue.Finding) bool { return f.Code == queue.FindingUnhandledKind })
}

// untilComplete runs a worker until the queue is complete or ctx ends.
func untilComplete(ctx context.Context, store queue.Store, o worker.Options, h worker.Handler[json.RawMessage]) error {
	ctx, stop := context.WithCancel(ctx)
	var waiting sync.WaitGroup
	defer waiting.Wait()
	defer stop()
	waiting.Go(func() {
		defer stop()
		_, _ = store.Wait(ctx, queue.WaitOptions{Queues: []string{workerQueue}}) // the caller checks the counts
	})
	o.Logger = slog.New(slog.DiscardHandler)
	return worker.Run(ctx, queue.New[json.RawMessage](store, workerQueue), h, o)
}

func enqueueKind(t *testing.T, store queue.Store, n int, kind string) {
	t.Helper()
	var batch []queue.Message
	for i := range n {
		batch = append(batch, queue.Message{ID: fmt.Sprint("m", i), Kind: kind, Payload: []byte("1")})
	}
	if _, err := store.EnqueueBatch(t.Context(), workerQueue, batch); err != nil {
		t.Fatal(err)
	}
}

func workerStatus(t *testing.T, store queue.Store, name string) queue.QueueStatus {
	t.Helper()
	st, err := store.Status(t.Context(), queue.StatusOptions{Queues: []string{name}})
	if err != nil {
		t.Fatal(err)
	}
	return st.Queues[name]
}

func wantCounts(t *testing.T, store queue.Store, completed, failed uint64) {
	t.Helper()
	c := workerStatus(t, store, workerQueue).Counters
	if c.Completed != completed || c.Failed != failed || c.Retried != 0 {
		t.Errorf("got %d completed, %d failed and %d retries; want %d, %d and 0", c.Completed, c.Failed, c.Retried, completed, failed)
	}
}
