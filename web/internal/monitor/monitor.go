package monitor

import (
	"context"
	"fmt"
	"sync"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// checkWithin limits a health check and a scrape. It is below Prometheus's
// default scrape timeout of 10 s.
const checkWithin = 8 * time.Second

// A Monitor watches one store. It is safe for concurrent use, and has no
// goroutines between calls.
type Monitor struct {
	store, reader queue.Store
	maxWait       time.Duration
	durations     durations

	checkMu sync.Mutex
	check   *healthCheck // the latest; nil before the first
}

// New returns a monitor that checks the health of store with the given MaxWait,
// and reads everything else through reader.
func New(store, reader queue.Store, maxWait time.Duration) *Monitor {
	m := &Monitor{store: store, reader: reader, maxWait: maxWait}
	m.durations.queues = map[string]map[string]*Sample{}
	return m
}

// CheckArguments returns an error if store or maxWait is unsuitable for [New].
func CheckArguments(store queue.Store, maxWait time.Duration) error {
	if store == nil {
		return fmt.Errorf("the store is nil: %w", queue.ErrInvalid)
	}
	if maxWait < 0 || maxWait > rules.MaxLease {
		return &queue.FieldError{Field: "MaxWait", Reason: "must be from 0 to " + rules.MaxLease.String(), Err: queue.ErrInvalid}
	}
	return nil
}

// A healthCheck is one call of Health, shared by the requests that overlap it.
type healthCheck struct {
	deadline time.Time
	done     chan struct{}
	report   queue.Health // valid once done is closed
	ended    time.Time    // guarded by Monitor.checkMu; zero while it runs
}

// Health returns the report of the running check, of one that ended less
// than maxAge ago, or of a new one. A check that fails or is late is an outage.
func (m *Monitor) Health(maxAge time.Duration) queue.Health {
	m.checkMu.Lock()
	c := m.check
	if c == nil || !c.ended.IsZero() && time.Since(c.ended) >= maxAge {
		c = &healthCheck{deadline: time.Now().Add(checkWithin), done: make(chan struct{})}
		m.check = c
		go m.runCheck(c)
	}
	m.checkMu.Unlock()

	select {
	case <-c.done:
		return c.report
	case <-time.After(max(time.Until(c.deadline), time.Second)): // a hung disk ignores the context
		return noAnswer(context.DeadlineExceeded)
	}
}

func (m *Monitor) runCheck(c *healthCheck) {
	ctx, cancel := context.WithDeadline(context.Background(), c.deadline)
	defer cancel()
	// Unlike the reader, the store can tell whether writes are possible.
	report, err := m.store.Health(ctx, queue.HealthOptions{MaxWait: m.maxWait})
	if err != nil {
		report = noAnswer(err)
	}
	m.checkMu.Lock()
	defer m.checkMu.Unlock()
	c.report = report
	c.ended = time.Now()
	close(c.done)
}

func noAnswer(err error) queue.Health {
	return queue.Health{Findings: []queue.Finding{{
		Code: queue.FindingUnavailable, Severity: queue.Outage,
		Detail: "the health check did not finish: " + err.Error(),
		Remedy: "check the store's disk or server, and run holdfast health",
	}}}
}
