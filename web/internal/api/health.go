//go:build unix

package api

import (
	"context"
	"net/http"
	"time"

	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
	"example.com/holdfast/web/internal/monitor"
)

// probeReuse is how long a report serves anonymous requests. It limits the load
// that they can put on the store.
const probeReuse = time.Second

// maxScrapes limits the goroutines that a hung disk can collect.
const maxScrapes = 4

func health(_ context.Context, s *Server, _ nothing) (wire.Health, error) {
	return wire.HealthOf(s.Monitor.Health(0), s.StoreFlags), nil
}

// serveProbe handles /healthz. It tells an anonymous caller only whether the
// store can serve calls.
func (s *Server) serveProbe(w http.ResponseWriter, r *http.Request) {
	trusted := callerOf(r.Context()).MayRead
	maxAge := probeReuse
	if trusted {
		maxAge = 0
	}
	report := s.Monitor.Health(maxAge)
	status := http.StatusOK
	if report.Severity() == queue.Outage {
		status = http.StatusServiceUnavailable
	}
	if trusted {
		writeJSON(w, status, wire.HealthOf(report, s.StoreFlags))
		return
	}
	writeJSON(w, status, map[string]bool{"ok": status == http.StatusOK})
}

func (s *Server) serveMetrics(w http.ResponseWriter, _ *http.Request) {
	select {
	case s.scrapes <- struct{}{}:
		defer func() { <-s.scrapes }()
	default:
		WriteError(w, "too_many_waits", "earlier scrapes have not finished; try again later")
		return
	}
	text := monitor.Text(s.Monitor.Gather())
	w.Header().Set("Content-Type", monitor.ContentType)
	_, _ = w.Write(text) // fails only if the client is gone
}
