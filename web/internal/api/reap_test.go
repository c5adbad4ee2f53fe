//go:build unix

package api

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// A stallingStore delays or fails reaps and pauses.
type stallingStore struct {
	queue.Store
	reapDelay, pauseDelay time.Duration
	reapErr, pauseErr     error
}

func (s *stallingStore) Reap(ctx context.Context, o queue.ReapOptions) ([]queue.Returned, error) {
	time.Sleep(s.reapDelay)
	if s.reapErr != nil {
		return nil, s.reapErr
	}
	return s.Store.Reap(ctx, o)
}

func (s *stallingStore) Pause(context.Context, string, queue.PauseOptions) error {
	time.Sleep(s.pauseDelay)
	return s.pauseErr
}

// withExpiredLease runs test once for each request that reaps for workers with a
// lease of 30 s. reaps sends that request, and reports whether it ended the lease.
func withExpiredLease(t *testing.T, test func(t *testing.T, s *fixture, store *stallingStore, reaps func() bool)) {
	for path, body := range map[string]string{
		"/v1/claim": `{"queue":"q","lease_ms":30000}`,
		"/v1/reap":  `{"queues":["q"],"lease_ms":30000}`,
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newFixture(t)
			store := &stallingStore{Store: s.store.Store}
			s.store.Store = store
			s.post("/v1/enqueue", `{"queue":"q","id":"a","payload":1}`)
			s.post("/v1/load", `{"queue":"q","id":"a","lease_ms":1}`)
			time.Sleep(time.Second)
			test(t, s, store, func() bool {
				_, answer := s.post(path, body)
				return strings.Contains(answer, `"id":"a"`)
			})
		})
	}
}

func TestClaimReportsAnOutageAfterOneCall(t *testing.T) {
	s := newFixture(t)
	s.store.Store = &stallingStore{Store: s.store.Store, reapErr: queue.ErrUnavailable}
	s.post("/v1/enqueue", `{"queue":"q","id":"a","payload":1}`)
	if _, answer := s.post("/v1/claim", `{"queue":"q","lease_ms":30000}`); !strings.Contains(answer, `"unavailable"`) {
		t.Errorf("got %s, want the outage that the reap has met", answer)
	}
}

func TestStallPostponesReaping(t *testing.T) {
	const pause = `{"queue":"other"}`
	for name, disturb := range map[string]func(*fixture, *stallingStore, func() bool) (reaped bool){
		"the reap waits": func(_ *fixture, store *stallingStore, reaps func() bool) bool {
			store.reapDelay = 11 * time.Second
			defer func() { store.reapDelay = 0 }()
			return reaps()
		},
		"another call is still waiting": func(s *fixture, store *stallingStore, reaps func() bool) bool {
			store.pauseDelay = 12 * time.Second
			go s.post("/v1/pause", pause)
			time.Sleep(11 * time.Second)
			defer time.Sleep(time.Second)
			return reaps()
		},
		"the process was stopped": func(s *fixture, _ *stallingStore, reaps func() bool) bool {
			s.Start()
			s.t.Cleanup(s.Close)
			synctest.Wait()
			s.guard.mu.Lock()
			s.guard.awake = s.guard.awake.Add(-time.Minute)
			s.guard.mu.Unlock()
			return reaps()
		},
		"an outage": func(s *fixture, store *stallingStore, _ func() bool) bool {
			store.pauseErr = queue.ErrUnavailable
			s.post("/v1/pause", pause)
			return false
		},
	} {
		withExpiredLease(t, func(t *testing.T, s *fixture, store *stallingStore, reaps func() bool) {
			early := disturb(s, store, reaps)
			time.Sleep(29 * time.Second)
			if early || reaps() {
				t.Fatalf("%s: reaped before workers could renew", name)
			}
			time.Sleep(time.Second)
			if !reaps() {
				t.Errorf("%s: not reaped after one lease", name)
			}
		})
	}
}

func TestAlwaysSlowStoreIsReaped(t *testing.T) {
	withExpiredLease(t, func(t *testing.T, _ *fixture, store *stallingStore, reaps func() bool) {
		store.reapDelay = 11 * time.Second
		for i := range rules.MaxReapDelays + 1 {
			if got := reaps(); got != (i == rules.MaxReapDelays) {
				t.Fatalf("after %d postponements: reaped is %v", i, got)
			}
			time.Sleep(30 * time.Second)
		}
	})
}
