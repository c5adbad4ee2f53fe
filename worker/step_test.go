package worker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

func (c *tap) SaveCheckpoint(ctx context.Context, r queue.Receipt, checkpoint []byte) error {
	if err := c.note("save " + r.ID); err != nil {
		return err
	}
	err := c.Store.SaveCheckpoint(ctx, r, checkpoint)
	if c.after != nil {
		_, err = c.after("save "+r.ID, nil, err)
	}
	return err
}

// step runs a step that notes its name and the time.
func (s *fixture) step(ctx context.Context, name string) error {
	_, err := Step(ctx, name, func(context.Context) (struct{}, error) {
		s.note(fmt.Sprint(name, " ", s.at()))
		return struct{}{}, nil
	})
	return err
}

// twoSteps ignores their errors.
func (s *fixture) twoSteps(ctx context.Context, _ *Job[string]) error {
	_ = s.step(ctx, "first")
	_ = s.step(ctx, "second")
	return nil
}

func returning[T any](value T) func(context.Context) (T, error) {
	return func(context.Context) (T, error) { return value, nil }
}

func stepNames(checkpoint []byte) (names []string) {
	for _, s := range must(rules.DecodeSteps(checkpoint)) {
		names = append(names, s.Name)
	}
	return names
}

func tryWith(checkpoint []byte, h func(context.Context) error) Settlement {
	handler := func(ctx context.Context, _ *Job[string]) error { return h(ctx) }
	return try(context.Background(), handler, "", queue.Delivery{Checkpoint: checkpoint}, Options{})
}

func TestStepReturnsTheSavedResult(t *testing.T) {
	type result struct {
		Text   string
		hidden int
	}
	var ran []string
	name, broken := "first", true
	h := func(ctx context.Context) error {
		got, err := Step(ctx, name, func(context.Context) (result, error) {
			ran = append(ran, name)
			return result{"<é>", 1}, nil
		})
		want(t, "result", fmt.Sprint(got, err), "{<é> 0} <nil>")
		_, err = Step(ctx, "second", func(context.Context) (*int, error) {
			ran = append(ran, "second")
			if broken {
				return nil, RetryAfter(time.Hour, errors.New("HTTP 503"))
			}
			return nil, nil
		})
		return err
	}
	r := tryWith(nil, h)
	want(t, "first attempt", fmt.Sprint(r.Action, " ", r.DelayMax, " ", r.Error), `retry 1h0m0s step "second": HTTP 503`)
	broken = false
	r = tryWith(r.Checkpoint, h)
	want(t, "second attempt", r.Action, ActionAck)
	name = "renamed"
	r = tryWith(r.Checkpoint, h)
	want(t, "calls", ran, []string{"first", "second", "second", "renamed"})
	want(t, "recorded", stepNames(r.Checkpoint), []string{"first", "second", "renamed"})
}

