package worker

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"example.com/holdfast/queue"
)

const testBudget = 8 * time.Minute

// withinBudget runs a worker on "mail" as a cron job would.
func (s *fixture) withinBudget(h Handler[string]) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), testBudget)
	defer cancel()
	s.untilIdle(ctx, Options{}, h)
}

// wantEnd checks the whole seconds since the start of the test.
func (s *fixture) wantEnd(at time.Duration) {
	s.t.Helper()
	want(s.t, "end of the run", s.at().Truncate(time.Second), at)
}

func (s *fixture) tickEvery(d time.Duration) {
	must(queue.New[string](s.store, "mail").SetPeriodic(s.t.Context(), "tick", queue.Periodic{Name: "tick", Every: d}))
}

var errUnavailable = errors.New("HTTP 503")

func TestFlakyUploadsFinishInOneRun(t *testing.T) {
	withFixture(t, func(s *fixture) {
		for i := range 10 {
			s.enqueue(fmt.Sprint("file-", i))
		}
		network := rand.New(rand.NewPCG(1, 1))
		jitter := rand.New(rand.NewPCG(2, 2))
		o := s.options(Options{})
		o.Random = func(most time.Duration) (d time.Duration) {
			s.locked(func() { d = time.Duration(jitter.Int64N(int64(most) + 1)) })
			return d
		}
		sent := 0
		send := func(context.Context) (bool, error) {
			time.Sleep(100 * time.Millisecond)
			if network.IntN(5) == 0 {
				return false, errUnavailable
			}
			sent++
			return true, nil
		}
		upload := func(ctx context.Context, _ *Job[string]) error {
			for chunk := range 48 {
				if _, err := Step(ctx, fmt.Sprint("chunk-", chunk), send); err != nil {
					return err
				}
			}
			return nil
		}
		ctx, cancel := context.WithTimeout(s.t.Context(), testBudget)
		defer cancel()
		must(RunUntilIdle(ctx, queue.New[string](s.store, "mail"), upload, o))
		want(t, "uploads", s.status("mail").Counters.Completed, 10)
		want(t, "chunks", sent, 480)
	})
}

func TestWhatABudgetWaitsFor(t *testing.T) {
	pause := func(s *fixture, o queue.PauseOptions) {
		must(queue.New[string](s.store, "mail").Enqueue(s.t.Context(), "a", queue.EnqueueOptions{Group: "g"}))
		must(0, s.store.Pause(s.t.Context(), "mail", o))
	}
	rate := func(s *fixture, messages int) {
		s.configure("mail", queue.ConfigureOptions{Rate: &queue.Rate{Count: 1, Per: 2 * time.Second}})
		for i := range messages {
			s.enqueue(fmt.Sprint(i))
		}
	}
	for _, c := range []struct {
		name      string
		prepare   func(s *fixture)
		completed uint64
		end       time.Duration
	}{
		{"a delay of 30 s", func(s *fixture) { s.schedule("a", 30*time.Second) }, 1, 30 * time.Second},
		{"no longer delay", func(s *fixture) { s.schedule("a", 31*time.Second) }, 0, 0},
		{"a rate until the budget ends", func(s *fixture) { rate(s, 250) }, 240, testBudget - 2*time.Second},
		{"no rate window without a message", func(s *fixture) { rate(s, 2) }, 2, 2 * time.Second},
		{"a paused queue", func(s *fixture) { pause(s, queue.PauseOptions{For: 20 * time.Second}) }, 1, 20 * time.Second},
		{"a paused group", func(s *fixture) { pause(s, queue.PauseOptions{For: 20 * time.Second, Group: "g"}) }, 1, 20 * time.Second},
		{"no pause without an end", func(s *fixture) { pause(s, queue.PauseOptions{}) }, 0, 0},
		{"no tick", func(s *fixture) {
			s.tickEvery(10 * time.Second)
			s.schedule("a", time.Hour)
		}, 0, 0},
		{"a message after a tick", func(s *fixture) {
			s.tickEvery(10 * time.Second)
			s.schedule("a", 15*time.Second)
		}, 2, 15 * time.Second},
		{"a store whose clock is ahead", func(s *fixture) {
			s.jump(time.Hour)
			s.schedule("a", 10*time.Second)
		}, 1, 10 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				c.prepare(s)
				s.withinBudget(succeed)
				want(t, "completed", s.status("mail").Counters.Completed, c.completed)
				s.wantEnd(c.end)
			})
		})
	}
}

func TestARunWithoutABudgetDoesNotWait(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.schedule("a", time.Second)
		want(t, "next", s.untilIdle(s.t.Context(), Options{}, succeed), "1s")
		s.wantEnd(0)
	})
}

func TestARunWithoutProgressEnds(t *testing.T) {
	for _, c := range []struct {
		name     string
		result   error
		attempts int
		end      time.Duration
	}{
		{"retry", RetryAfter(7*time.Second, errUnavailable), 9, 56 * time.Second},
		{"pause", PauseQueue(7 * time.Second), 9, 56 * time.Second},
		{"snooze", Snooze(7 * time.Second), 1, 0},
		{"unknown kind", ErrUnknownKind, 1, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				s.enqueue("a")
				s.withinBudget(func(context.Context, *Job[string]) error {
					s.note("attempt")
					return c.result
				})
				want(t, "attempts", len(s.noted()), c.attempts)
				want(t, "claims", s.status("mail").Counters.Claimed, uint64(c.attempts))
				s.wantEnd(c.end)
			})
		})
	}
}

