//go:build unix

package holdfast_test

import (
	"context"
	"errors"
	"syscall"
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

// An uncertain commit wakes waiters, whose next read resolves it.
func TestUncertainCommitWakes(t *testing.T) {
	withWakeFixture(t, *storetest.Options(seam.Options{PollOff: true}), func(t *testing.T, sc *wakeFixture) {
		wait := sc.due(t.Context(), "mail")
		sc.parked(t, wait)
		renamed := false
		sc.ops.Arm(faultfs.FailMatching(func(op fsguard.Op, path string) bool {
			renamed = renamed || storetest.IsCommitPoint(op, path)
			return renamed && op == fsguard.OpSyncDir
		}, syscall.EIO, 1))
		_, err := sc.Enqueue(t.Context(), "mail", small("a"))
		storetest.WantError(t, "enqueue", err, queue.ErrUncertain, "")
		sc.over(t, wait)
		mustClaim(t, sc.Store, "mail", queue.ClaimOptions{})
	})
}

// A commit that both the handle and the watch report causes one read.
func TestOneReadPerCommit(t *testing.T) {
	withWakeFixture(t, holdfast.Options{}, func(t *testing.T, sc *wakeFixture) {
		wait := sc.due(t.Context(), "mail")
		sc.parked(t, wait)
		reported, _ := sc.fs.last()
		// The event comes at the rename, long before the commit is durable.
		renamed := false
		sc.ops.Arm(storetest.Watch(func(op fsguard.Op, path string) {
			switch {
			case storetest.IsCommitPoint(op, path):
				renamed = true
				reported.signal()
			case op == fsguard.OpSyncDir && renamed:
				renamed = false
				storetest.WaitFor(sc.Store, 1)
			}
		}))
		mustEnqueue(t, sc.Store, "other", small("a"))
		sc.parked(t, wait)
		sc.counted(t, "reads", &storetest.Inside(sc.Store).Wake.Checks, 2)
		mustEnqueue(t, sc.Store, "mail", small("a"))
		sc.over(t, wait)
		sc.counted(t, "reads", &storetest.Inside(sc.Store).Wake.Checks, 3)
	})
}

// Waiters are woken only when the commit is durable.
func TestNoWakeupBeforeTheLastSync(t *testing.T) {
	withWakeFixture(t, *storetest.Options(seam.Options{PollOff: true}), func(t *testing.T, sc *wakeFixture) {
		sc.fs.refuse = errors.ErrUnsupported
		wait := sc.due(t.Context(), "mail")
		sc.parked(t, wait)
		renamed, synced := false, 0
		sc.ops.Arm(storetest.Watch(func(op fsguard.Op, path string) {
			switch {
			case storetest.IsCommitPoint(op, path):
				renamed = true
			case op == fsguard.OpSyncDir && renamed:
				renamed = false
				synced++
				synctest.Wait()
				sc.counted(t, "wake-ups", &storetest.Inside(sc.Store).Wake.Wakes, 0)
			}
		}))
		mustEnqueue(t, sc.Store, "mail", small("a"))
		sc.over(t, wait)
		sc.counted(t, "wake-ups", &storetest.Inside(sc.Store).Wake.Wakes, 1)
		if synced != 1 {
			t.Errorf("%d last syncs, want 1", synced)
		}
	})
}

// Waiters install the watch, read and then block. No commit between those steps
// is missed.
func TestWatchThenReadThenBlock(t *testing.T) {
	t.Run("a read waits for the watch", func(t *testing.T) {
		withWakeFixture(t, *storetest.Options(seam.Options{PollOff: true}), func(t *testing.T, sc *wakeFixture) {
			installed := make(chan struct{})
			sc.fs.onWatch = func() { <-installed }
			waits := []<-chan error{sc.due(t.Context(), "mail"), sc.due(t.Context(), "mail")}
			sc.parked(t, waits...)
			sc.counted(t, "reads", &storetest.Inside(sc.Store).Wake.Checks, 0)
			mustEnqueue(t, sc.other(t), "mail", small("a"))
			close(installed)
			sc.over(t, waits...)
		})
	})
	t.Run("between read and blocking", func(t *testing.T) {
		withWakeFixture(t, *storetest.Options(seam.Options{PollOff: true}), func(t *testing.T, sc *wakeFixture) {
			other, first := sc.other(t), true
			committed := make(chan struct{})
			sc.ops.Arm(hookAt(fsguard.OpUnlock, disk.LockFile, func() {
				if !first {
					return
				}
				first = false
				watch, _ := sc.fs.last()
				go func() { // blocks until the read releases the lock
					mustEnqueue(t, other, "mail", small("a"))
					watch.signal()
					close(committed)
				}()
			}))
			sc.over(t, sc.due(t.Context(), "mail"))
			<-committed
			sc.counted(t, "reads", &storetest.Inside(sc.Store).Wake.Checks, 2)
		})
	})
}

// A notification between the read and blocking causes another read, unless it is
// for the commit that was just read.
func TestNotifiedBeforeBlocking(t *testing.T) {
	one, two := storetest.NamedToken("one"), storetest.NamedToken("two")
	for _, c := range []struct {
		name     string
		reported []disk.Token
		saw      disk.Token
		want     bool // reads again
	}{
		{"nothing", nil, one, false},
		{"the observed commit", []disk.Token{one}, one, false},
		{"the observed commit twice", []disk.Token{one, one}, one, false},
		{"another commit", []disk.Token{two}, one, true},
		{"the observed commit, then another", []disk.Token{one, two}, one, true},
		{"another commit, then the observed one", []disk.Token{two, one}, one, true},
		{"an event", []disk.Token{{}}, one, true},
		{"an event, then the observed commit", []disk.Token{{}, one}, one, true},
		{"the observed commit, then an event", []disk.Token{one, {}}, one, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			withWakeFixture(t, *storetest.Options(seam.Options{PollOff: true}), func(t *testing.T, sc *wakeFixture) {
				ctx, cancel := context.WithCancel(t.Context())
				p, err := storetest.Inside(sc.Store).Wake.Join()
				mustDo(t, err)
				defer storetest.Inside(sc.Store).Wake.Leave(p)
				for _, commit := range c.reported {
					storetest.Inside(sc.Store).Wake.Committed(commit)
				}
				wait := wakeGo(func() error { return storetest.Inside(sc.Store).Wake.Wait(ctx, p, notify.Observed{Commit: c.saw}) })
				if c.want {
					sc.over(t, wait)
				} else {
					sc.parked(t, wait)
				}
				cancel()
			})
		})
	}
}

