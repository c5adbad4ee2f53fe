//go:build unix

package api

import (
	"container/list"
	"context"
	"crypto/sha256"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// Live workers cannot renew while the store is slow or unavailable, or while this
// process is stopped. So after a call or a stop that took more than a third of a
// lease, and after an outage, the server ends no lease by its deadline for one
// lease length. Package worker has the same rule.

const (
	maxPostponed = 10_000      // sets of queues whose postponements are counted
	minReapLease = time.Second // with a shorter lease, every call would count as slow
	awakeEvery   = time.Second // how often the server notes that it is running
)

// A stall is a time during which workers may have been unable to renew.
type stall struct {
	began, ended time.Time
	length       time.Duration
}

func stallBetween(began, ended time.Time) stall { return stall{began, ended, ended.Sub(began)} }

// A queueSet is the hash of the names of queues that are reaped together.
type queueSet = [sha256.Size]byte

// A postponement is the state of queues that have not been reaped since a stall.
type postponement struct {
	count   int       // of separate stalls
	counted time.Time // the end of the latest, when it was counted
	from    time.Time // one lease after this, reaping resumes
}

// A reapGuard times the server's store calls and decides whether a reap may end
// leases by their deadline.
type reapGuard struct {
	mu        sync.Mutex
	running   list.List // the start of each call in progress, oldest first
	slow      []stall   // each is shorter and later than the one before
	outage    stall     // the latest
	down      bool      // no call has succeeded since that began
	awake     time.Time // when the process last ran; zero: nothing watches that
	postponed *lru.Cache[queueSet, postponement]
}

// begin records the start of a store call. Call end with its error.
func (g *reapGuard) begin() (end func(error)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	call := g.running.PushBack(time.Now())
	return func(err error) {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.record(stallBetween(g.running.Remove(call).(time.Time), time.Now()), err)
	}
}

func (g *reapGuard) record(call stall, err error) {
	if errors.Is(err, queue.ErrUnavailable) {
		if !g.down {
			g.outage.began = call.began
		}
		g.down = true
		g.outage.ended = call.ended
	} else if err == nil {
		g.down = false
	}
	g.addSlow(call)
}

func (g *reapGuard) addSlow(s stall) {
	if s.length <= minReapLease/3 {
		return
	}
	// A stall matters only to leases of less than three times its length.
	g.slow = slices.DeleteFunc(g.slow, func(old stall) bool {
		return old.length <= s.length || s.ended.Sub(old.ended) >= 3*old.length
	})
	g.slow = append(g.slow, s)
}

// watchForStops notices when the process was stopped or the machine suspended,
// which no call shows if none was in progress. It returns when ctx ends.
func (g *reapGuard) watchForStops(ctx context.Context) {
	for ctx.Err() == nil {
		g.mu.Lock()
		g.noteAwake(time.Now())
		g.mu.Unlock()
		select {
		case <-time.After(awakeEvery):
		case <-ctx.Done():
		}
	}
}

// noteAwake records a stall if the previous call was longer ago than awakeEvery.
// It also asks the wall clock, because the monotonic one stops during a suspend.
func (g *reapGuard) noteAwake(now time.Time) {
	if !g.awake.IsZero() {
		elapsed := max(now.Sub(g.awake), now.Round(0).Sub(g.awake))
		g.addSlow(stall{g.awake, now, elapsed - awakeEvery})
	}
	g.awake = now
}

// startBy returns ReapOptions.StartBy for a reap of the queues named by key.
func (g *reapGuard) startBy(key queueSet, lease time.Duration) time.Time {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	if !g.awake.IsZero() {
		g.noteAwake(now) // after a stop, a request may run before watchForStops does
	}
	waiting := stallBetween(now, now)
	if oldest := g.running.Front(); oldest != nil {
		waiting = stallBetween(oldest.Value.(time.Time), now)
	}
	latest := g.outage
	for _, s := range append(slices.Clip(g.slow), waiting) {
		if s.length > lease/3 && s.ended.After(latest.ended) {
			latest = s
		}
	}
	p, _ := g.postponed.Get(key)
	if now.Sub(latest.ended) < lease && latest.ended.After(p.from) {
		p = p.after(latest)
		g.postponed.Add(key, p)
	}
	switch {
	case now.Sub(p.from) < lease:
		return now.Add(-lease) // any time in the past
	case p.count >= rules.MaxReapDelays:
		return time.Time{}
	}
	return waiting.began.Add(lease / 3)
}

// after returns p extended by s, if the limit allows. Stalls that overlap count
// as one.
func (p postponement) after(s stall) postponement {
	if !s.began.Before(p.counted) {
		if p.count >= rules.MaxReapDelays {
			return p
		}
		p.count++
		p.counted = s.ended
	}
	p.from = s.ended
	return p
}

// reapGuarded reaps for workers with the given lease. It reports whether it may
// have left expired leases alone.
func (s *Server) reapGuarded(ctx context.Context, o queue.ReapOptions, lease time.Duration) (_ []queue.Returned, postponed bool, _ error) {
	key := sha256.Sum256([]byte(strings.Join(o.Queues, " "))) // the list may be long
	lease = max(lease, minReapLease)
	o.StartBy = s.guard.startBy(key, lease)
	end := s.guard.begin()
	returned, err := s.Store.Reap(ctx, o)
	end(err)
	postponed = !o.StartBy.IsZero() && time.Now().After(o.StartBy)
	returned, err = ops.Result(ctx, s.Store, returned, err)
	if postponed {
		s.guard.startBy(key, lease) // counts the stall, even if the next reap comes much later
	} else if ops.Committed(err) {
		s.guard.postponed.Remove(key)
	}
	return returned, postponed, err
}