// Each group's pause is over before the other group's handler returns, so the
// worker is never idle.
func TestGroupsThatKeepPausingDoNotUseUpTheBudget(t *testing.T) {
	withFixture(t, func(s *fixture) {
		for _, group := range []string{"a", "b"} {
			must(queue.New[string](s.store, "mail").Enqueue(s.t.Context(), group, queue.EnqueueOptions{Group: group}))
		}
		s.withinBudget(func(context.Context, *Job[string]) error {
			time.Sleep(7 * time.Second)
			return PauseGroup(time.Second)
		})
		if s.at() > 70*time.Second {
			t.Errorf("the run took %s", s.at())
		}
	})
}

// The first five attempts change the checkpoint, over more than a minute.
func TestASnoozedMessageRunsAgainAfterProgress(t *testing.T) {
	for name, save := range map[string]func(ctx context.Context, s *fixture, job *Job[string], n uint64){
		"step": func(ctx context.Context, _ *fixture, _ *Job[string], n uint64) {
			must(Step(ctx, fmt.Sprint(n), func(context.Context) (bool, error) { return true, nil }))
		},
		"own checkpoint": func(ctx context.Context, s *fixture, job *Job[string], n uint64) {
			must(0, s.store.SaveCheckpoint(ctx, job.Receipt, fmt.Append(nil, n)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				s.enqueue("a")
				s.withinBudget(func(ctx context.Context, job *Job[string]) error {
					save(ctx, s, job, min(job.Attempt(), 5))
					return Snooze(20 * time.Second)
				})
				s.wantCounters("claimed 6, released 6")
				s.wantEnd(100 * time.Second)
			})
		})
	}
}

func TestASnoozedMessageDoesNotHoldUpAPool(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.put("hosts", "unresolved", "")
		s.schedule("a", 25*time.Second)
		s.schedule("b", 50*time.Second)
		s.schedule("c", time.Hour)
		h := func(_ context.Context, job *Job[string]) error {
			s.note(job.ID)
			if job.Receipt.Queue == "hosts" {
				return Snooze(time.Second)
			}
			return nil
		}
		pool := NewPool(s.tap, s.options(Options{}))
		Add(pool, queue.New[string](s.tap, "hosts"), h, Options{})
		Add(pool, queue.New[string](s.tap, "mail"), h, Options{})
		ctx, cancel := context.WithTimeout(s.t.Context(), testBudget)
		defer cancel()
		must(pool.RunUntilIdle(ctx))
		want(t, "handled", s.noted(), []string{"unresolved", "a", "b"})
		s.wantEnd(50 * time.Second)
	})
}

// Every case runs "long" until the budget ends, twice.
func TestAJobThatIsTooLongForTheBudgetFails(t *testing.T) {
	for _, c := range []struct {
		name   string
		before time.Duration // of each run, spent on another message
		handle func(ctx context.Context, s *fixture, job *Job[string]) error
		failed uint64
	}{
		{"stopped", 0, func(ctx context.Context, _ *fixture, _ *Job[string]) error {
			return sleep(ctx, time.Hour)
		}, 1},
		{"abandoned", 0, func(context.Context, *fixture, *Job[string]) error {
			time.Sleep(testBudget + time.Minute)
			return nil
		}, 1},
		{"stops itself", 0, func(context.Context, *fixture, *Job[string]) error {
			time.Sleep(testBudget + time.Second)
			return Snooze(0)
		}, 1},
		{"began late", testBudget / 2, func(ctx context.Context, _ *fixture, _ *Job[string]) error {
			return sleep(ctx, time.Hour)
		}, 0},
		{"made progress", 0, func(ctx context.Context, s *fixture, job *Job[string]) error {
			must(0, s.store.SaveCheckpoint(ctx, job.Receipt, fmt.Append(nil, job.Attempt())))
			return sleep(ctx, time.Hour)
		}, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				s.enqueue("long")
				for _, failed := range []uint64{0, c.failed} {
					must(queue.New[string](s.store, "mail").Enqueue(s.t.Context(), "other", queue.EnqueueOptions{Priority: 1}))
					ctx, cancel := context.WithTimeout(s.t.Context(), testBudget)
					s.untilIdle(ctx, Options{Retry: RetryPolicy{MaxFailures: 1}}, func(ctx context.Context, job *Job[string]) error {
						if job.Value == "other" {
							return sleep(ctx, c.before)
						}
						return c.handle(ctx, s, job)
					})
					cancel()
					want(s.t, "failed", s.status("mail").Failed, failed)
					s.pass(time.Minute)
				}
				if c.failed > 0 {
					want(s.t, "error", s.failed("long").Error, errOverrun.Error())
				}
			})
		})
	}
}

func TestARunWaitsForARetryAfterASnoozedMessageHasGone(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("snoozed", "retried")
		s.withinBudget(func(_ context.Context, job *Job[string]) error {
			switch {
			case job.ID == "snoozed":
				return Snooze(time.Hour)
			case job.Attempt() == 1:
				s.cancel("snoozed")
				return errUnavailable
			}
			return nil
		})
		want(t, "completed", s.status("mail").Counters.Completed, 1)
	})
}
