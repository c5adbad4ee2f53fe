package worker

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/queue"
)

// pool runs a pool whose handlers record "queue/id" and take one second.
func (s *fixture) pool(o Options, names []string, weights ...int) *runningWorker {
	p := s.options(Options{Concurrency: o.Concurrency})
	o.Observe, o.Logger = p.Observe, p.Logger
	o.Now = p.Now
	if o.Random == nil {
		o.Random = p.Random
	}
	pool := NewPool(s.tap, o)
	for i, name := range names {
		qo := Options{}
		if weights != nil {
			qo.Weight = weights[i]
		}
		Add(pool, queue.New[string](s.tap, name), func(ctx context.Context, m *Job[string]) error {
			s.note(name + "/" + m.Value)
			return sleep(ctx, time.Second)
		}, qo)
	}
	return s.run(pool.Run)
}

func TestStrictPool(t *testing.T) {
	withFixture(t, func(s *fixture) {
		for i := range 3 {
			s.put("low", fmt.Sprint(i), "")
		}
		w := s.pool(Options{StrictOrder: true}, []string{"high", "low"})
		s.pass(1500 * time.Millisecond) // low/1 is running
		s.put("high", "0", "")
		s.put("high", "1", "")
		s.pass(10 * time.Second)
		want(t, "order", s.noted(), []string{"low/0", "low/1", "high/0", "high/1", "low/2"})
		w.wantStop()
		for _, call := range s.tap.takeCalls() {
			if strings.Count(call, "claim") > 1 {
				t.Errorf("a strict pool claimed from two queues at once: %s", call)
			}
		}
	})
}

// A backlog in the first queue does not delay the second. A queue that was empty
// has not saved up turns either.
func TestPoolIsFairByDefault(t *testing.T) {
	withFixture(t, func(s *fixture) {
		for i := range 120 {
			s.put("mails", fmt.Sprint(i), "")
		}
		s.put("webhooks", "first", "")
		w := s.pool(Options{Concurrency: 8}, []string{"mails", "webhooks"})
		synctest.Wait()
		want(t, "the first webhook has started", s.status("webhooks").Processing, 1)
		s.pass(4500 * time.Millisecond)
		for i := range 120 {
			s.put("webhooks", fmt.Sprint(i), "")
		}
		before := s.status("mails").Counters.Claimed
		s.pass(5 * time.Second)
		if mails := s.status("mails").Counters.Claimed - before; mails < 19 || mails > 21 {
			t.Errorf("%d of the next 40 messages were mails, want half", mails)
		}
		w.wantStop()
	})
}

func TestConcurrencyOfOneQueue(t *testing.T) {
	for _, strict := range []bool{true, false} {
		withFixture(t, func(s *fixture) {
			pool := NewPool(s.tap, s.options(Options{Concurrency: 8, StrictOrder: strict}))
			Add(pool, queue.New[string](s.tap, "slow"), workFor(time.Minute), Options{Concurrency: 3})
			Add(pool, queue.New[string](s.tap, "fast"), workFor(time.Second), Options{})
			for i := range 10 {
				s.put("slow", fmt.Sprint(i), "")
			}
			w := s.run(pool.Run)
			s.pass(90 * time.Second)
			for i := range 10 {
				s.put("fast", fmt.Sprint(i), "")
			}
			synctest.Wait()
			want(t, "slow and fast handlers", []uint64{s.status("slow").Processing, s.status("fast").Processing}, []uint64{3, 5})
			s.pass(151 * time.Second)
			want(t, "slow messages after four minutes", s.status("slow").Counters.Completed, 10)
			if turns := s.turns.Load(); turns > 1000 {
				t.Errorf("the loop ran %d times while a queue was at its limit", turns)
			}
			w.wantStop()
		})
	}
}

// An idle pool uses one WaitDue call and one Reap call for all its queues.
func TestPoolWaitsInOneCall(t *testing.T) {
	withFixture(t, func(s *fixture) {
		w := s.pool(Options{Concurrency: 2}, []string{"x", "y", "z"})
		synctest.Wait()
		calls := s.tap.takeCalls()
		want(t, "last call", calls[len(calls)-1], "wait x y z")
		s.pass(time.Hour)
		for _, call := range s.tap.takeCalls() {
			if call != "reap x y z" {
				t.Errorf("call %q of an idle pool", call)
			}
		}
		s.put("y", "0", "")
		synctest.Wait()
		want(t, "order", s.noted(), []string{"y/0"})
		s.pass(2 * time.Second)
		w.wantStop()
	})
}

// Free slots are given out one by one, by weight, and claimed in one commit.
func TestWeightedPool(t *testing.T) {
	withFixture(t, func(s *fixture) {
		for i := range 20 {
			s.put("big", fmt.Sprint(i), "")
			s.put("small", fmt.Sprint(i), "")
		}
		w := s.pool(Options{Concurrency: 4}, []string{"big", "small"}, 3, 1)
		synctest.Wait()
		want(t, "store calls", s.tap.takeCalls(), []string{"reap big small", "claim big 3, claim small 1"})
		s.pass(3500 * time.Millisecond)
		w.wantStop()
		big, small := s.status("big").Counters.Completed, s.status("small").Counters.Completed
		want(t, "shares", [2]uint64{big, small}, [2]uint64{12, 4})
	})
}

