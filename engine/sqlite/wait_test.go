package sqlite

import (
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"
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

func TestCommitThatAppearsAfterItsEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore(t, nil)
		events := &fakeEvents{written: make(chan struct{}), closed: make(chan struct{})}
		w := &s.db.watcher
		w.start.Do(func() { w.running.Go(func() { s.db.pollAfterWrites(events) }) })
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
