//go:build unix

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/examples/internal/exampletest"
	"example.com/holdfast/queue"
	"example.com/holdfast/web"
	"example.com/holdfast/worker"
	"example.com/holdfast/worker/workertest"
)

// tenants answers each call after a second. The host "strict" answers 429 during
// the first minute.
type tenants struct {
	start time.Time

	mu       sync.Mutex
	refused  int
	finished map[string]time.Duration // the last successful call, by host
}

func (e *tenants) RoundTrip(r *http.Request) (*http.Response, error) {
	banned := r.URL.Host == "strict" && time.Since(e.start) < time.Minute
	time.Sleep(time.Second)
	e.mu.Lock()
	defer e.mu.Unlock()
	if banned {
		e.refused++
		return &http.Response{StatusCode: http.StatusTooManyRequests, Header: http.Header{"Retry-After": {"60"}}, Body: http.NoBody}, nil
	}
	e.finished[r.URL.Host] = time.Since(e.start)
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
}

func TestTenantsShareTheSender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memory.New(nil)
		defer store.Close()
		remote := &tenants{start: time.Now(), finished: map[string]time.Duration{}}
		endpoints := map[string]string{"bulk": "http://bulk", "strict": "http://strict", "small": "http://small"}
		sender, err := NewSender(t.Context(), store, endpoints, remote)
		exampletest.Check(t, err)
		dashboard, err := web.New(store, web.Options{Authorize: web.Allow(web.ReadWrite)})
		exampletest.Check(t, err)
		defer dashboard.Close()
		app := requirePassword("secret", sender.Routes(dashboard))
		call := func(method, path, password string, want int) string {
			t.Helper()
			r, w := httptest.NewRequest(method, path, strings.NewReader("{}")), httptest.NewRecorder()
			r.SetBasicAuth("admin", password)
			app.ServeHTTP(w, r)
			if w.Code != want {
				t.Fatalf("%s %s: got %d %s, want %d", method, path, w.Code, w.Body, want)
			}
			return w.Body.String()
		}
		for range 100 {
			call("POST", "/events/bulk", "secret", http.StatusAccepted)
			call("POST", "/events/strict", "secret", http.StatusAccepted)
		}
		call("POST", "/events/small", "secret", http.StatusAccepted)

		ctx, stop := context.WithCancel(t.Context())
		stopped := make(chan error)
		go func() { stopped <- sender.Work(ctx) }()
		_, err = store.Wait(ctx, queue.WaitOptions{})
		stop()
		exampletest.Check(t, err)
		exampletest.Check(t, <-stopped)

		if remote.refused != 5 {
			t.Errorf("made %d calls during the ban, want the 5 that were in flight", remote.refused)
		}
		if got := remote.finished["small"]; got > 2*time.Second {
			t.Errorf("the small tenant was served after %v, want at most one call later than at once", got)
		}
		if got := remote.finished["bulk"]; got > 30*time.Second {
			t.Errorf("bulk finished after %v, want no wait for the other tenant's ban", got)
		}
		call("GET", "/admin/", "wrong", http.StatusUnauthorized)
		if got := call("GET", "/admin/v1/status", "secret", http.StatusOK); !strings.Contains(got, `"completed":201`) {
			t.Errorf("the dashboard's status is %s, want 201 completed events", got)
		}
	})
}

// receivers plays endpoints that fail as their host names say.
type receivers struct {
	start time.Time

	mu       sync.Mutex
	calls    map[string]int             // by host
	accepted map[string]map[string]bool // the Webhook-Id headers, by host and event
	repeated int
}

func newReceivers() *receivers {
	return &receivers{start: time.Now(), calls: map[string]int{}, accepted: map[string]map[string]bool{}}
}

func (e *receivers) RoundTrip(r *http.Request) (*http.Response, error) {
	answer := func(status int) (*http.Response, error) {
		header := http.Header{"Retry-After": {"3600"}, "Location": {"/login"}}
		return &http.Response{StatusCode: status, Header: header, Body: http.NoBody}, nil
	}
	host := r.URL.Host
	early := time.Since(e.start) < 10*time.Minute
	if host == "hanging" && early {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.calls[host]++
	switch {
	case r.Method != http.MethodPost:
		return answer(http.StatusOK)
	case host == "down" && early:
		return nil, syscall.ECONNREFUSED
	case host == "redirecting" && early:
		return answer(http.StatusFound)
	case host == "flaky" && e.calls[host]%2 == 1:
		return answer(http.StatusServiceUnavailable)
	case host == "banned" && time.Since(e.start) < 23*time.Hour:
		return answer(http.StatusTooManyRequests)
	case host == "gone":
		return answer(http.StatusGone)
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	event := host + " " + string(body)
	if e.accepted[event] == nil {
		e.accepted[event] = map[string]bool{}
	} else {
		e.repeated++
	}
	e.accepted[event][r.Header.Get("Webhook-Id")] = true
	return answer(http.StatusOK)
}

// check wants that many events, each under one ID, and at most repeats of them twice.
func (e *receivers) check(events, repeats int) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	ids := 0
	for _, set := range e.accepted {
		ids += len(set)
	}
	if len(e.accepted) != events || ids != events || e.repeated > repeats {
		return fmt.Errorf("accepted %v with %d repeats, want %d events and at most %d repeats", e.accepted, e.repeated, events, repeats)
	}
	return nil
}

func TestEveryEventArrivesOnceAfterItsTenantRecovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memory.New(nil)
		defer store.Close()
		remote := newReceivers()
		endpoints := map[string]string{}
		for _, tenant := range []string{"healthy", "hanging", "down", "redirecting", "flaky", "banned", "gone"} {
			endpoints[tenant] = "http://" + tenant
		}
		sender, err := NewSender(t.Context(), store, endpoints, remote)
		exampletest.Check(t, err)
		for tenant := range endpoints {
			for n := range 10 {
				exampletest.Check(t, sender.Send(t.Context(), tenant, fmt.Append(nil, n)))
			}
		}

		// The sender is restarted every hour. It stays stopped for most of that time,
		// which keeps the test cheap.
		for range 24 {
			ctx, stop := context.WithTimeout(t.Context(), 5*time.Minute)
			exampletest.Check(t, sender.Work(ctx))
			stop()
			time.Sleep(55*time.Minute + time.Second)
		}
		exampletest.Check(t, remote.check(60, 0))
		if got := remote.calls["gone"]; got != 10 {
			t.Errorf("called the endpoint that is gone %d times, want once for each event", got)
		}
		if got := remote.calls["banned"]; got > 23*5+10 {
			t.Errorf("called the banned endpoint %d times, want at most 5 calls for each ban", got)
		}
	})
}

func TestAnEventKeepsItsIDAfterACrash(t *testing.T) {
	exampletest.Check(t, workertest.Crash(t.Context(), func(store queue.Store, _ func() time.Time) workertest.World[json.RawMessage] {
		remote := newReceivers()
		sender, err := NewSender(t.Context(), store, map[string]string{"flaky": "http://flaky"}, remote)
		exampletest.Check(t, err)
		return workertest.World[json.RawMessage]{
			Value:   json.RawMessage("1"),
			Enqueue: queue.EnqueueOptions{Group: "flaky"},
			Start:   func() worker.Handler[json.RawMessage] { return sender.deliver },
			Check:   func(queue.Outcome) error { return remote.check(1, 1) },
		}
	}))
}
