//go:build unix

package holdfast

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
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/notify"
)

// A commit wakes its own handle's waiters once, without a watch or polling.
func TestCommitsWake(t *testing.T) {
	for _, c := range []struct {
		name   string
		before func(t *testing.T, sc *wakeFixture) queue.Receipt
		do     func(ctx context.Context, sc *wakeFixture, r queue.Receipt) error
		due    bool
	}{
		{"enqueue", nil, func(ctx context.Context, sc *wakeFixture, _ queue.Receipt) error {
			return second(sc.Enqueue(ctx, "mail", small("a")))
		}, true},
		{"enqueue in another queue", nil, func(ctx context.Context, sc *wakeFixture, _ queue.Receipt) error {
			return second(sc.Enqueue(ctx, "other", small("a")))
		}, false},
		{"enqueue for later", nil, func(ctx context.Context, sc *wakeFixture, _ queue.Receipt) error {
			m := small("a")
			m.NotBefore = sc.clock.Now().Wall.Add(time.Hour)
			return second(sc.Enqueue(ctx, "mail", m))
		}, false},
		{"release", wakeClaimed, func(ctx context.Context, sc *wakeFixture, r queue.Receipt) error {
			return sc.Release(ctx, r, queue.ReleaseOptions{})
		}, true},
		{"ack", wakeClaimed, func(ctx context.Context, sc *wakeFixture, r queue.Receipt) error { return sc.Ack(ctx, r) }, false},
		{"resume", func(t *testing.T, sc *wakeFixture) queue.Receipt {
			mustDo(t, sc.Pause(t.Context(), "mail"))
			mustEnqueue(t, sc.Store, "mail", small("a"))
			return queue.Receipt{}
		}, func(ctx context.Context, sc *wakeFixture, _ queue.Receipt) error { return sc.Resume(ctx, "mail") }, true},
		{"recovery", func(t *testing.T, sc *wakeFixture) queue.Receipt { return queue.Receipt{} },
			func(ctx context.Context, sc *wakeFixture, _ queue.Receipt) error {
				sc.disk.WriteRaw(inSim(disk.LockFile), disk.EncodeOwner(disk.NewOwner(namedToken("dead"), sc.clock.Now())))
				return second(sc.Recover(ctx))
			}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			withWakeFixture(t, Options{pollOff: true}, func(t *testing.T, sc *wakeFixture) {
				sc.fs.refuse = errors.ErrUnsupported
				var r queue.Receipt
				if c.before != nil {
					r = c.before(t, sc)
				}
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				wait := sc.due(ctx, "mail")
				sc.parked(t, wait)
				sc.counted(t, "reads", &sc.wake.Checks, 1)
				mustDo(t, c.do(ctx, sc, r))
				if c.due {
					sc.over(t, wait)
				} else {
					sc.parked(t, wait)
				}
				sc.counted(t, "reads", &sc.wake.Checks, 2)
				sc.counted(t, "wake-ups", &sc.wake.Wakes, 1)
			})
		})
	}
}

func wakeClaimed(t *testing.T, sc *wakeFixture) queue.Receipt {
	t.Helper()
	mustEnqueue(t, sc.Store, "mail", small("a"))
	return mustClaim(t, sc.Store, "mail", queue.ClaimOptions{})[0].Receipt
}

// An uncertain commit wakes waiters, whose next read resolves it.
func TestUncertainCommitWakes(t *testing.T) {
	withWakeFixture(t, Options{pollOff: true}, func(t *testing.T, sc *wakeFixture) {
		wait := sc.due(t.Context(), "mail")
		sc.parked(t, wait)
		renamed := false
		sc.ops.Arm(faultfs.FailMatching(func(op fsguard.Op, path string) bool {
			renamed = renamed || isCommitPoint(op, path)
			return renamed && op == fsguard.OpSyncDir
		}, syscall.EIO, 1))
		_, err := sc.Enqueue(t.Context(), "mail", small("a"))
		wantError(t, "enqueue", err, queue.ErrUncertain, "")
		sc.over(t, wait)
		mustClaim(t, sc.Store, "mail", queue.ClaimOptions{})
	})
}

