//go:build unix

// Package notify wakes the calls that wait for a v2 store to change.
package notify

import (
	"context"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"example.com/holdfast/internal/clock"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// Notifier wakes the waiting calls of one handle. While any call waits, a
// goroutine watches state.json for other processes' commits and polls as a
// fallback.
//
// A caller must Join first, then check the store, then Wait. In that order it
// cannot miss a commit.
type Notifier struct {
	fs      fsguard.FS
	now     func() core.Instant
	space   string // path of the namespace
	pollOff bool   // for tests

	arming   chan struct{} // a lock that Join holds until the watch exists
	watchers sync.WaitGroup

	mu      sync.Mutex
	waiters map[*Waiter]bool
	stop    chan struct{} // closed to end the watcher; nil if none runs
	shut    chan struct{} // closed by Close
	closed  bool

	Checks, Wakes, Polls, Watches atomic.Int64 // counted for tests
}

// Waiter is one waiting call.
type Waiter struct {
	signal chan struct{} // capacity 1: check the store again
	commit disk.Token    // the only cause of the pending signal, or zero
	last   Observed
}

// Observed is the version of the store that a waiter last checked.
type Observed struct {
	Commit disk.Token   // of the committed state
	File   fsguard.Info // state.json
	young  bool         // the file was new; see poll
	clock  clock.Mark   // the store's clock at the check
	Next   int64        // when a message becomes due, Unix milliseconds; 0: never by itself
}

// New returns a Notifier for the store in dir. Tests may turn polling off.
func New(fs fsguard.FS, now func() core.Instant, dir string, pollOff bool) *Notifier {
	return &Notifier{
		fs: fs, now: now, space: filepath.Join(dir, disk.NamespaceDir), pollOff: pollOff,
		arming: make(chan struct{}, 1), waiters: map[*Waiter]bool{}, shut: make(chan struct{}),
	}
}

// Observe returns the observation of the state.json that holds commit. now is
// the time that the check uses.
func Observe(commit disk.Token, file fsguard.Info, now time.Time) Observed {
	return Observed{Commit: commit, File: file, young: young(file), clock: clock.NewMark(now)}
}

// Observations returns what each waiter seen when it last began to wait.
func (w *Notifier) Observations() (list []Observed) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for p := range w.waiters {
		list = append(list, p.last)
	}
	return list
}

// Join registers a waiter. Every change after it returns signals the waiter.
func (w *Notifier) Join() (*Waiter, error) {
	w.arming <- struct{}{}
	defer func() { <-w.arming }()
	p := &Waiter{signal: make(chan struct{}, 1)}
	w.mu.Lock()
	if w.closed {
		w.mu.Unlock()
		return nil, queue.ErrClosed
	}
	w.waiters[p] = true
	var stop chan struct{}
	if w.stop == nil {
		stop = make(chan struct{})
		w.stop = stop
		w.watchers.Add(1)
	}
	w.mu.Unlock()
	if stop != nil {
		s := &watcher{w: w}
		s.arm()
		go s.run(stop)
	}
	return p, nil
}

// Leave removes a waiter. The watcher stops with the last one.
func (w *Notifier) Leave(p *Waiter) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.waiters, p)
	if len(w.waiters) == 0 {
		w.stopWatcher()
	}
}

func (w *Notifier) stopWatcher() {
	if w.stop != nil {
		close(w.stop)
		w.stop = nil
	}
}

// Close makes Wait and Join return queue.ErrClosed, and waits for the watcher.
func (w *Notifier) Close() {
	w.mu.Lock()
	if !w.closed {
		w.closed = true
		close(w.shut)
		w.stopWatcher()
	}
	w.mu.Unlock()
	w.watchers.Wait()
}

// WakeAll makes every waiter check again.
func (w *Notifier) WakeAll() { w.Committed(disk.Token{}) }

// Committed wakes the waiters that have not seen commit.
func (w *Notifier) Committed(commit disk.Token) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for p := range w.waiters {
		p.wake(commit)
	}
}

// wake signals the waiter. The caller holds Notifier.mu.
func (p *Waiter) wake(commit disk.Token) {
	select {
	case p.signal <- struct{}{}:
		p.commit = commit
	default:
		if p.commit != commit {
			p.commit = disk.Token{}
		}
	}
}

// Wait returns nil when the store may have changed since seen, or at seen.Next.
// It also returns within one poll after the clock was set.
func (w *Notifier) Wait(ctx context.Context, p *Waiter, seen Observed) error {
	w.mu.Lock()
	p.last = seen
	if p.commit == seen.Commit {
		select {
		case <-p.signal: // drop the signal for the commit just seen
		default:
		}
	}
	w.mu.Unlock()
	var timer *time.Timer
	var due <-chan time.Time
	if seen.Next != 0 {
		timer = time.NewTimer(w.until(seen.Next))
		defer timer.Stop()
		due = timer.C
	}
	for {
		select {
		case <-p.signal:
			w.Wakes.Add(1)
			return nil
		case <-due:
			left := w.until(seen.Next)
			if left <= 0 || seen.clock.Stepped(w.now().Wall) {
				w.Wakes.Add(1)
				return nil
			}
			timer.Reset(left) // the clock is slower than the timer
		case <-ctx.Done():
			return ctx.Err()
		case <-w.shut:
			return queue.ErrClosed
		}
	}
}

// until returns the time left until millis on the store's clock.
func (w *Notifier) until(millis int64) time.Duration {
	return time.UnixMilli(millis).Sub(w.now().Wall)
}