// The handlers hide the errors, which must not turn them into a success or a retry.
func TestStepMistakesFailTheMessage(t *testing.T) {
	saved := tryWith(nil, func(ctx context.Context) error {
		_, _ = Step(ctx, "a", returning("text"))
		return Sleep(ctx, "nap", time.Hour)
	}).Checkpoint
	mustNotRun := func(context.Context) (int, error) {
		t.Error("a step ran that should have been refused")
		return 0, nil
	}
	repeat := func(ctx context.Context) {
		_, _ = Step(ctx, "a", returning("text"))
		_, _ = Step(ctx, "a", returning("other"))
	}
	for name, c := range map[string]struct {
		checkpoint []byte
		steps      func(context.Context)
		want       error
	}{
		"repeated name":         {nil, repeat, queue.ErrInvalid},
		"repeated saved name":   {saved, repeat, queue.ErrInvalid},
		"another result type":   {saved, func(ctx context.Context) { _, _ = Step(ctx, "a", mustNotRun) }, queue.ErrInvalidPayload},
		"a sleep became a step": {saved, func(ctx context.Context) { _, _ = Step(ctx, "nap", mustNotRun) }, queue.ErrInvalidPayload},
		"a step became a sleep": {saved, func(ctx context.Context) { _ = Sleep(ctx, "a", 0) }, queue.ErrInvalidPayload},
		"foreign checkpoint":    {[]byte(`{"offset":7}`), func(ctx context.Context) { _, _ = Step(ctx, "a", mustNotRun) }, queue.ErrInvalidPayload},
		"unencodable result":    {nil, func(ctx context.Context) { _, _ = Step(ctx, "a", returning(func() {})) }, queue.ErrInvalidPayload},
		"large result": {nil, func(ctx context.Context) {
			_, _ = Step(ctx, "a", returning(strings.Repeat("x", rules.MaxCheckpointBytes)))
		}, queue.ErrTooLarge},
		"full checkpoint": {nil, func(ctx context.Context) {
			_, _ = Step(ctx, "a", returning(strings.Repeat("x", rules.MaxCheckpointBytes-90)))
			_, _ = Step(ctx, "b", mustNotRun)
		}, queue.ErrTooLarge},
	} {
		for _, returned := range []error{nil, errors.New("unrelated")} {
			r := tryWith(c.checkpoint, func(ctx context.Context) error {
				c.steps(ctx)
				_, _ = Step(ctx, "later", mustNotRun)
				return returned
			})
			if r.Action != ActionFail || !errors.Is(r.Err, c.want) {
				t.Errorf("%s: got %s and %v, want a failure with %v", name, r.Action, r.Err, c.want)
			}
		}
	}
	if _, err := Step(t.Context(), "outside", mustNotRun); !errors.Is(err, queue.ErrInvalid) {
		t.Errorf("outside a handler: got %v, want ErrInvalid", err)
	}
}

func TestAttachingInAStepFailsTheMessage(t *testing.T) {
	for name, attach := range map[string]func(*Job[string]){
		"OnAck":     func(m *Job[string]) { m.OnAck(queue.EnqueueChange{Queue: "next"}) },
		"SetResult": func(m *Job[string]) { _ = m.SetResult(1) },
	} {
		r := try(t.Context(), func(ctx context.Context, m *Job[string]) error {
			attach(m)
			_, _ = Step(ctx, "clean", returning(1))
			attach(m)
			_, _ = Step(ctx, "attaches", func(context.Context) (int, error) {
				var helper sync.WaitGroup
				helper.Go(func() { attach(m) })
				helper.Wait()
				return 1, nil
			})
			return nil
		}, "", queue.Delivery{}, Options{})
		want(t, name, fmt.Sprint(r.Action, stepNames(r.Checkpoint), errors.Is(r.Err, queue.ErrInvalid)), "fail[clean] true")
	}
}

func TestAttachingInAFailedStepFailsTheMessage(t *testing.T) {
	r := try(t.Context(), func(ctx context.Context, m *Job[string]) error {
		for range 3 {
			_, _ = Step(ctx, "attaches", func(context.Context) (int, error) {
				m.OnAck(queue.EnqueueChange{Queue: "next"})
				return 0, errDisk
			})
		}
		return nil
	}, "", queue.Delivery{}, Options{})
	want(t, "settlement", r.Action, ActionFail)
	want(t, "follow-ups", len(r.Changes), 0)
}

func TestStepAfterTheHandlersOwnCheckpoint(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("step", "sleep")
		w := s.start(Options{}, func(ctx context.Context, m *Job[string]) error {
			want(t, "save", s.store.SaveCheckpoint(ctx, m.Receipt, []byte("7")), nil)
			if m.ID == "sleep" {
				return Sleep(ctx, "nap", time.Hour)
			}
			return s.twoSteps(ctx, m)
		})
		s.pass(time.Minute)
		w.wantStop()
		for _, id := range []string{"step", "sleep"} {
			e := must(s.store.Show(s.t.Context(), queue.Ref{Queue: "mail", ID: id}))
			want(t, id, fmt.Sprintf("attempts %d, checkpoint %s", e.Attempts, e.Checkpoint), "attempts 1, checkpoint 7")
		}
	})
}

