//go:build unix

package holdfast

import (
	"context"
	"sync"
	"time"

	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/gc"
	"example.com/holdfast/v2/internal/notify"
)

// WaitGarbage implements queue.Store. Only a commit makes garbage, so it
// never returns nil unless there was one since this handle's last complete
// collection. It then returns in two cases:
//
//   - Half of the bytes or inodes that enqueues could still use after that
//     collection are gone.
//   - Space is low, as Health reports it, or a call of this handle returned
//     queue.ErrFull. Collections are then from a second to a minute apart,
//     depending on whether they free anything.
//
// It measures the filesystem after each commit and every 30 s, without the lock.
func (s operations) WaitGarbage(ctx context.Context) error {
	waiter, err := s.handle.wake.Join()
	if err != nil {
		return err
	}
	defer s.handle.wake.Leave(waiter)
	h, err := s.handle.session.Reopen(true)
	if err != nil {
		return err
	}
	defer h.Close()
	for ctx.Err() == nil {
		commit, file, err := disk.PeekCommit(h)
		if err != nil {
			return err
		}
		capacity, err := s.handle.session.Capacity(h)
		if err != nil {
			return err
		}
		due, recheck := s.handle.pressure.check(commit, capacity)
		if due {
			return nil
		}
		now := s.handle.now().Wall
		seen := notify.Observe(commit, file, now)
		if recheck > 0 {
			seen.Next = now.Add(recheck).UnixMilli() + 1
		}
		if err := s.handle.wake.Wait(ctx, waiter, seen); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// trackCollection is called when a collection starts. The function that it
// returns records the outcome for WaitGarbage.
func (s *Store) trackCollection(h *disk.Handles, r *gc.Report) (finish func()) {
	start := time.Now()
	commit, _, _ := disk.PeekCommit(h) // the collection reports the error
	return func() {
		if !r.Done {
			commit = disk.Token{}
		}
		capacity, _ := s.session.Capacity(h) // if zero, the next check raises it
		s.pressure.noteCollection(commit, capacity, r.FreedBytes, time.Since(start))
	}
}

const (
	// Smaller amounts come and go with the temporary files of a commit.
	significantBytes  = 256 << 10
	significantInodes = 8

	// The range of the pause between collections while space stays low.
	minCollectPause = time.Second
	maxCollectPause = time.Minute

	// idlePerCollection keeps the collections of a large store on a full disk to
	// a tenth of the time.
	idlePerCollection = 9
)

// pressure decides when a collection is worthwhile.
type pressure struct {
	mu            sync.Mutex
	collected     disk.Token // the commit at the start of the last collection, if that completed
	bytes, inodes int64      // the most that was left for enqueues since the last collection
	refused       bool       // a call ran out of space since then; statfs does not show quotas
	pause         time.Duration
	notBefore     time.Time // the end of that pause
}

// check reports whether to collect now. If not, recheck is when that may change
// without a commit, or zero.
func (p *pressure) check(commit disk.Token, c disk.Capacity) (due bool, recheck time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	bytes, inodes := max(c.Bytes.Left(), 0), max(c.Inodes.Left(), 0)
	p.bytes = max(p.bytes, bytes)
	p.inodes = max(p.inodes, inodes)
	switch {
	case commit == p.collected && !commit.IsZero():
		return false, 0
	case p.bytes-bytes >= max(p.bytes/2, significantBytes), p.inodes-inodes >= max(p.inodes/2, significantInodes):
		return true, 0
	case c.Low() || p.refused:
		left := time.Until(p.notBefore)
		return left <= 0, left
	}
	return false, notify.PollWithEvents // another program may fill the disk
}

// noteRefusal records an ErrFull and reports whether it is the first since the
// last collection.
func (p *pressure) noteRefusal() (first bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	first = !p.refused
	p.refused = true
	return first
}

func (p *pressure) noteCollection(commit disk.Token, c disk.Capacity, freed int64, took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if freed >= significantBytes || !c.Low() && !p.refused {
		p.pause = 0
	}
	p.pause = min(max(2*p.pause, minCollectPause), maxCollectPause)
	p.notBefore = time.Now().Add(max(p.pause, idlePerCollection*took))
	p.collected = commit
	p.bytes = max(c.Bytes.Left(), 0)
	p.inodes = max(c.Inodes.Left(), 0)
	p.refused = p.refused && commit.IsZero()
}
