package conn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/valkey-io/valkey-go"
)

// sentinelInterval is how often each Sentinel is asked. It limits how long a handle
// keeps writing to a primary that has been replaced.
const sentinelInterval = time.Second

// A report is one Sentinel's answer about the primary.
type report struct {
	primary  string
	epoch    int64 // grows with each failover; 0 if SENTINEL MASTER is denied
	replicas int   // also those that are down; -1 if SENTINEL MASTER is denied
}

// A source is one of the URL's Sentinels.
type source struct {
	hurry chan struct{} // makes its poller ask at once

	last     report    // empty until it has answered
	err      error     // of the latest attempt
	finished time.Time // when that attempt ended
}

func (s *source) answering() bool { return s.err == nil && s.last.primary != "" }

// A watcher asks each Sentinel for the primary every second, on a connection of
// its own, so that a silent Sentinel delays nothing. The Sentinel that knows of
// the latest failover is believed.
type watcher struct {
	config Config

	mu        sync.Mutex
	sources   []*source
	primaries []string // several only while Sentinels of equal rank disagree
	epoch     int64
	silence   error         // why no Sentinel confirms primaries now
	changed   chan struct{} // closed and replaced after each attempt
}

// watchSentinels starts a watcher that runs until c is closed.
func (c *Conn) watchSentinels() *watcher {
	w := &watcher{config: c.config, changed: make(chan struct{})}
	for range c.config.addrs {
		w.sources = append(w.sources, &source{hurry: make(chan struct{}, 1)})
	}
	w.decide()
	for i, addr := range c.config.addrs {
		c.active.Go(func() { w.poll(c.ctx, addr, w.sources[i]) })
	}
	return w
}

func (w *watcher) poll(ctx context.Context, addr string, from *source) {
	var s *session
	for ctx.Err() == nil {
		var r report
		var err error
		reused := s != nil
		if !reused {
			s, err = dial(ctx, w.config, addr, w.config.sentinelAuth, 0)
		}
		if err == nil {
			r, err = askSentinel(ctx, s, w.config.primary)
		}
		if err != nil && s != nil {
			s.close()
			s = nil
		}
		if err != nil && reused && !errors.Is(err, errSilent) {
			continue // perhaps only the connection has ended
		}
		w.record(from, r, err)
		select {
		case <-time.After(sentinelInterval):
		case <-from.hurry:
		case <-ctx.Done():
		}
	}
	if s != nil {
		s.close()
	}
}

func askSentinel(ctx context.Context, s *session, name string) (report, error) {
	// During a failover, MASTER has the new epoch but still the old address. The
	// address is read last, so that it is never older than the epoch.
	replies := s.doAll(ctx, []string{"SENTINEL", "MASTER", name}, []string{"SENTINEL", "GET-MASTER-ADDR-BY-NAME", name})
	addr, err := replies[1].AsStrSlice()
	if valkey.IsValkeyNil(err) || code(err) == "unknown" || err == nil && len(addr) != 2 {
		return report{}, badURL("%s is not a Sentinel that monitors primary=%s", s.addr, name)
	}
	if err != nil {
		return report{}, s.explain(err)
	}
	r := report{primary: net.JoinHostPort(addr[0], addr[1]), replicas: -1}
	details, _ := replies[0].AsStrMap() // empty if denied
	r.epoch, _ = strconv.ParseInt(details["config-epoch"], 10, 64)
	if n, err := strconv.Atoi(details["num-slaves"]); err == nil {
		r.replicas = n
	}
	return r, nil
}

func (w *watcher) record(from *source, r report, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	from.err = err
	from.finished = time.Now()
	if err == nil {
		from.last = r
	}
	w.decide()
	close(w.changed)
	w.changed = make(chan struct{})
}