// A lost watch is replaced before the next read. If that fails, the notifier
// polls every second and retries every 30 seconds.
func TestLostWatch(t *testing.T) {
	withWakeFixture(t, holdfast.Options{}, func(t *testing.T, sc *wakeFixture) {
		wait := sc.due(t.Context(), "mail")
		sc.parked(t, wait)
		first, _ := sc.fs.last()
		first.lost.Store(true)
		first.signal()
		sc.parked(t, wait)
		second, n := sc.fs.last()
		if n != 2 || first.closes.Load() != 1 || second.closes.Load() != 0 {
			t.Fatalf("%d watches; the first closed %d times, the second %d", n, first.closes.Load(), second.closes.Load())
		}
		sc.counted(t, "reads", &storetest.Inside(sc.Store).Wake.Checks, 2)

		// The poll detects a watch that was lost silently.
		second.lost.Store(true)
		sc.fs.refuseWith(syscall.EMFILE)
		sc.pass(t, notify.PollWithEvents, wait)
		sc.counted(t, "polls", &storetest.Inside(sc.Store).Wake.Polls, 1)
		sc.counted(t, "reads", &storetest.Inside(sc.Store).Wake.Checks, 3)
		if second.closes.Load() != 1 {
			t.Error("the second watch is not closed")
		}
		sc.pass(t, notify.PollWithEvents-1, wait)
		sc.counted(t, "polls", &storetest.Inside(sc.Store).Wake.Polls, 1+29)
		sc.counted(t, "watches tried", &storetest.Inside(sc.Store).Wake.Watches, 3)
		sc.counted(t, "reads", &storetest.Inside(sc.Store).Wake.Checks, 3)
		sc.fs.refuseWith(nil)
		sc.pass(t, 1, wait)
		sc.counted(t, "watches tried", &storetest.Inside(sc.Store).Wake.Watches, 4)
		sc.counted(t, "reads", &storetest.Inside(sc.Store).Wake.Checks, 4) // a new watch causes a read
		sc.pass(t, notify.PollWithEvents, wait)
		sc.counted(t, "polls", &storetest.Inside(sc.Store).Wake.Polls, 1+30+1)

		third, _ := sc.fs.last()
		mustEnqueue(t, sc.other(t), "mail", small("a"))
		sc.parked(t, wait)
		third.signal()
		sc.over(t, wait)
	})
}

// Polling finds another process's commit if the watch is missing or silent. An
// unsupported watch is not retried.
func TestPollFindsACommit(t *testing.T) {
	for _, c := range []struct {
		name       string
		refuse     error
		unreliable bool
		every      time.Duration
		tried      int
	}{
		{"no events here", errors.ErrUnsupported, false, notify.PollWithoutEvents, 1},
		{"refused", syscall.ENOSPC, false, notify.PollWithoutEvents, 3},
		{"unreliable watch", nil, true, notify.PollWithoutEvents, 1},
		{"silent watch", nil, false, notify.PollWithEvents, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			withWakeFixture(t, holdfast.Options{}, func(t *testing.T, sc *wakeFixture) {
				sc.fs.refuse, sc.fs.unreliable = c.refuse, c.unreliable
				wait := sc.due(t.Context(), "mail")
				sc.parked(t, wait)
				sc.pass(t, time.Minute, wait)
				sc.counted(t, "reads", &storetest.Inside(sc.Store).Wake.Checks, 1)
				sc.counted(t, "polls", &storetest.Inside(sc.Store).Wake.Polls, int64(time.Minute/c.every))
				mustEnqueue(t, sc.other(t), "mail", small("a"))
				sc.pass(t, c.every-1, wait)
				sc.pass(t, 1)
				sc.over(t, wait)
				sc.counted(t, "reads", &storetest.Inside(sc.Store).Wake.Checks, 2)
				sc.counted(t, "watches tried", &storetest.Inside(sc.Store).Wake.Watches, int64(c.tried))
			})
		})
	}
}
