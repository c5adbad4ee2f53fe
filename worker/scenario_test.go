package worker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"example.com/holdfast/internal/enginetest/workertable"
	"example.com/holdfast/queue"
)

func TestScenarios(t *testing.T) {
	for _, scenario := range workertable.Load(t, "..", "go") {
		t.Run(scenario.Name, func(t *testing.T) {
			if err := runScenario(t, scenario, nil); err != nil {
				t.Error(err)
			}
		})
	}
}

// Each fault alters what the worker commits.
func TestScenariosCatchAFaultyWorker(t *testing.T) {
	scenarios := workertable.Load(t, "..", "go")
	for report, fault := range map[string]func(queue.Change) queue.Change{
		`end is "completed", want "retried"`: func(c queue.Change) queue.Change {
			if retry, ok := c.(queue.RetryChange); ok {
				return queue.AckChange{Receipt: retry.Receipt}
			}
			return c
		},
		`backoff is "8s", want "2s"`: func(c queue.Change) queue.Change {
			if retry, ok := c.(queue.RetryChange); ok {
				retry.Options.FirstDelay = 0 // progress no longer resets the delay
				return retry
			}
			return c
		},
		"released without a reason": func(c queue.Change) queue.Change {
			if release, ok := c.(queue.ReleaseChange); ok {
				release.Options.Error = ""
				return release
			}
			return c
		},
		"timed out waiting for the end of the attempt": func(c queue.Change) queue.Change {
			if pause, ok := c.(queue.PauseChange); ok {
				pause.Options.Group = "" // the other groups stall
				return pause
			}
			return c
		},
	} {
		caught := slices.ContainsFunc(scenarios, func(s workertable.Scenario) bool {
			err := runScenario(t, s, fault)
			return err != nil && strings.Contains(err.Error(), report)
		})
		if !caught {
			t.Errorf("no scenario reports: %s", report)
		}
	}
}

func TestScenarioThatNoWorkerRunsIsAnError(t *testing.T) {
	if _, err := workertable.Parse("worker go steps\nscenario s\nneeds stpes", "go"); err == nil {
		t.Error("a misspelled feature was accepted")
	}
}

func runScenario(t *testing.T, scenario workertable.Scenario, fault func(queue.Change) queue.Change) (err error) {
	withFixture(t, func(s *fixture) {
		err = scenario.Run(s.t.Context(), s.store, &tableWorker{s: s, fault: fault})
	})
	return err
}

// A tableWorker runs the jobs of a scenario in a Go worker. The fixture's lock
// guards job, effects and log.
type tableWorker struct {
	s       *fixture
	fault   func(queue.Change) queue.Change // nil: none
	store   *workerStore
	running *runningWorker

	job     []workertable.Action
	effects []string
	log     []byte
}

// A workerStore is the store as one run of the worker sees it.
type workerStore struct {
	queue.Store
	fault   func(queue.Change) queue.Change
	crashed atomic.Bool // nothing more is settled or renewed
}

func (s *workerStore) Update(ctx context.Context, changes ...queue.Change) ([]queue.Applied, error) {
	if s.crashed.Load() {
		return nil, queue.ErrClosed
	}
	if s.fault != nil {
		changes = slices.Clone(changes)
		for i, change := range changes {
			changes[i] = s.fault(change)
		}
	}
	return s.Store.Update(ctx, changes...)
}

func (w *tableWorker) Start(options map[string]string) error {
	var o Options
	durations := map[string]*time.Duration{
		"attempt-timeout": &o.Timeout, "drain": &o.Drain, "lease": &o.Lease, "base-delay": &o.Retry.Base, "max-delay": &o.Retry.Max,
	}
	counts := map[string]*uint64{"max-failures": &o.Retry.MaxFailures, "max-expiries": &o.Retry.MaxExpiries}
	for name, value := range options {
		switch {
		case durations[name] != nil:
			*durations[name] = must(time.ParseDuration(value))
		case counts[name] != nil:
			*counts[name] = must(strconv.ParseUint(value, 10, 64))
		case name != "save-result": // a handler needs no option for that
			return fmt.Errorf("unknown option %q", name)
		}
	}
	o = w.s.options(o)
	o.Logger = slog.New(slog.NewTextHandler(w, nil))
	w.store = &workerStore{Store: w.s.store, fault: w.fault}
	q := queue.New[json.RawMessage](w.store, workertable.Queue)
	w.running = w.s.run(func(ctx context.Context) error { return Run(ctx, q, w.handle, o) })
	return nil
}