// A commit that both the handle and the watch report causes one read.
func TestOneReadPerCommit(t *testing.T) {
	withWakeFixture(t, Options{}, func(t *testing.T, sc *wakeFixture) {
		wait := sc.due(t.Context(), "mail")
		sc.parked(t, wait)
		reported, _ := sc.fs.last()
		// The event comes at the rename, long before the commit is durable.
		renamed := false
		sc.ops.Arm(watch(func(op fsguard.Op, path string) {
			switch {
			case isCommitPoint(op, path):
				renamed = true
				reported.signal()
			case op == fsguard.OpSyncDir && renamed:
				renamed = false
				waitFor(sc.Store, 1)
			}
		}))
		mustEnqueue(t, sc.Store, "other", small("a"))
		sc.parked(t, wait)
		sc.counted(t, "reads", &sc.wake.Checks, 2)
		mustEnqueue(t, sc.Store, "mail", small("a"))
		sc.over(t, wait)
		sc.counted(t, "reads", &sc.wake.Checks, 3)
	})
}

// Waiters are woken only when the commit is durable.
func TestNoWakeupBeforeTheLastSync(t *testing.T) {
	withWakeFixture(t, Options{pollOff: true}, func(t *testing.T, sc *wakeFixture) {
		sc.fs.refuse = errors.ErrUnsupported
		wait := sc.due(t.Context(), "mail")
		sc.parked(t, wait)
		renamed, synced := false, 0
		sc.ops.Arm(watch(func(op fsguard.Op, path string) {
			switch {
			case isCommitPoint(op, path):
				renamed = true
			case op == fsguard.OpSyncDir && renamed:
				renamed = false
				synced++
				synctest.Wait()
				sc.counted(t, "wake-ups", &sc.wake.Wakes, 0)
			}
		}))
		mustEnqueue(t, sc.Store, "mail", small("a"))
		sc.over(t, wait)
		sc.counted(t, "wake-ups", &sc.wake.Wakes, 1)
		if synced != 1 {
			t.Errorf("%d last syncs, want 1", synced)
		}
	})
}

// Waiters install the watch, read and then block. No commit between those steps
// is missed.
func TestWatchThenReadThenBlock(t *testing.T) {
	t.Run("a read waits for the watch", func(t *testing.T) {
		withWakeFixture(t, Options{pollOff: true}, func(t *testing.T, sc *wakeFixture) {
			installed := make(chan struct{})
			sc.fs.onWatch = func() { <-installed }
			waits := []<-chan error{sc.due(t.Context(), "mail"), sc.due(t.Context(), "mail")}
			sc.parked(t, waits...)
			sc.counted(t, "reads", &sc.wake.Checks, 0)
			mustEnqueue(t, sc.other(t), "mail", small("a"))
			close(installed)
			sc.over(t, waits...)
		})
	})
	t.Run("between read and blocking", func(t *testing.T) {
		withWakeFixture(t, Options{pollOff: true}, func(t *testing.T, sc *wakeFixture) {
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
			sc.counted(t, "reads", &sc.wake.Checks, 2)
		})
	})
}

// A notification between the read and blocking causes another read, unless it is
// for the commit that was just read.
func TestNotifiedBeforeBlocking(t *testing.T) {
	one, two := namedToken("one"), namedToken("two")
	for _, c := range []struct {
		name     string
		reported []disk.Token
		saw      disk.Token
		want     bool // reads again
	}{
		{"nothing", nil, one, false},
		{"the commit that it saw", []disk.Token{one}, one, false},
		{"the same one twice", []disk.Token{one, one}, one, false},
		{"another commit", []disk.Token{two}, one, true},
		{"that commit and another", []disk.Token{one, two}, one, true},
		{"another and then that", []disk.Token{two, one}, one, true},
		{"an event", []disk.Token{{}}, one, true},
		{"an event and that commit", []disk.Token{{}, one}, one, true},
		{"that commit and an event", []disk.Token{one, {}}, one, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			withWakeFixture(t, Options{pollOff: true}, func(t *testing.T, sc *wakeFixture) {
				ctx, cancel := context.WithCancel(t.Context())
				p, err := sc.wake.Join()
				mustDo(t, err)
				defer sc.wake.Leave(p)
				for _, commit := range c.reported {
					sc.wake.Committed(commit)
				}
				wait := wakeGo(func() error { return sc.wake.Wait(ctx, p, notify.Observed{Commit: c.saw}) })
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
