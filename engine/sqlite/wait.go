package sqlite

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"example.com/holdfast/internal/bootclock"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// watcher tells blocked calls about new revisions. SQLite does not announce the
// commits of other connections, so those calls take turns to poll.
type watcher struct {
	parked atomic.Int64 // blocked calls, for tests

	mu       sync.Mutex
	revision uint64        // the last observed
	changed  chan struct{} // closed when revision changes; nil if nobody waits
	polled   time.Time
}

func (w *watcher) observe(revision uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if revision != w.revision && w.changed != nil {
		close(w.changed)
		w.changed = nil
	}
	w.revision = revision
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

// takeTurn reports whether nobody has polled for the given time.
func (w *watcher) takeTurn(interval time.Duration) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.polled) < interval {
		return false
	}
	w.polled = time.Now()
	return true
}

func (db *database) Await(ctx context.Context, check func(*core.Tx) (bool, int64)) error {
	for {
		var done bool
		var next int64
		var clock bootclock.Mark
		changed := db.watcher.next() // before the read, so that no commit is missed
		err := db.read(ctx, func(_ *conn, tx *core.Tx) error {
			clock = bootclock.NewMark(tx.Now.Wall)
			done, next = check(tx)
			return nil
		})
		if err != nil || done {
			return err
		}
		if err := db.sleep(ctx, changed, next, clock); err != nil {
			return err
		}
	}
}

// sleep polls until changed is closed, until the clock is set, or until the time
// next unless that is 0.
func (db *database) sleep(ctx context.Context, changed <-chan struct{}, next int64, clock bootclock.Mark) error {
	db.watcher.parked.Add(1)
	defer db.watcher.parked.Add(-1)
	for {
		now := db.now().Wall
		if clock.Stepped(now) {
			return nil
		}
		pause := db.options.PollInterval
		if next != 0 {
			if pause = min(pause, time.UnixMilli(next).Sub(now)); pause <= 0 {
				return nil
			}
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
		if !db.watcher.takeTurn(db.options.PollInterval) {
			continue
		}
		err := db.read(ctx, func(_ *conn, tx *core.Tx) error {
			db.watcher.observe(tx.Base)
			return nil
		})
		if err != nil {
			return err
		}
	}
}