func (w *tableWorker) Stop() error { return w.running.stop() }

func (w *tableWorker) SetJob(actions []workertable.Action) error {
	w.s.locked(func() {
		w.job = actions
		w.effects = nil
	})
	return nil
}

func (w *tableWorker) Effects() (effects []string) {
	w.s.locked(func() { effects = slices.Clone(w.effects) })
	return effects
}

func (w *tableWorker) record(effect string) {
	w.s.locked(func() { w.effects = append(w.effects, effect) })
}

func (w *tableWorker) Write(line []byte) (int, error) {
	w.s.locked(func() { w.log = append(w.log, line...) })
	return len(line), nil
}

func (w *tableWorker) Log() (log string) {
	w.s.locked(func() { log = string(w.log) })
	return log
}

func (w *tableWorker) handle(ctx context.Context, job *Job[json.RawMessage]) error {
	var actions []workertable.Action
	w.s.locked(func() { actions = w.job })
	for _, action := range actions {
		if err := w.perform(ctx, job, action); err != nil {
			return err
		}
	}
	return nil
}

func (w *tableWorker) perform(ctx context.Context, job *Job[json.RawMessage], a workertable.Action) error {
	switch a[0] {
	case "succeed":
	case "result":
		return job.SetResult(json.RawMessage(a[1]))
	case "fail":
		return errors.New(a[1])
	case "reject":
		return Fail(errors.New(a[1]))
	case "retry-after":
		return RetryAfter(must(time.ParseDuration(a[1])), errors.New(a[2]))
	case "snooze":
		return fmt.Errorf("%s: %w", a[1], Snooze(time.Minute))
	case "pause-queue":
		return fmt.Errorf("%s: %w", a[1], PauseQueue(time.Hour))
	case "pause-group":
		return fmt.Errorf("%s: %w", a[1], PauseGroup(time.Hour))
	case "checkpoint":
		return w.store.SaveCheckpoint(ctx, job.Receipt, []byte(a[1]))
	case "read-checkpoint":
		w.record("read:" + string(job.Checkpoint))
	case "follow-up":
		job.OnAck(queue.EnqueueChange{Queue: workertable.Queue, Message: must(workertable.Message(a[1:]))})
	case "step":
		return w.step(ctx, job, a, nil)
	case "failing-step":
		if err := w.step(ctx, job, a, errDisk); !errors.Is(err, errDisk) {
			return fmt.Errorf("the failing step returned %v", err)
		}
	case "sleep":
		return Sleep(ctx, a[1], must(time.ParseDuration(a[2])))
	case "await-interrupt":
		<-ctx.Done()
	case "hang":
		w.record(workertable.Waiting)
		<-ctx.Done()
		return ctx.Err()
	case "crash":
		w.store.crashed.Store(true)
		w.record(workertable.Waiting)
		return errors.New("crashed")
	default:
		panic("unknown action " + a[0])
	}
	return nil
}

// step runs a step that performs the rest of the action, and then returns end.
func (w *tableWorker) step(ctx context.Context, job *Job[json.RawMessage], a workertable.Action, end error) error {
	name, inner := a[1], a[2:]
	got, err := Step(ctx, name, func(ctx context.Context) (string, error) {
		w.record(name)
		if len(inner) == 0 {
			return name, end
		}
		return name, errors.Join(w.perform(ctx, job, inner), end)
	})
	if err == nil && got != name {
		return fmt.Errorf("step %s returned %q", name, got)
	}
	return err
}
