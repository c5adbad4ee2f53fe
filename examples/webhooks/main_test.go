//go:build unix

package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/examples/internal/exampletest"
	"example.com/holdfast/queue"
	"example.com/holdfast/web"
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
		sender, err := NewSender(t.Context(), store, endpoints, &http.Client{Transport: remote})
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