func TestMiddlewareRepeatsOnlyUnfinishedSteps(t *testing.T) {
	withFixture(t, func(s *fixture) {
		again := func(next Handler[json.RawMessage]) Handler[json.RawMessage] {
			return func(ctx context.Context, m *Job[json.RawMessage]) error {
				_ = s.step(ctx, "middleware")
				_ = next(ctx, m)
				return next(ctx, m)
			}
		}
		var router Router
		calls := 0
		_ = Handle(&router, "", func(ctx context.Context, _ *Job[string]) error {
			calls++
			if err := s.step(ctx, "first"); err != nil || calls == 1 {
				return errors.Join(err, errors.New("once"))
			}
			return s.step(ctx, "second")
		})
		r := try(s.t.Context(), router.Dispatch, json.RawMessage(`""`), queue.Delivery{}, Options{Middleware: []Middleware{again}})
		want(t, "action", r.Action, ActionAck)
		want(t, "steps", s.noted(), []string{"middleware 0s", "first 0s", "second 0s"})
	})
}

func TestConcurrentStepsAreDurableOnReturn(t *testing.T) {
	withFixture(t, func(s *fixture) {
		const n = 20
		s.enqueue("a")
		w := s.start(Options{}, func(ctx context.Context, m *Job[string]) error {
			var steps sync.WaitGroup
			for i := range n {
				steps.Go(func() {
					name := fmt.Sprint("part ", i, ".")
					_, _ = Step(ctx, name, returning(i))
					if stored := must(s.store.Show(ctx, queue.Ref{Queue: "mail", ID: "a"})).Checkpoint; strings.Contains(string(stored), name) {
						s.note(name)
					}
				})
			}
			steps.Wait()
			return Fail(nil)
		})
		s.pass(time.Second)
		w.wantStop()
		want(t, "durable on return", len(s.noted()), n)
		want(t, "kept", len(stepNames(must(s.store.Show(s.t.Context(), queue.Ref{Queue: "mail", ID: "a"})).Checkpoint)), n)
	})
}

func TestStepWhoseSaveFails(t *testing.T) {
	uncertain := &queue.UncertainError{Err: errors.New("fsync failed")}
	for name, c := range map[string]struct {
		err       error
		times     int
		committed bool
		firstRuns int
		retries   int
	}{
		"uncertain and committed": {uncertain, 1, true, 1, 0},
		"uncertain and lost":      {uncertain, 1, false, 1, 0},
		"briefly full":            {queue.ErrFull, 2, false, 1, 0},
		"full":                    {queue.ErrFull, 3, false, 2, 0},
		"broken":                  {errDisk, 3, false, 2, 1},
		"a long outage":           {queue.ErrUnavailable, 100, false, 1, 0},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				fault := func(call string) error {
					if call != "save a" || c.times == 0 {
						return nil
					}
					c.times--
					return c.err
				}
				if c.committed {
					s.tap.after = func(call string, out []queue.Applied, err error) ([]queue.Applied, error) {
						return out, errors.Join(err, fault(call))
					}
				} else {
					s.tap.before = fault
				}
				s.enqueue("a")
				w := s.start(Options{StoreFailures: 3}, s.twoSteps)
				s.pass(time.Hour)
				w.wantStop()
				want(t, "steps run", len(s.noted()), c.firstRuns+1)
				want(t, "retries", len(s.seen(EventRetried)), c.retries)
				want(t, "acks", len(s.seen(EventCompleted)), 1)
			})
		})
	}
}

func TestStepAfterALostLease(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a")
		w := s.start(Options{}, func(ctx context.Context, m *Job[string]) error {
			_, err := Step(ctx, "slow", func(ctx context.Context) (queue.Delivery, error) {
				must(s.store.Reap(ctx, queue.ReapOptions{Receipt: &m.Receipt}))
				return s.store.Load(ctx, "mail", "a", queue.LoadOptions{Lease: time.Hour})
			})
			want(t, "lost", errors.Is(err, queue.ErrLost), true)
			return s.twoSteps(ctx, m)
		})
		s.pass(time.Second)
		w.wantStop()
		want(t, "later steps", s.noted(), []string(nil))
		want(t, "lost claims", len(s.seen(EventLost)), 1)
		want(t, "the new owner's checkpoint", string(must(s.store.Show(s.t.Context(), queue.Ref{Queue: "mail", ID: "a"})).Checkpoint), "")
	})
}

