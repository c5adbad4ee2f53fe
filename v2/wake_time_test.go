//go:build unix

package holdfast_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/notify"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

// wakeLater returns a message that is due after the given delay.
func wakeLater(sc *wakeFixture, id string, after time.Duration) queue.Message {
	m := small(id)
	m.NotBefore = sc.clock.Now().Wall.Add(after)
	return m
}

// A waiter wakes exactly when a message is due, and does not read before then.
func TestDueTimeWakes(t *testing.T) {
	for _, o := range []holdfast.Options{{}, *storetest.Options(seam.Options{PollOff: true})} {
		withWakeFixture(t, o, func(t *testing.T, sc *wakeFixture) {
			const after = time.Hour + 123*time.Millisecond
			mustEnqueue(t, sc.Store, "mail", wakeLater(sc, "late", 3*time.Hour), wakeLater(sc, "early", after))
			mustEnqueue(t, sc.Store, "other", wakeLater(sc, "a", time.Minute))
			begin := time.Now()
			mustDo(t, sc.WaitDue(t.Context(), "mail", "missing"))
			if got := time.Since(begin); got != after {
				t.Errorf("woken after %v, want %v", got, after)
			}
			sc.counted(t, "reads", &storetest.Inside(sc.Store).Wake.Checks, 2)
			if !storetest.Seams(&o).PollOff {
				sc.counted(t, "polls", &storetest.Inside(sc.Store).Wake.Polls, int64(after/notify.PollWithEvents))
			}
			if got := mustClaim(t, sc.Store, "mail", queue.ClaimOptions{})[0].Receipt.ID; got != "early" {
				t.Errorf("claimed %s", got)
			}
			begin = time.Now()
			d := mustClaim(t, sc.Store, "other", queue.ClaimOptions{})[0]
			mustDo(t, sc.Release(t.Context(), d.Receipt, queue.ReleaseOptions{Delay: time.Minute}))
			mustDo(t, sc.WaitDue(t.Context(), "other"))
			if got := time.Since(begin); got != time.Minute {
				t.Errorf("woken after %v, want a minute", got)
			}
		})
	}
}

// Adding or removing the earliest message resets the timer.
func TestDueTimeMoves(t *testing.T) {
	withWakeFixture(t, *storetest.Options(seam.Options{PollOff: true}), func(t *testing.T, sc *wakeFixture) {
		mustEnqueue(t, sc.Store, "mail", wakeLater(sc, "a", time.Hour))
		begin := time.Now()
		wait := sc.due(t.Context())
		sc.parked(t, wait)
		mustEnqueue(t, sc.Store, "mail", wakeLater(sc, "b", time.Minute))
		sc.parked(t, wait)
		_, err := sc.Clear(t.Context(), "mail", queue.ClearOptions{})
		mustDo(t, err)
		sc.parked(t, wait)
		mustEnqueue(t, sc.Store, "mail", wakeLater(sc, "c", 2*time.Hour))
		mustDo(t, <-wait)
		if got := time.Since(begin); got != 2*time.Hour {
			t.Errorf("woken after %v, want two hours", got)
		}
		sc.counted(t, "reads", &storetest.Inside(sc.Store).Wake.Checks, 1+3+1)
	})
}

// The next poll detects a clock step in either direction, and the waiter reads
// the store again.
func TestClockIsSet(t *testing.T) {
	withWakeFixture(t, holdfast.Options{}, func(t *testing.T, sc *wakeFixture) {
		mustEnqueue(t, sc.Store, "mail", wakeLater(sc, "a", time.Hour))
		wait := sc.due(t.Context(), "mail")
		sc.pass(t, 10*time.Minute, wait)
		sc.clock.set.Store(int64(time.Hour))
		sc.pass(t, notify.PollWithEvents-1, wait)
		sc.pass(t, 1)
		sc.over(t, wait)
		sc.counted(t, "reads", &storetest.Inside(sc.Store).Wake.Checks, 2)
	})
	withWakeFixture(t, holdfast.Options{}, func(t *testing.T, sc *wakeFixture) {
		mustEnqueue(t, sc.Store, "mail", wakeLater(sc, "a", time.Hour))
		begin := time.Now()
		wait := sc.due(t.Context(), "mail")
		sc.parked(t, wait)
		sc.clock.set.Store(-int64(time.Hour))
		sc.pass(t, notify.PollWithEvents, wait)
		sc.counted(t, "reads after the step", &storetest.Inside(sc.Store).Wake.Checks, 2)
		mustDo(t, <-wait)
		if got := time.Since(begin); got != 2*time.Hour {
			t.Errorf("woken after %v, want two hours", got)
		}
		sc.counted(t, "reads", &storetest.Inside(sc.Store).Wake.Checks, 3)
	})
}

