package worker

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/queue"
)

// untilIdle runs a worker on "mail" and returns how long after the start of the
// test work is due again, or "never".
func (s *fixture) untilIdle(ctx context.Context, o Options, h Handler[string]) string {
	s.t.Helper()
	next, err := RunUntilIdle(ctx, queue.New[string](s.tap, "mail"), h, s.options(o))
	if err != nil {
		s.t.Fatal(err)
	}
	if next.IsZero() {
		return "never"
	}
	return next.Sub(s.began).String()
}

func (s *fixture) schedule(id string, delay time.Duration) {
	must(queue.New[string](s.store, "mail").Enqueue(s.t.Context(), id, queue.EnqueueOptions{ID: id, NotBefore: s.wall().Add(delay)}))
}

func (s *fixture) claimElsewhere(lease time.Duration) {
	must(s.store.Claim(s.t.Context(), "mail", queue.ClaimOptions{Lease: lease}))
}

func TestRunUntilIdleReportsDamageAfterItsOtherWork(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("bad-1", "bad-2", "good")
		s.schedule("later", time.Hour)
		s.tap.after = func(_ string, outs []queue.Applied, err error) ([]queue.Applied, error) {
			last := &outs[len(outs)-1].Claimed
			if len(last.Deliveries) == 1 && last.Deliveries[0].Receipt.ID != "good" {
				r := last.Deliveries[0].Receipt
				name := must(s.store.Fail(s.t.Context(), r, queue.FailOptions{}))
				*last = queue.Claimed{Damaged: []*queue.DamagedError{{Queue: "mail", ID: r.ID, FailedName: name}}}
			}
			return outs, err
		}
		next, err := RunUntilIdle(s.t.Context(), queue.New[string](s.tap, "mail"), succeed, s.options(Options{}))
		first, _ := errors.AsType[*queue.DamagedError](err)
		if !errors.Is(err, queue.ErrDamaged) || first.ID != "bad-1" {
			s.t.Fatalf("got %v, want the damage of bad-1", err)
		}
		want(s.t, "events", s.seen(), []string{"damaged bad-1", "damaged bad-2", "completed good"})
		want(s.t, "next", next.Sub(s.began), time.Hour)
	})
}

func TestRunUntilIdle(t *testing.T) {
	for _, c := range []struct {
		name           string
		prepare        func(s *fixture)
		next, counters string
	}{
		{"empty", func(*fixture) {}, "never", ""},
		{"one key", func(s *fixture) {
			s.put("mail", "a", "k")
			s.put("mail", "b", "k")
		}, "never", "claimed 2, completed 2"},
		{"due tomorrow", func(s *fixture) {
			s.enqueue("a")
			s.schedule("b", 24*time.Hour)
		}, "24h0m0s", "claimed 1, completed 1"},
		{"a due tick", func(s *fixture) {
			must(s.store.SetPeriodic(s.t.Context(), queue.Periodic{
				Queue: "mail", Name: "p", Every: time.Hour, Message: queue.Message{Payload: []byte(`"tick"`)},
			}))
			s.pass(90 * time.Minute)
		}, "2h0m0s", "claimed 1, completed 1"},
		{"an expired lease and a slow reap", func(s *fixture) {
			s.enqueue("a")
			s.claimElsewhere(time.Second)
			s.pass(time.Minute)
			s.tap.before = func(call string) error {
				if strings.HasPrefix(call, "reap") {
					time.Sleep(time.Second)
				}
				return nil
			}
		}, "never", "claimed 2, completed 1, reaped 1"},
		{"another worker's lease", func(s *fixture) {
			s.enqueue("a")
			s.claimElsewhere(time.Minute)
		}, "1m0s", "claimed 1"},
		{"paused", func(s *fixture) {
			s.enqueue("a")
			must(0, s.store.Pause(s.t.Context(), "mail", queue.PauseOptions{}))
		}, "never", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				c.prepare(s)
				began := time.Now()
				want(t, "next", s.untilIdle(s.t.Context(), Options{Concurrency: 2}, succeed), c.next)
				s.wantCounters(c.counters)
				if took := time.Since(began); took > 2*time.Second {
					t.Errorf("it waited for %v", took)
				}
			})
		})
	}
}

func TestRunUntilIdleWithinABudget(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a", "b", "c")
		ctx, cancel := context.WithTimeout(s.t.Context(), 15*time.Second)
		defer cancel()
		want(t, "next", s.untilIdle(ctx, Options{}, workFor(10*time.Second)), "20s")
		s.wantCounters("claimed 2, completed 2")
	})
}

// Each message is due again before the next one has had its turn.
func TestRunUntilIdleEndsWhenAllMessagesSnooze(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a", "b", "c", "d")
		s.untilIdle(s.t.Context(), Options{}, func(_ context.Context, m *Job[string]) error {
			s.note(m.ID)
			time.Sleep(30 * time.Second)
			return Snooze(time.Second)
		})
		want(t, "handled", s.noted(), []string{"a", "b", "c", "d"})
		want(t, "pending", s.status("mail").Pending, 4)
	})
}

func TestRunUntilIdleEndsWhenTheStoreKeepsFailing(t *testing.T) {
	for _, failing := range []string{"reap", "claim", "ack"} {
		t.Run(failing, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				s.enqueue("a")
				s.tap.before = func(call string) error {
					if strings.HasPrefix(call, failing) {
						return fmt.Errorf("no route: %w", queue.ErrUnavailable)
					}
					return nil
				}
				_, err := RunUntilIdle(s.t.Context(), queue.New[string](s.tap, "mail"), succeed, s.options(Options{}))
				if !errors.Is(err, queue.ErrUnavailable) {
					t.Errorf("got %v, want the outage", err)
				}
			})
		})
	}
}
