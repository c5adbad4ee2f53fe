package workertest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

// effects records what a handler has done.
type effects struct {
	mu   sync.Mutex
	list []string
}

func (e *effects) add(effect string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.list = append(e.list, effect)
}

func (e *effects) String() string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return strings.Join(e.list, " ")
}

func (e *effects) step(ctx context.Context, name string) error {
	_, err := worker.Step(ctx, name, func(context.Context) (int, error) {
		e.add(name)
		return 0, nil
	})
	return err
}

type testHandler func(ctx context.Context, job *worker.Job[int], store queue.Store, e *effects) error

// allRuns returns the effects of each run. A "|" marks the start of a process.
func allRuns(t *testing.T, h testHandler) (runs []string) {
	t.Helper()
	err := Crash(t.Context(), func(store queue.Store, _ func() time.Time) World[int] {
		e := &effects{}
		return World[int]{
			Start: func() worker.Handler[int] {
				e.add("|")
				return func(ctx context.Context, job *worker.Job[int]) error { return h(ctx, job, store, e) }
			},
			Check: func(queue.Outcome) error {
				runs = append(runs, e.String())
				return nil
			},
		}
	})
	want(t, "error", err, nil)
	return runs
}

// The handler tries to notice the crash in every way that it has.
func TestCrashIsNotAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // which fails if a goroutine is left
		began := time.Now()
		runs := allRuns(t, func(ctx context.Context, _ *worker.Job[int], _ queue.Store, e *effects) error {
			defer e.add("deferred")
			defer context.AfterFunc(ctx, func() { e.add("cancelled") })()
			if e.step(ctx, "a") != nil {
				e.add("caught")
			}
			return worker.Sleep(ctx, "nap", 24*time.Hour)
		})
		want(t, "runs", strings.Join(runs, "\n"), `| a deferred deferred
| a | a deferred deferred
| a | deferred deferred
| a deferred | deferred deferred
| a deferred | deferred
| a deferred deferred | deferred
| a deferred deferred |`)
		want(t, "time spent waiting", time.Since(began), 0)
	})
}

func TestCrashAtTheHandlersOwnCheckpoints(t *testing.T) {
	runs := allRuns(t, func(ctx context.Context, job *worker.Job[int], store queue.Store, e *effects) error {
		done, _ := strconv.Atoi(string(job.Checkpoint))
		if done < 1 {
			e.add("a")
			_ = store.SaveCheckpoint(ctx, job.Receipt, []byte("1"))
		}
		if done < 2 {
			e.add("b")
			_, _ = store.Update(ctx, &queue.CheckpointChange{Receipt: job.Receipt, Checkpoint: []byte("2")})
		}
		return nil
	})
	want(t, "runs", strings.Join(runs, ","), "| a b,| a | a b,| a | b,| a b | b,| a b |,| a b |,| a b |")
}

func TestCrashStopsParallelAndNestedSteps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		runs := allRuns(t, func(ctx context.Context, _ *worker.Job[int], _ queue.Store, e *effects) error {
			_, err := worker.Step(ctx, "outer", func(ctx context.Context) (int, error) {
				var steps sync.WaitGroup
				steps.Go(func() {
					time.Sleep(time.Millisecond)
					_ = e.step(ctx, "fast")
				})
				steps.Go(func() {
					_, _ = worker.Step(ctx, "slow", func(context.Context) (int, error) {
						time.Sleep(2 * time.Millisecond)
						e.add("slow")
						return 0, nil
					})
					e.add("next")
				})
				steps.Go(func() {
					time.Sleep(3 * time.Millisecond)
					_ = e.step(ctx, "late")
				})
				steps.Wait()
				return 0, nil
			})
			return err
		})
		want(t, "before the first save", runs[1], "| fast slow | fast slow next late")
		want(t, "after the first save", runs[2], "| fast slow | slow next late")
	})
}

func TestCrashRunsFollowUpsOfTheSameQueue(t *testing.T) {
	runs := allRuns(t, func(_ context.Context, job *worker.Job[int], store queue.Store, e *effects) error {
		e.add(fmt.Sprint(job.Value))
		job.OnAck(queue.New[int](store, "other").Change(9, queue.EnqueueOptions{}))
		if job.Value == 0 {
			job.OnAck(queue.New[int](store, "test").Change(1, queue.EnqueueOptions{Delay: time.Hour}))
		}
		return nil
	})
	want(t, "runs", strings.Join(runs, ","), "| 0 1,| 0 | 0 1,| 0 | 1,| 0 1 | 1,| 0 1 |")
}