// An empty queue's share goes to the other queues.
func TestWeightedPoolWithEmptyQueue(t *testing.T) {
	withFixture(t, func(s *fixture) {
		for i := range 8 {
			s.put("small", fmt.Sprint(i), "")
		}
		w := s.pool(Options{Concurrency: 4}, []string{"big", "small"}, 1000, 1)
		s.pass(1500 * time.Millisecond)
		want(t, "started", len(s.noted()), 8)
		w.wantStop()
	})
}

// Failing claims on one queue block neither settlements nor other queues.
func TestPoolWithQueueThatCannotBeClaimed(t *testing.T) {
	for _, strict := range []bool{true, false} {
		t.Run(fmt.Sprint("strict ", strict), func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				s.put("bad", "0", "")
				for i := range 40 {
					s.put("good", fmt.Sprint(i), "")
				}
				s.tap.before = func(call string) error {
					if strings.Contains(call, "claim bad") {
						return errDisk
					}
					return nil
				}
				w := s.pool(Options{Concurrency: 2, StrictOrder: strict}, []string{"bad", "good"})
				s.pass(10500 * time.Millisecond)
				if n := len(s.noted()); n < 18 {
					t.Errorf("%d handlers of the healthy queue started in 10 s, want at least 18", n)
				}
				s.tap.heal()
				s.pass(30 * time.Second)
				done := s.status("bad").Counters.Completed
				want(t, "final state of the failing queue", done, 1)
				w.wantStop()
			})
		})
	}
}

// Each queue has its own MaxExpiries.
func TestPoolReapsByMaxExpiries(t *testing.T) {
	withFixture(t, func(s *fixture) {
		pool := NewPool(s.tap, s.options(Options{}))
		for i, name := range []string{"x", "y", "z"} {
			s.put(name, "0", "")
			must(s.store.Claim(t.Context(), name, queue.ClaimOptions{Lease: time.Second}))
			Add(pool, queue.New[string](s.tap, name), func(context.Context, *Job[string]) error { return Snooze(time.Hour) },
				Options{Retry: RetryPolicy{MaxExpiries: []uint64{1, 5, 1}[i]}})
		}
		s.pass(2 * time.Second)
		w := s.run(pool.Run)
		synctest.Wait()
		want(t, "reapings", s.tap.takeCalls()[:2], []string{"reap x z", "reap y"})
		want(t, "reaped", s.seen(EventReaped), []string{"reaped 0", "reaped 0", "reaped 0"})
		want(t, "failed of x, y, z", [3]uint64{s.status("x").Failed, s.status("y").Failed, s.status("z").Failed}, [3]uint64{1, 0, 1})
		w.wantStop()
	})
}

func TestPoolRefusals(t *testing.T) {
	withFixture(t, func(s *fixture) {
		h := succeed
		mail := queue.New[string](s.tap, "mail")
		for _, c := range []struct {
			name string
			pool func() *Pool
			want string
		}{
			{"no queue", func() *Pool { return NewPool(s.tap, Options{}) }, "the pool has no queue; call Add"},
			{"no store", func() *Pool {
				pool := NewPool(nil, Options{})
				Add(pool, queue.New[string](nil, "mail"), h, Options{})
				return pool
			}, "store"},
			{"no handler", func() *Pool {
				pool := NewPool(s.tap, Options{})
				Add(pool, mail, nil, Options{})
				return pool
			}, "handler"},
			{"another store", func() *Pool {
				pool := NewPool(memory.New(nil), Options{})
				Add(pool, mail, h, Options{})
				return pool
			}, "different store"},
			{"the same queue twice", func() *Pool {
				pool := NewPool(s.tap, Options{})
				Add(pool, mail, h, Options{})
				Add(pool, mail, h, Options{})
				return pool
			}, "already"},
			{"an option of the whole pool", func() *Pool {
				pool := NewPool(s.tap, Options{})
				Add(pool, mail, h, Options{StrictOrder: true})
				return pool
			}, "StrictOrder applies to the whole pool"},
			{"more slots than the pool has", func() *Pool {
				pool := NewPool(s.tap, Options{})
				Add(pool, mail, h, Options{Concurrency: 2})
				return pool
			}, "pass at least 2 to NewPool"},
			{"a weight in a strict pool", func() *Pool {
				pool := NewPool(s.tap, Options{StrictOrder: true})
				Add(pool, mail, h, Options{Weight: 2})
				return pool
			}, "Weight has no effect with StrictOrder"},
			{"a bad name", func() *Pool {
				pool := NewPool(s.tap, Options{})
				Add(pool, queue.New[string](s.tap, "a//b"), h, Options{})
				return pool
			}, "a//b"},
		} {
			err := c.pool().Run(t.Context())
			if !errors.Is(err, queue.ErrInvalid) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: got %v, want ErrInvalid that names it", c.name, err)
			}
		}
	})
}
