//go:build unix

package web

import (
	"context"
	"net/http"
	"time"

	"example.com/holdfast/internal/diag"
	"example.com/holdfast/internal/forms"
	"example.com/holdfast/queue"
)

const probePath = "/healthz"

const (
	// checkWithin limits a health check and a scrape. It is below Prometheus's
	// default scrape timeout of 10 s.
	checkWithin = 8 * time.Second

	// probeReuse is how long a report serves requests without the token. It limits
	// the load that they can put on the store.
	probeReuse = time.Second
)

// A healthCheck is one call of Health, shared by the requests that overlap it.
type healthCheck struct {
	deadline time.Time
	done     chan struct{}
	report   queue.Health // valid once done is closed
	ended    time.Time    // guarded by Server.checkMu; zero while it runs
}

// checkHealth returns the report of the running check, of one that ended less
// than maxAge ago, or of a new one. A check that fails or is late is an outage.
func (s *Server) checkHealth(maxAge time.Duration) queue.Health {
	s.checkMu.Lock()
	c := s.check
	if c == nil || !c.ended.IsZero() && time.Since(c.ended) >= maxAge {
		c = &healthCheck{deadline: time.Now().Add(checkWithin), done: make(chan struct{})}
		s.check = c
		go s.runCheck(c)
	}
	s.checkMu.Unlock()

	select {
	case <-c.done:
		return c.report
	case <-time.After(max(time.Until(c.deadline), probeReuse)): // a hung disk ignores the context
		return noAnswer(context.DeadlineExceeded)
	}
}

func (s *Server) runCheck(c *healthCheck) {
	ctx, cancel := context.WithDeadline(s.ending, c.deadline)
	defer cancel()
	// Unlike Reader, Store can tell whether writes are possible.
	report, err := s.Store.Health(ctx, queue.HealthOptions{MaxWait: s.MaxWait})
	if err != nil {
		report = noAnswer(err)
	}
	s.checkMu.Lock()
	defer s.checkMu.Unlock()
	c.report = report
	c.ended = time.Now()
	close(c.done)
}

func noAnswer(err error) queue.Health {
	return queue.Health{Findings: []queue.Finding{{
		Code: diag.FindingUnavailable, Severity: queue.Outage,
		Detail: "the health check did not finish: " + err.Error(),
		Remedy: "check the store's disk or server, and run holdfast health",
	}}}
}

func health(_ context.Context, s *Server, _ nothing) (forms.Health, error) {
	return forms.HealthOf(s.checkHealth(0), s.StoreFlags), nil
}

// serveProbe handles /healthz. Without the token it reveals one bit: whether
// the store can serve calls.
func (s *Server) serveProbe(w http.ResponseWriter, r *http.Request) {
	trusted := s.hasToken(r) && localHost(r.Host)
	maxAge := probeReuse
	if trusted {
		maxAge = 0
	}
	report := s.checkHealth(maxAge)
	status := http.StatusOK
	if report.Severity() == queue.Outage {
		status = http.StatusServiceUnavailable
	}
	if trusted {
		writeJSON(w, status, forms.HealthOf(report, s.StoreFlags))
		return
	}
	writeJSON(w, status, map[string]bool{"ok": status == http.StatusOK})
}
