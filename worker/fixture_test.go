package worker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// A fixture runs a worker on a memory store in a synctest bubble. Randomness is
// fixed: delays take their maximum and intervals their mean.
type fixture struct {
	t     *testing.T
	store *memory.Store
	tap   *tap
	skew  atomic.Int64 // wall clock offset, shared with the store
	turns atomic.Int64 // loop iterations

	mu     sync.Mutex
	events []Event
	notes  []string
	began  time.Time
}

// withFixture runs a test, which must leave no goroutine running.
func withFixture(t *testing.T, f func(s *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &fixture{t: t, began: time.Now()}
		s.store = memory.New(&memory.Options{Now: s.wall})
		s.tap = &tap{Store: s.store}
		f(s)
	})
}

// options sets the clock and the random source of the fixture.
func (s *fixture) options(o Options) Options {
	o.Logger = slog.New(slog.DiscardHandler)
	if o.Observe == nil {
		o.Observe = s.observe
	}
	o.Now = func() time.Time {
		s.turns.Add(1)
		return s.wall()
	}
	o.Random = func(most time.Duration) time.Duration {
		if most == o.ReapEvery/5 || most == rules.DefaultReapEvery/5 {
			return most / 2
		}
		return most
	}
	return o
}

func (s *fixture) observe(e Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.events = append(s.events, e)
}

type runningWorker struct {
	s      *fixture
	cancel context.CancelFunc
	done   chan error
}

// start runs a worker on the string queue "mail".
func (s *fixture) start(o Options, h Handler[string]) *runningWorker {
	return s.startOn(s.tap, s.options(o), h)
}

// startOn is start for any store. It uses o unchanged.
func (s *fixture) startOn(store queue.Store, o Options, h Handler[string]) *runningWorker {
	return s.run(func(ctx context.Context) error { return Run(ctx, queue.New[string](store, "mail"), h, o) })
}

func succeed(context.Context, *Job[string]) error { return nil }

// workFor returns a handler that succeeds after d unless it is cancelled.
func workFor(d time.Duration) Handler[string] {
	return func(ctx context.Context, _ *Job[string]) error { return sleep(ctx, d) }
}

func (s *fixture) run(f func(context.Context) error) *runningWorker {
	ctx, cancel := context.WithCancel(context.Background())
	w := &runningWorker{s, cancel, make(chan error, 1)}
	go func() { w.done <- f(ctx) }()
	return w
}

// stop cancels the worker and returns Run's error.
func (w *runningWorker) stop() error {
	w.cancel()
	return <-w.done
}

// wantStop stops the worker, which must end without an error.
func (w *runningWorker) wantStop() {
	w.s.t.Helper()
	if err := w.stop(); err != nil {
		w.s.t.Errorf("Run: %v", err)
	}
}

// enqueue adds messages to "mail", with their IDs as values.
func (s *fixture) enqueue(ids ...string) {
	s.t.Helper()
	for _, id := range ids {
		s.put("mail", id, "")
	}
}

func (s *fixture) put(name, id, key string) {
	s.t.Helper()
	q := queue.New[string](s.store, name)
	if _, err := q.Enqueue(context.Background(), id, queue.EnqueueOptions{ID: id, Key: key}); err != nil {
		s.t.Fatal(err)
	}
}

// note records a string for noted to return.
func (s *fixture) note(text string) { s.locked(func() { s.notes = append(s.notes, text) }) }

func (s *fixture) noted() (notes []string) {
	s.locked(func() { notes = slices.Clone(s.notes) })
	return notes
}

// locked guards test variables that concurrent handlers share.
func (s *fixture) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *fixture) status(name string) queue.QueueStatus {
	s.t.Helper()
	st, err := s.store.Status(context.Background(), queue.StatusOptions{Queues: []string{name}})
	if err != nil {
		s.t.Fatal(err)
	}
	return st.Queues[name]
}

// wantCounters checks the non-zero counters of "mail", except Enqueued.
func (s *fixture) wantCounters(want string) {
	s.t.Helper()
	c := s.status("mail").Counters
	var got []string
	for _, f := range []struct {
		name string
		n    uint64
	}{{"claimed", c.Claimed}, {"completed", c.Completed}, {"retried", c.Retried}, {"released", c.Released}, {"reaped", c.Reaped}, {"failed", c.Failed}} {
		if f.n > 0 {
			got = append(got, fmt.Sprintf("%s %d", f.name, f.n))
		}
	}
	if got := strings.Join(got, ", "); got != want {
		s.t.Errorf("counters: got %s, want %s", got, want)
	}
}

func (s *fixture) failed(name string) queue.Entry {
	s.t.Helper()
	e, err := s.store.Show(context.Background(), queue.Ref{Queue: "mail", ID: name})
	if err != nil {
		s.t.Fatal(err)
	}
	return e
}

// seen formats the events of the given kinds as "kind id". The default is every
// kind except claimed and renewed.
func (s *fixture) seen(kinds ...EventKind) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var seen []string
	for _, e := range s.events {
		if len(kinds) == 0 && e.Kind != EventClaimed && e.Kind != eventRenewed || slices.Contains(kinds, e.Kind) {
			seen = append(seen, strings.TrimSpace(string(e.Kind)+" "+e.ID))
		}
	}
	return seen
}

// event returns the only event of a kind.
func (s *fixture) event(kind EventKind) Event {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	var found []Event
	for _, e := range s.events {
		if e.Kind == kind {
			found = append(found, e)
		}
	}
	if len(found) != 1 {
		s.t.Fatalf("%d events %q, want one", len(found), kind)
	}
	return found[0]
}

// pass advances the time and waits until all goroutines block.
func (s *fixture) pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// at returns the time since the test started.
func (s *fixture) at() time.Duration { return time.Since(s.began) }

func (s *fixture) wall() time.Time { return time.Now().Add(time.Duration(s.skew.Load())) }

// jump moves the wall clock, for the store and the worker.
func (s *fixture) jump(by time.Duration) {
	s.skew.Add(int64(by))
	s.store.Recheck()
}

func want[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if g, w := fmt.Sprintf("%+v", got), fmt.Sprintf("%+v", want); g != w {
		t.Errorf("%s:\n got %s\nwant %s", what, g, w)
	}
}

var errDisk = errors.New("input/output error")

// sleep waits for a duration or until the context ends.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func (s *fixture) configure(name string, settings queue.ConfigureOptions) {
	s.t.Helper()
	if err := s.store.Configure(s.t.Context(), name, settings); err != nil {
		s.t.Fatal(err)
	}
}

func (s *fixture) outcome(id string) queue.Outcome {
	return must(s.store.Outcome(s.t.Context(), queue.Ref{Queue: "mail", ID: id}))
}

func (s *fixture) cancel(id string) {
	must(s.store.Cancel(s.t.Context(), queue.Ref{Queue: "mail", ID: id}))
}

func TestMain(m *testing.M) { os.Exit(testrun.CheckLeaks(m)) }