// An idle wait costs one stat per poll.
func TestIdleWaitDoesNothing(t *testing.T) {
	for _, c := range []struct {
		name   string
		refuse error
		every  time.Duration
	}{{"with a watch", nil, notify.PollWithEvents}, {"without", errors.ErrUnsupported, notify.PollWithoutEvents}} {
		t.Run(c.name, func(t *testing.T) {
			withWakeFixture(t, holdfast.Options{}, func(t *testing.T, sc *wakeFixture) {
				sc.fs.refuse = c.refuse
				mustEnqueue(t, sc.Store, "mail", wakeLater(sc, "a", 100*time.Hour))
				ctx, cancel := context.WithCancel(t.Context())
				waits := []<-chan error{sc.due(ctx, "mail"), sc.due(ctx), sc.due(ctx, "other")}
				sc.parked(t, waits...)
				sc.ops.Arm(faultfs.Plan{Reads: true})
				const idle = time.Hour
				sc.pass(t, idle, waits...)
				polls := int(idle / c.every)
				sc.counted(t, "reads", &storetest.Inside(sc.Store).Wake.Checks, int64(len(waits)))
				sc.counted(t, "wake-ups", &storetest.Inside(sc.Store).Wake.Wakes, 0)
				sc.counted(t, "polls", &storetest.Inside(sc.Store).Wake.Polls, int64(polls))
				if all, stats := sc.ops.Count(), sc.ops.Count(fsguard.OpStat); all != polls || stats != polls {
					t.Errorf("%d operations, %d of them a stat; want %d", all, stats, polls)
				}
				cancel()
				for _, c := range waits {
					if err := <-c; !errors.Is(err, context.Canceled) {
						t.Errorf("wait: %v", err)
					}
				}

				synctest.Wait()
				sc.pass(t, idle)
				sc.counted(t, "polls", &storetest.Inside(sc.Store).Wake.Polls, int64(polls))
			})
		})
	}
}

// The watch is open only while there are waiters.
func TestLastWaiterClosesWatch(t *testing.T) {
	withWakeFixture(t, holdfast.Options{}, func(t *testing.T, sc *wakeFixture) {
		for round := range 3 {
			ctx, cancel := context.WithCancel(t.Context())
			waits := []<-chan error{sc.due(ctx, "mail"), sc.due(t.Context(), "mail")}
			sc.parked(t, waits...)
			watcher, n := sc.fs.last()
			if n != round+1 || watcher.closes.Load() != 0 {
				t.Fatalf("round %d: %d watches, the last closed %d times", round, n, watcher.closes.Load())
			}
			cancel()
			if err := <-waits[0]; !errors.Is(err, context.Canceled) {
				t.Errorf("wait: %v", err)
			}
			sc.parked(t, waits[1])
			if watcher.closes.Load() != 0 {
				t.Error("the watch was closed during a wait")
			}
			mustEnqueue(t, sc.Store, "mail", small("a"))
			sc.over(t, waits[1])
			if watcher.closes.Load() != 1 {
				t.Errorf("the watch was closed %d times", watcher.closes.Load())
			}
			_, err := sc.Clear(t.Context(), "mail", queue.ClearOptions{})
			mustDo(t, err)
		}
	})
}

// Close ends every wait and leaks no watch or goroutine.
func TestCloseReleasesWaits(t *testing.T) {
	withWakeFixture(t, holdfast.Options{}, func(t *testing.T, sc *wakeFixture) {
		mustEnqueue(t, sc.Store, "busy", small("a"))
		var waits []<-chan error
		for range 5 {
			waits = append(waits, sc.due(t.Context(), "mail"), wakeGo(func() error {
				return second(sc.Wait(t.Context(), queue.WaitOptions{Queues: []string{"busy"}}))
			}))
		}
		sc.parked(t, waits...)
		held, err := disk.Acquire(storetest.Inside(sc.other(t)).Session.Handles, fsguard.Exclusive) // blocks the next read
		mustDo(t, err)
		synctest.Wait()
		storetest.Inside(sc.Store).Wake.WakeAll()
		waits = append(waits, sc.due(t.Context(), "mail"))
		synctest.Wait()
		mustDo(t, sc.Close())
		for i, c := range waits {
			if err := <-c; !errors.Is(err, queue.ErrClosed) {
				t.Errorf("wait %d: %v", i, err)
			}
		}
		watcher, n := sc.fs.last()
		if n != 1 || watcher.closes.Load() != 1 {
			t.Errorf("%d watches, the last closed %d times", n, watcher.closes.Load())
		}
		storetest.WantError(t, "a wait on a closed store", sc.WaitDue(t.Context()), queue.ErrClosed, "")
		if _, n := sc.fs.last(); n != 1 {
			t.Error("a closed store created a watcher")
		}
		held.Release()
		mustDo(t, sc.Close())
	})
}