func TestShutdownSavesTheFinishedStep(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a")
		w := s.start(Options{}, func(ctx context.Context, _ *Job[string]) error {
			_, err := Step(ctx, "slow", func(ctx context.Context) (int, error) {
				<-ctx.Done()
				return 1, nil
			})
			return errors.Join(err, s.step(ctx, "next"))
		})
		synctest.Wait()
		w.wantStop()
		want(t, "releases", len(s.seen(EventReleased)), 1)
		want(t, "recorded", stepNames(must(s.store.Show(s.t.Context(), queue.Ref{Queue: "mail", ID: "a"})).Checkpoint), []string{"slow"})
	})
}

func TestSleep(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile func(*fixture)
		wakes     string
	}{
		"lasts": {func(*fixture) {}, "1h0m0s"},
		"run now": {func(s *fixture) {
			_, _ = s.store.Update(s.t.Context(), queue.RunNowChange{Ref: queue.Ref{Queue: "mail", ID: "a"}})
		}, "1m0s"},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				h := func(ctx context.Context, m *Job[string]) error {
					_ = s.step(ctx, "before "+m.ID)
					if m.ID == "a" {
						_ = Sleep(ctx, "nap", time.Hour) // ignoring the error skips nothing
						_ = s.step(ctx, "after")
					}
					return nil
				}
				s.enqueue("a", "b")
				w := s.start(Options{Concurrency: 1, Retry: RetryPolicy{MaxFailures: 1}}, h)
				s.pass(time.Minute)
				w.wantStop()
				c.meanwhile(s)
				w = s.start(Options{}, h)
				s.pass(2 * time.Hour)
				w.wantStop()
				want(t, "steps", s.noted(), []string{"before a 0s", "before b 0s", "after " + c.wakes})
			})
		})
	}
}

// A sleep that is recorded without its delay would be skipped.
func TestSleepIsRecordedOnlyWithItsSnooze(t *testing.T) {
	r := tryWith(nil, func(ctx context.Context) error {
		return errors.Join(Sleep(ctx, "nap", time.Hour), errors.New("another step failed"))
	})
	want(t, "beside a failure", fmt.Sprint(r.Action, stepNames(r.Checkpoint)), "retry[]")

	withFixture(t, func(s *fixture) {
		s.tap.before = func(call string) error {
			if strings.Contains(call, "CheckpointChange") && s.at() < time.Hour {
				return queue.ErrFull
			}
			return nil
		}
		s.enqueue("a")
		w := s.start(Options{}, func(ctx context.Context, _ *Job[string]) error {
			return errors.Join(Sleep(ctx, "nap", 24*time.Hour), s.step(ctx, "after"))
		})
		s.pass(25 * time.Hour)
		want(t, "steps after a full disk", s.noted(), []string(nil))
		s.pass(time.Hour)
		w.wantStop()
		want(t, "steps in the end", len(s.noted()), 1)
	})
}

func TestOnlyExpiriesSinceTheLastStepMakeASuspect(t *testing.T) {
	start := func(s *fixture) *runningWorker {
		return s.start(Options{Concurrency: 2}, func(ctx context.Context, m *Job[string]) error {
			s.note(fmt.Sprint(m.ID, " ", s.at()))
			_ = sleep(ctx, 5*time.Second)
			_, err := Step(ctx, "one", returning(1))
			return errors.Join(err, sleep(ctx, time.Hour))
		})
	}
	for name, c := range map[string]struct {
		saves bool
		next  string
	}{"saved before": {true, "next 0s"}, "saves while alone": {false, "next 5s"}} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				s.enqueue("suspect", "next")
				s.reapTimes("mail", "suspect", 8)
				r := must(s.store.Load(s.t.Context(), "mail", "suspect", queue.LoadOptions{})).Receipt
				if c.saves {
					must(s.store.Update(s.t.Context(), queue.CheckpointChange{Receipt: r, Checkpoint: []byte(`{"holdfast_steps":[]}`)}))
				}
				must(s.store.Reap(s.t.Context(), queue.ReapOptions{Receipt: &r}))
				w := start(s)
				s.pass(3 * time.Hour)
				w.wantStop()
				want(t, "starts", slices.Sorted(slices.Values(s.noted())), []string{c.next, "suspect 0s"})
			})
		})
	}
}
