//go:build unix

package notify

import (
	"errors"
	"path/filepath"
	"time"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/disk"
)

// Poll intervals. A poll is one stat of state.json, without the lock.
const (
	// PollWithEvents catches what a watch misses: a moved store, a change through
	// another mount, and a clock that was set.
	PollWithEvents = 30 * time.Second

	// PollWithoutEvents applies if there is no reliable watch. Creating one is
	// retried every PollWithEvents.
	PollWithoutEvents = time.Second
)

// watcher reports changes made outside this handle.
type watcher struct {
	w      *Notifier
	watch  fsguard.Watch // nil: there is none
	never  bool          // watches are unsupported here
	missed int           // polls since a watch could not be made
}

// arm tries to create the watch.
func (s *watcher) arm() {
	s.w.Watches.Add(1)
	s.missed = 0
	var err error
	s.watch, err = s.w.fs.Watch(s.w.space, disk.StateFile)
	if err != nil {
		s.watch = nil
		s.never = errors.Is(err, errors.ErrUnsupported)
	}
}

func (s *watcher) disarm() {
	if s.watch != nil {
		_ = s.watch.Close() // holds no data
		s.watch = nil
	}
}

func (s *watcher) interval() time.Duration {
	if s.watch != nil && s.watch.Reliable() {
		return PollWithEvents
	}
	return PollWithoutEvents
}

// run watches and polls until stop is closed.
func (s *watcher) run(stop <-chan struct{}) {
	defer s.w.watchers.Done()
	defer s.disarm()
	var poll *time.Timer
	var ticks <-chan time.Time
	if !s.w.pollOff {
		poll = time.NewTimer(s.interval())
		defer poll.Stop()
		ticks = poll.C
	}
	for {
		var events <-chan struct{}
		if s.watch != nil {
			events = s.watch.C()
		}
		select {
		case <-stop:
			return
		case <-events:
			s.renew()
			s.w.WakeAll()
		case <-ticks:
			s.poll()
		}
		if poll != nil {
			poll.Reset(s.interval())
		}
	}
}

// renew replaces a lost watch and reports whether it was lost.
func (s *watcher) renew() bool {
	if s.watch == nil || !s.watch.Lost() {
		return false
	}
	s.disarm()
	s.arm()
	return true
}

// poll wakes the waiters that saw a different state.json, whose time has come,
// or that checked the store before the clock was set.
func (s *watcher) poll() {
	w := s.w
	w.Polls.Add(1)
	renewed := s.renew()
	if !renewed && s.watch == nil && !s.never {
		s.missed++
		if time.Duration(s.missed)*PollWithoutEvents >= PollWithEvents {
			s.arm()
			renewed = s.watch != nil
		}
	}
	file, err := w.fs.Stat(filepath.Join(w.space, disk.StateFile))
	now := w.now()
	w.mu.Lock()
	defer w.mu.Unlock()
	for p := range w.waiters {
		seen := p.last
		// Two replacements within one timestamp tick can reuse the inode number,
		// so without a watch a young file cannot be trusted to be unchanged.
		blind := seen.young && (s.watch == nil || !s.watch.Reliable())
		due := seen.Next != 0 && now.Millis() >= seen.Next
		changed := err != nil || !sameFile(file, seen.File)
		if renewed || changed || blind || due || seen.clock.Stepped(now.Wall) {
			p.wake(disk.Token{})
		}
	}
}

func sameFile(a, b fsguard.Info) bool {
	return a.Identity == b.Identity && a.CtimeNanos == b.CtimeNanos && a.Size == b.Size
}

// youngFile is more than one tick of any filesystem's clock.
const youngFile = 2 * time.Second

// young reports whether file changed within the last timestamp tick.
func young(file fsguard.Info) bool {
	return time.Since(time.Unix(0, file.CtimeNanos)).Abs() < youngFile
}
