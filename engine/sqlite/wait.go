package sqlite

import (
	"cmp"
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"example.com/holdfast/internal/clock"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// Pauses between two polls. A poll reads the revision.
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

const (
	// checkEvery is the least time between two polls that also check the files,
	// the schema version and the connection's settings.
	checkEvery = time.Second

	// maxBackoff limits watcher.backoff.
	maxBackoff = 50 * time.Millisecond
)

// watcher tells blocked calls about new revisions. SQLite does not announce the
// commits of other connections, so a goroutine polls while any call is blocked.
type watcher struct {
	start   sync.Once
	running sync.WaitGroup
	parked  atomic.Int64  // blocked calls
	arrived chan struct{} // capacity 1: a call has blocked
	polls   atomic.Int64  // counted for tests
	checked time.Time     // of the last poll that passed all checks

	// Waiting processes race for each message, and all but one waste a turn at the
	// write lock. So a handle that has lost reacts later, by a random time of up to
	// backoff, and usually finds the message taken. Each loss doubles backoff, and
	// a commit resets it, so the last winner is not delayed.
	backoff atomic.Int64 // a time.Duration
	woken   atomic.Bool  // a wait has ended since the last claim or commit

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

// committed records a commit of this handle.
func (w *watcher) committed(revision uint64) {
	w.woken.Store(false)
	w.backoff.Store(0)
	w.observe(revision)
}

// claimed records the end of a claim. If the claim followed a wait and nothing
// was committed, another handle was faster.
func (w *watcher) claimed() {
	if w.woken.Swap(false) {
		longer := 2*time.Duration(w.backoff.Load()) + firstPoll
		w.backoff.Store(int64(min(longer, maxBackoff)))
	}
}

// delay returns how much later than usual the handle reacts to a write or
// to a due time.
func (w *watcher) delay() time.Duration {
	backoff := time.Duration(w.backoff.Load())
	return backoff/2 + rand.N(backoff/2+1)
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
		if err != nil {
			return err
		}
		if done {
			db.watcher.woken.Store(true)
			return nil
		}
		if next != 0 && db.options.PollInterval == 0 {
			next += db.watcher.delay().Milliseconds()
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
			pause = firstPoll + time.Duration(db.watcher.backoff.Load())
			db.pause(firstPoll + db.watcher.delay()) // limits the polls of a busy database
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
	if time.Since(w.checked) < checkEvery {
		if revision, ok := db.peekRevision(); ok {
			w.observe(revision)
			return
		}
	}
	err := db.read(context.Background(), func(_ *conn, tx *core.Tx) error {
		w.checked = time.Now()
		w.observe(tx.Base)
		return nil
	})
	if err != nil {
		w.wake() // each call gets the error from its own read
	}
}

// peekRevision reads the revision with one statement and no checks. That is
// enough to wake the blocked calls, which then make a checked read. If ok is
// false, the caller must make one too, which reports any error.
func (db *database) peekRevision() (revision uint64, ok bool) {
	ctx, cancel := db.limitWait(db.open)
	defer cancel()
	pooled, err := db.pool.Conn(ctx)
	if err != nil {
		return 0, false
	}
	l := &loan{conn: newConn(pooled), pooled: pooled}
	defer l.release()
	// A connection that has not opened the log yet could meet an exclusive lock,
	// and would wait for the application's busy timeout.
	if db.log.openedBy(l) == nil {
		return 0, false
	}
	err = l.run("SELECT revision FROM holdfast_store", &revision)
	return revision, err == nil
}
