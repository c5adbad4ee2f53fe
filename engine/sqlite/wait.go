package sqlite

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"example.com/holdfast/internal/clock"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// Pauses between two polls. A poll reads the header.
const (
	// firstPoll follows a write to the log. That write comes before the commit is
	// visible: the writer still has to fsync and to update shared memory, which
	// causes no event. So the polls go on, with pauses that double.
	firstPoll = 2 * time.Millisecond

	// pollWithEvents catches what events miss, such as a replaced database or a
	// clock that was set.
	pollWithEvents = 30 * time.Second

	pollWithoutEvents = 50 * time.Millisecond
)

// watcher tells blocked calls about new revisions. SQLite does not announce the
// commits of other connections, so a goroutine polls while any call is blocked.
type watcher struct {
	start   sync.Once
	running sync.WaitGroup
	parked  atomic.Int64  // blocked calls
	arrived chan struct{} // capacity 1: a call has blocked
	polls   atomic.Int64  // counted for tests

	mu       sync.Mutex
	revision uint64        // the last observed
	changed  chan struct{} // closed when revision changes; nil if nobody waits
}

// observe wakes the blocked calls if revision is not the last observed one.
func (w *watcher) observe(revision uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if revision != w.revision {
		w.wakeLocked()
	}
	w.revision = revision
}

func (w *watcher) wake() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.wakeLocked()
}

func (w *watcher) wakeLocked() {
	if w.changed != nil {
		close(w.changed)
		w.changed = nil
	}
}

// next returns a channel that is closed when another revision is observed.
func (w *watcher) next() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.changed == nil {
		w.changed = make(chan struct{})
	}
	return w.changed
}

// close waits for the polling goroutine. The database must be closed.
func (w *watcher) close() {
	w.start.Do(func() {}) // it must not start later
	w.running.Wait()
}

func (db *database) Await(ctx context.Context, check func(*core.Tx) (bool, int64)) error {
	for {
		var done bool
		var next int64
		var mark clock.Mark
		changed := db.watcher.next() // before the read, so that no commit is missed
		err := db.read(ctx, func(_ *conn, tx *core.Tx) error {
			mark = clock.NewMark(tx.Now.Wall)
			done, next = check(tx)
			return nil
		})
		if err != nil || done {
			return err
		}
		if err := db.sleep(ctx, changed, next, mark); err != nil {
			return err
		}
	}
}

// sleep blocks until changed is closed, until the clock is set, or until the time
// next unless that is 0.
func (db *database) sleep(ctx context.Context, changed <-chan struct{}, next int64, mark clock.Mark) error {
	w := &db.watcher
	w.parked.Add(1)
	defer w.parked.Add(-1)
	w.start.Do(func() { w.running.Go(db.watch) })
	select {
	case w.arrived <- struct{}{}:
	default: // a signal is already pending
	}
	for {
		now := db.now().Wall
		if mark.Stepped(now) {
			return nil
		}
		pause := cmp.Or(db.options.PollInterval, pollWithEvents)
		if next != 0 {
			pause = min(pause, time.UnixMilli(next).Sub(now))
		}
		if pause <= 0 {
			return nil
		}
		select {
		case <-changed:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-db.open.Done():
			return queue.ErrClosed
		case <-time.After(pause):
		}
	}
}

// watch polls until the database is closed.
func (db *database) watch() {
	if db.options.PollInterval == 0 {
		// It is not an error if the system has no events, or has none left.
		if events, err := watchLog(db.log.path); err == nil {
			db.pollAfterWrites(events)
		}
	}
	for db.pause(cmp.Or(db.options.PollInterval, pollWithoutEvents)) {
		db.poll()
	}
}

// logEvents reports writes to the write-ahead log.
type logEvents interface {
	// wait reports whether the log was written since the last call, or is within d.
	wait(d time.Duration) (written bool, err error)

	// close makes wait fail. It may be called more than once, and during a wait.
	close()
}

// pollAfterWrites returns when the database is closed or events fails.
func (db *database) pollAfterWrites(events logEvents) {
	defer events.close()
	defer context.AfterFunc(db.open, events.close)()
	// A commit may have been written before the watch began.
	for pause := firstPoll; ; {
		written, err := events.wait(pause)
		if err != nil {
			return
		}
		pause = min(2*pause, pollWithEvents)
		if written {
			pause = firstPoll
			db.pause(firstPoll) // limits the polls of a busy database
		}
		db.poll()
	}
}

// pause sleeps, and reports whether the database is still open.
func (db *database) pause(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-db.open.Done():
		return false
	}
}

// poll reads the revision as soon as any call is blocked.
func (db *database) poll() {
	w := &db.watcher
	for w.parked.Load() == 0 {
		select {
		case <-w.arrived:
		case <-db.open.Done():
			return
		}
	}
	w.polls.Add(1)
	err := db.read(context.Background(), func(_ *conn, tx *core.Tx) error {
		w.observe(tx.Base)
		return nil
	})
	if err != nil {
		w.wake() // each call gets the error from its own read
	}
}
