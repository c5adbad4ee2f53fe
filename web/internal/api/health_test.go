//go:build unix

package api

import (
	"context"
	"fmt"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
	"example.com/holdfast/web/internal/monitor"
)

// probe requests /healthz anonymously.
func (s *fixture) probe() (int, string) {
	return s.send(httptest.NewRequest("GET", "/healthz", nil))
}

func (s *fixture) report(findings ...queue.Finding) {
	s.store.health = func(context.Context, queue.HealthOptions) (queue.Health, error) {
		return queue.Health{Findings: findings}, nil
	}
}

func TestOnlyAnOutageFailsTheProbe(t *testing.T) {
	for severity, want := range map[queue.Severity]struct {
		status, up int
		body       string
	}{
		queue.Warning: {200, 1, `{"ok":true}`},
		queue.Problem: {200, 1, `{"ok":true}`},
		queue.Outage:  {503, 0, `{"ok":false}`},
	} {
		t.Run(severity.String(), func(t *testing.T) {
			s := newFixture(t)
			s.StoreFlags = "--dir jobs"
			s.report(queue.Finding{Code: "unclaimed", Severity: severity, Queue: "q", Detail: "secret", Remedy: "holdfast reap q"})
			if status, body := s.probe(); status != want.status || body != want.body+"\n" {
				t.Errorf("without the token: %d %s", status, body)
			}
			status, body := s.get("/v1/health")
			if h := must[wire.Health](t, status, body); h.Severity != severity.String() || h.Findings[0].Remedy != "holdfast reap --dir jobs q" {
				t.Errorf("/v1/health: %s", body)
			}
			if status, detailed := s.get("/healthz"); status != want.status || detailed != body {
				t.Errorf("with the token: %d %s", status, detailed)
			}
			text := s.scrape()
			for _, line := range []string{
				fmt.Sprint("holdfast_up ", want.up), fmt.Sprint("holdfast_confirmed ", want.up), fmt.Sprint("holdfast_health_severity ", int(severity)),
				fmt.Sprintf(`holdfast_health_finding{code="unclaimed",queue="q",severity="%s"} 1`, severity),
			} {
				if !strings.Contains(text, "\n"+line+"\n") {
					t.Errorf("%s is missing in\n%s", line, text)
				}
			}
		})
	}
}

func TestProbesShareChecks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := configured(t, Config{MaxWait: time.Hour})
		var checks atomic.Int64
		s.store.health = func(_ context.Context, o queue.HealthOptions) (queue.Health, error) {
			if o.MaxWait != time.Hour {
				t.Errorf("MaxWait = %s, want 1h", o.MaxWait)
			}
			checks.Add(1)
			time.Sleep(time.Millisecond)
			return queue.Health{}, nil
		}
		want := func(n int64, after string) {
			t.Helper()
			if got := checks.Load(); got != n {
				t.Errorf("%d checks after %s, want %d", got, after, n)
			}
		}
		var probes sync.WaitGroup
		for range 50 {
			probes.Go(func() { s.probe() })
		}
		probes.Wait()
		want(1, "concurrent probes")
		s.probe()
		want(1, "an immediate probe")
		time.Sleep(time.Second)
		s.probe()
		want(2, "a later probe")
		s.get("/v1/health")
		want(3, "a request with the token")
	})
}

// A check that ignores its context, as on a hung disk, is not started twice.
func TestHungCheckIsAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFixture(t)
		var checks atomic.Int64
		resume := make(chan struct{})
		s.store.health = func(context.Context, queue.HealthOptions) (queue.Health, error) {
			checks.Add(1)
			<-resume
			return queue.Health{}, nil
		}
		start := time.Now()
		if text := s.scrape(); !strings.Contains(text, "\nholdfast_up 0\n") || time.Since(start) >= 10*time.Second {
			t.Errorf("after %s the scrape returned\n%s", time.Since(start), text)
		}
		if status, _ := s.probe(); status != 503 || checks.Load() != 1 {
			t.Errorf("status %d after %d checks, want 503 after 1", status, checks.Load())
		}
		close(resume)
		synctest.Wait()
		if status, _ := s.probe(); status != 200 {
			t.Errorf("status %d once the store answers", status)
		}
	})
}

func TestFindingMetricsAreBounded(t *testing.T) {
	s := newFixture(t)
	var findings []queue.Finding
	for i := range monitor.MaxFindings + 1 {
		findings = append(findings, queue.Finding{Code: queue.FindingUnclaimed, Severity: queue.Warning, Queue: fmt.Sprint("q", i)})
	}
	s.report(findings...)
	if n := strings.Count(s.scrape(), "\nholdfast_health_finding{"); n != monitor.MaxFindings {
		t.Errorf("%d findings, want %d", n, monitor.MaxFindings)
	}
}

// Prometheus rejects a series that occurs twice.
func TestSimilarFindingsShareASeries(t *testing.T) {
	s := newFixture(t)
	f := queue.Finding{Code: queue.FindingOverdueTicks, Severity: queue.Warning, Queue: "q"}
	s.report(f, f)
	if n := strings.Count(s.scrape(), "\nholdfast_health_finding{"); n != 1 {
		t.Errorf("%d series, want 1", n)
	}
}
