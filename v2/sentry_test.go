//go:build unix

package holdfast

import (
	"errors"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/v2/internal/notify"
)

// A watch that was lost is closed and another made before anybody looks; while none
// can be made, the poll goes by the second and tries again every 30.
func TestLostWatch(t *testing.T) {
	bubble(t, Options{}, func(t *testing.T, sc *wakeScene) {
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
		sc.counted(t, "looks", &sc.wake.Checks, 2)

		// What nobody told of is found by the poll.
		second.lost.Store(true)
		sc.fs.refuseWith(syscall.EMFILE)
		sc.pass(t, notify.PollWithEvents, wait)
		sc.counted(t, "polls", &sc.wake.Polls, 1)
		sc.counted(t, "looks", &sc.wake.Checks, 3)
		if second.closes.Load() != 1 {
			t.Error("the second watch is not closed")
		}
		sc.pass(t, notify.PollWithEvents-1, wait)
		sc.counted(t, "polls", &sc.wake.Polls, 1+29)
		sc.counted(t, "watches tried", &sc.wake.Watches, 3)
		sc.counted(t, "looks", &sc.wake.Checks, 3)
		sc.fs.refuseWith(nil)
		sc.pass(t, 1, wait)
		sc.counted(t, "watches tried", &sc.wake.Watches, 4)
		sc.counted(t, "looks", &sc.wake.Checks, 4) // armed anew, so looked anew
		sc.pass(t, notify.PollWithEvents, wait)
		sc.counted(t, "polls", &sc.wake.Polls, 1+30+1)

		third, _ := sc.fs.last()
		mustEnqueue(t, sc.other(t), "mail", small("a"))
		sc.parked(t, wait)
		third.signal()
		sc.over(t, wait)
	})
}

// Without a watch another process's commit is found by the poll, within a second,
// and where there can never be one nobody tries again. A watch that is not sure is
// polled behind as often.
func TestPollFindsACommit(t *testing.T) {
	for _, c := range []struct {
		name   string
		refuse error
		unsure bool
		every  time.Duration
		tried  int
	}{
		{"no events here", errors.ErrUnsupported, false, notify.PollWithoutEvents, 1},
		{"refused", syscall.ENOSPC, false, notify.PollWithoutEvents, 3},
		{"a watch that is not sure", nil, true, notify.PollWithoutEvents, 1},
		{"a watch that is sure and tells nothing", nil, false, notify.PollWithEvents, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			bubble(t, Options{}, func(t *testing.T, sc *wakeScene) {
				sc.fs.refuse, sc.fs.unsure = c.refuse, c.unsure
				wait := sc.due(t.Context(), "mail")
				sc.parked(t, wait)
				sc.pass(t, time.Minute, wait)
				sc.counted(t, "looks", &sc.wake.Checks, 1)
				sc.counted(t, "polls", &sc.wake.Polls, int64(time.Minute/c.every))
				mustEnqueue(t, sc.other(t), "mail", small("a"))
				sc.pass(t, c.every-1, wait)
				sc.pass(t, 1)
				sc.over(t, wait)
				sc.counted(t, "looks", &sc.wake.Checks, 2)
				sc.counted(t, "watches tried", &sc.wake.Watches, int64(c.tried))
			})
		})
	}
}