func TestCrashFindsStepsWhoseNameOrOrderVaries(t *testing.T) {
	for name, steps := range map[string]func(world int) []string{
		"name":  func(world int) []string { return []string{fmt.Sprint("a", world), fmt.Sprint("b", world)} },
		"order": func(world int) []string { return [][]string{{"a", "b"}, {"b", "a"}}[world/2%2] },
	} {
		worlds := 0
		var repeated []string
		err := Crash(t.Context(), func(queue.Store, func() time.Time) World[int] {
			e := &effects{}
			names := steps(worlds)
			worlds++
			h := func(ctx context.Context, _ *worker.Job[int]) error {
				return errors.Join(e.step(ctx, names[0]), e.step(ctx, names[1]))
			}
			return World[int]{Start: always(h), Check: func(queue.Outcome) error {
				for _, letter := range []string{"a", "b"} {
					if strings.Count(e.String(), letter) == 2 {
						repeated = append(repeated, letter)
					}
				}
				return nil
			}}
		})
		want(t, name, fmt.Sprint(err, repeated), "<nil> [a b]")
	}
}

func always[T any](h worker.Handler[T]) func() worker.Handler[T] {
	return func() worker.Handler[T] { return h }
}

func TestCrashWithARouterAndTheClock(t *testing.T) {
	err := Crash(t.Context(), func(_ queue.Store, now func() time.Time) World[json.RawMessage] {
		began := now()
		var router worker.Router
		_ = worker.Handle(&router, "square", func(_ context.Context, job *worker.Job[int]) error {
			switch waited := now().Sub(began); {
			case waited < time.Hour:
				return worker.RetryAfter(time.Hour, nil)
			case waited < 2*time.Hour:
				return worker.PauseQueue(time.Hour)
			case waited < 3*time.Hour:
				return worker.Snooze(time.Hour)
			}
			return job.SetResult(job.Value * job.Value)
		})
		return World[json.RawMessage]{
			Value: json.RawMessage("7"), Enqueue: queue.EnqueueOptions{Kind: "square"}, MaxAttempts: 5,
			Start: always(router.Dispatch),
			Check: func(o queue.Outcome) error {
				want(t, "outcome", fmt.Sprintf("%s %s", o.State, o.Result), "completed 49")
				return nil
			},
		}
	})
	want(t, "error", err, nil)
}

func TestCrashReportsAJobThatDoesNotComplete(t *testing.T) {
	returns := func(err error) func() worker.Handler[int] {
		return always(func(context.Context, *worker.Job[int]) error { return err })
	}
	attaches := func(c queue.Change) func() worker.Handler[int] {
		return always(func(_ context.Context, job *worker.Job[int]) error {
			job.OnAck(c)
			return nil
		})
	}
	one := queue.Message{Payload: []byte("1")}
	var used atomic.Bool
	for name, c := range map[string]struct {
		world World[int]
		want  string
	}{
		"snoozes":  {World[int]{Start: returns(worker.Snooze(time.Hour)), MaxAttempts: 30}, "has not finished after 30 attempts"},
		"fails":    {World[int]{Start: returns(errors.New("HTTP 503"))}, `message "job" failed (set World.MayFail to allow that): HTTP 503`},
		"may fail": {World[int]{Start: returns(worker.Fail(nil)), MayFail: true}, "<nil>"},
		"no start": {World[int]{}, "needs both Start and Check"},
		"refused":  {World[int]{Start: attaches(queue.EnqueueChange{})}, "refused the handler's ack"},
		"blocked": {World[int]{Start: attaches(queue.Flow{
			Queue: "test", Message: one, Children: []queue.Flow{{Queue: "other", Message: one}},
		})}, "never becomes due"},
		"hangs": {World[int]{Start: always(func(ctx context.Context, _ *worker.Job[int]) error {
			<-ctx.Done()
			return nil
		})}, "has not returned after 30s"},
		"shares state": {World[int]{Start: always(func(ctx context.Context, _ *worker.Job[int]) error {
			if used.Swap(true) {
				return nil
			}
			return worker.Sleep(ctx, "nap", 0)
		})}, "every world must be new"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c.world.Check = func(queue.Outcome) error { return nil }
			report := fmt.Sprint(Crash(t.Context(), func(queue.Store, func() time.Time) World[int] { return c.world }))
			if !strings.Contains(report, c.want) || strings.Count(report, "\n") > 10 {
				t.Errorf("%s: got %s\nwant a short report with %q", name, report, c.want)
			}
		})
	}
}
