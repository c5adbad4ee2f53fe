//go:build unix

package holdfast

import (
	"errors"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/v2/internal/notify"
)

// A lost watch is replaced before the next read. If that fails, the notifier
// polls every second and retries every 30 seconds.
func TestLostWatch(t *testing.T) {
	withWakeFixture(t, Options{}, func(t *testing.T, sc *wakeFixture) {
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
		sc.counted(t, "reads", &sc.wake.Checks, 2)

		// The poll detects a watch that was lost silently.
		second.lost.Store(true)
		sc.fs.refuseWith(syscall.EMFILE)
		sc.pass(t, notify.PollWithEvents, wait)
		sc.counted(t, "polls", &sc.wake.Polls, 1)
		sc.counted(t, "reads", &sc.wake.Checks, 3)
		if second.closes.Load() != 1 {
			t.Error("the second watch is not closed")
		}
		sc.pass(t, notify.PollWithEvents-1, wait)
		sc.counted(t, "polls", &sc.wake.Polls, 1+29)
		sc.counted(t, "watches tried", &sc.wake.Watches, 3)
		sc.counted(t, "reads", &sc.wake.Checks, 3)
		sc.fs.refuseWith(nil)
		sc.pass(t, 1, wait)
		sc.counted(t, "watches tried", &sc.wake.Watches, 4)
		sc.counted(t, "reads", &sc.wake.Checks, 4) // a new watch causes a read
		sc.pass(t, notify.PollWithEvents, wait)
		sc.counted(t, "polls", &sc.wake.Polls, 1+30+1)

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
			withWakeFixture(t, Options{}, func(t *testing.T, sc *wakeFixture) {
				sc.fs.refuse, sc.fs.unreliable = c.refuse, c.unreliable
				wait := sc.due(t.Context(), "mail")
				sc.parked(t, wait)
				sc.pass(t, time.Minute, wait)
				sc.counted(t, "reads", &sc.wake.Checks, 1)
				sc.counted(t, "polls", &sc.wake.Polls, int64(time.Minute/c.every))
				mustEnqueue(t, sc.other(t), "mail", small("a"))
				sc.pass(t, c.every-1, wait)
				sc.pass(t, 1)
				sc.over(t, wait)
				sc.counted(t, "reads", &sc.wake.Checks, 2)
				sc.counted(t, "watches tried", &sc.wake.Watches, int64(c.tried))
			})
		})
	}
}
