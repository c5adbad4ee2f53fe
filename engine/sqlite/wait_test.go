package sqlite

import (
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ncruces/go-sqlite3"
	"github.com/ncruces/go-sqlite3/driver"

	"example.com/holdfast/queue"
)

type fakeEvents struct {
	written chan struct{}
	closed  chan struct{}
	once    sync.Once
}

func (e *fakeEvents) wait(d time.Duration) (bool, error) {
	select {
	case <-e.written:
		return true, nil
	case <-time.After(d):
		return false, nil
	case <-e.closed:
		return false, os.ErrClosed
	}
}

func (e *fakeEvents) close() { e.once.Do(func() { close(e.closed) }) }

func watchFakeEvents(s *Store) *fakeEvents {
	events := &fakeEvents{written: make(chan struct{}), closed: make(chan struct{})}
	w := &s.db.watcher
	w.start.Do(func() { w.running.Go(func() { s.db.pollAfterWrites(events) }) })
	return events
}

func TestCommitThatAppearsAfterItsEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore(t, nil)
		events := watchFakeEvents(s)
		w := &s.db.watcher
		woken := background(func() error { return s.WaitDue(t.Context(), "q") })

		time.Sleep(2 * time.Minute)
		w.polls.Store(0)
		time.Sleep(time.Minute)
		if polls := w.polls.Load(); polls < 1 || polls > 2 {
			t.Errorf("%d polls in an idle minute", polls)
		}

		const fsync = 300 * time.Millisecond
		events.written <- struct{}{}
		time.Sleep(fsync)
		must(t, openStore(t, s.db.path, nil).add("a"))
		committed := time.Now()
		must(t, <-woken)
		if late := time.Since(committed); late > fsync {
			t.Errorf("woken %v after the commit", late)
		}
	})
}

func TestPollsRunOneStatementAndCheckEverySecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var statements atomic.Int64
		db, err := driver.Open(dsn(newPath(t)), func(c *sqlite3.Conn) error {
			return c.Trace(sqlite3.TRACE_STMT, func(sqlite3.TraceEvent, any, any) error {
				statements.Add(1)
				return nil
			})
		})
		must(t, err)
		db.SetMaxOpenConns(1)
		const interval = 50 * time.Millisecond
		s := openOn(t, db, &Options{PollInterval: interval, CloseDB: true})
		woken := background(func() error { return s.WaitDue(t.Context(), "q") })

		time.Sleep(interval + interval/2) // the first poll has made the checks
		before := statements.Load()
		time.Sleep(10 * interval)
		if got := statements.Load() - before; got != 10 {
			t.Errorf("10 polls ran %d statements", got)
		}
		must(t, db.PingContext(t.Context())) // the only connection is free

		must(t, os.Remove(s.db.path))
		select {
		case err := <-woken:
			wantError(t, err, queue.ErrReplaced)
		case <-time.After(checkEvery + interval):
			t.Error("no poll noticed that the database is gone")
		}
	})
}

func TestHandleThatLosesMessagesReactsLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		s := newStore(t, nil)
		other := openStore(t, s.db.path, nil)
		events := watchFakeEvents(s)

		// lateness returns how long after its due time s notices a message.
		lateness := func(delay time.Duration) time.Duration {
			woken := background(func() error { return s.WaitDue(ctx, "q") })
			time.Sleep(time.Second)
			due := time.Now().Add(delay)
			must(t, errOf(other.Enqueue(ctx, "q", queue.Message{Payload: []byte("1"), Delay: delay})))
			events.written <- struct{}{}
			must(t, <-woken)
			return time.Since(due)
		}
		for range 8 {
			lateness(0)
			must(t, claimAndAck(ctx, other))
			wantError(t, claimAndAck(ctx, s), errEmpty)
		}
		for _, delay := range []time.Duration{0, time.Second} {
			if got := lateness(delay); got < maxBackoff/2 || got > maxBackoff+firstPoll {
				t.Errorf("after losses, a message with delay %v was noticed after %v", delay, got)
			}
			must(t, claimAndAck(ctx, other))
		}

		must(t, cycle(ctx, s, message("")))
		wantError(t, claimAndAck(ctx, s), errEmpty) // no loss: it follows no wait
		if got := lateness(0); got != firstPoll {
			t.Errorf("after a win, a message was noticed after %v", got)
		}
	})
}