// decide updates primaries, epoch and silence from the sources.
func (w *watcher) decide() {
	best, epoch, votes := w.elect()
	switch {
	case best == nil:
		var failure error
		for _, s := range w.sources {
			failure = worse(failure, s.err)
		}
		w.silence = fmt.Errorf("no Sentinel names the primary: %w", cmp.Or(failure, errors.New("none has answered yet")))
	case epoch >= w.epoch || votes > len(w.sources)/2: // epochs restart when Sentinels are set up anew
		w.primaries = best
		w.epoch = epoch
		w.silence = nil
	case slices.Equal(best, w.primaries):
		w.silence = nil
	default:
		w.silence = errors.New("the only Sentinels that answer have missed a failover")
	}
}

// elect returns the primaries with the highest epoch, and among those the ones
// that most Sentinels name.
func (w *watcher) elect() (best []string, epoch int64, votes int) {
	for _, s := range w.sources {
		if s.answering() {
			epoch = max(epoch, s.last.epoch)
		}
	}
	named := map[string]int{}
	for _, s := range w.sources {
		if s.answering() && s.last.epoch == epoch {
			named[s.last.primary]++
			votes = max(votes, named[s.last.primary])
		}
	}
	for addr, n := range named {
		if n == votes {
			best = append(best, addr)
		}
	}
	slices.Sort(best)
	return best, epoch, votes
}

// usable returns the addresses that sessions may use. While no Sentinel answers,
// the client cannot learn of a failover. It then keeps the primary only if every
// replica must confirm each write: a promoted replica stops confirming, so
// writes to the old primary fail instead of being lost.
func (w *watcher) usable() ([]string, error) {
	if w.silence == nil {
		return w.primaries, nil
	}
	replicas := -1
	for _, s := range w.sources {
		if slices.Contains(w.primaries, s.last.primary) {
			replicas = max(replicas, s.last.replicas)
		}
	}
	if replicas < 0 || w.config.Replicas < max(replicas, 1) {
		return nil, w.silence
	}
	return w.primaries, nil
}

// locate asks all Sentinels again and returns the usable addresses. If there are
// any, it waits for a majority of the answers, but at most for hedgeDelay.
func (w *watcher) locate(ctx context.Context) ([]string, error) {
	start := time.Now()
	for _, s := range w.sources {
		select {
		case s.hurry <- struct{}{}:
		default:
		}
	}
	patience := time.After(hedgeDelay)
	for {
		w.mu.Lock()
		addrs, err := w.usable()
		answered, expected, failing := w.progress(start)
		changed := w.changed
		w.mu.Unlock()

		enough := answered > len(w.sources)/2 || expected == 0 || patience == nil
		if err == nil && enough || expected+failing == 0 {
			return addrs, err
		}
		select {
		case <-changed:
		case <-patience:
			patience = nil
		case <-ctx.Done():
			return addrs, err
		}
	}
}

// progress counts the Sentinels that have answered since start. Those with an
// attempt still to end are failing if their last one failed, and else expected.
func (w *watcher) progress(start time.Time) (answered, expected, failing int) {
	for _, s := range w.sources {
		switch waiting := s.finished.Before(start); {
		case waiting && s.err != nil:
			failing++
		case waiting:
			expected++
		case s.err == nil:
			answered++
		}
	}
	return answered, expected, failing
}

// follow ends s when its address is no longer usable. A replaced primary accepts
// writes until Sentinel reaches it.
func (w *watcher) follow(s *session) {
	for s.ctx.Err() == nil {
		w.mu.Lock()
		addrs, err := w.usable()
		changed := w.changed
		w.mu.Unlock()
		if !slices.Contains(addrs, s.addr) {
			// Not wrapped, and thus transient: calls in progress must ask again.
			s.end(fmt.Errorf("left %s: %v", s.addr, cmp.Or(err, errors.New("another server is now the primary"))))
		}
		select {
		case <-changed:
		case <-s.ctx.Done():
		}
	}
}

// unconfirmed returns why no Sentinel names the primary now, or nil if one does.
func (w *watcher) unconfirmed() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.silence
}
