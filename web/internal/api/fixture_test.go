//go:build unix

package api

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/queue"
)

// A hookStore is an in-memory store with optional hooks.
type hookStore struct {
	queue.Store
	refuse  error                                           // returned by mutating calls
	claims  func(queue.ClaimOptions) queue.ClaimOptions     // edits the options of a claim
	leave   func()                                          // called after a successful claim
	resolve func(*queue.UncertainError) (bool, error)       // must be set if Resolve is called
	acks    func(ctx context.Context) error                 // called before an ack
	waits   func(ctx context.Context, q ...string) error    // nil: the store's own
	status  func(queue.StatusOptions) (queue.Status, error) // nil: the store's own

	reaps   atomic.Int64 // counted
	reapErr error

	health func(context.Context, queue.HealthOptions) (queue.Health, error) // nil: the store's own
}

func (*hookStore) ID() string { return "teststore" }

func (s *hookStore) Resolve(_ context.Context, u *queue.UncertainError) (bool, error) {
	return s.resolve(u)
}

func (s *hookStore) Enqueue(ctx context.Context, q string, m queue.Message) (queue.Enqueued, error) {
	if s.refuse != nil {
		return queue.Enqueued{}, s.refuse
	}
	return s.Store.Enqueue(ctx, q, m)
}

func (s *hookStore) Claim(ctx context.Context, q string, o queue.ClaimOptions) (queue.Claimed, error) {
	if s.refuse != nil {
		return queue.Claimed{}, s.refuse
	}
	if s.leave != nil {
		defer s.leave()
	}
	if s.claims != nil {
		o = s.claims(o)
	}
	return s.Store.Claim(ctx, q, o)
}

func (s *hookStore) Load(ctx context.Context, q, id string, o queue.LoadOptions) (queue.Delivery, error) {
	if s.leave != nil {
		defer s.leave()
	}
	return s.Store.Load(ctx, q, id, o)
}

func (s *hookStore) Update(ctx context.Context, changes ...queue.Change) ([]queue.Applied, error) {
	if _, ack := changes[0].(queue.AckChange); ack && s.acks != nil {
		if err := s.acks(ctx); err != nil {
			return nil, err
		}
	}
	return s.Store.Update(ctx, changes...)
}

func (s *hookStore) Reap(ctx context.Context, o queue.ReapOptions) ([]queue.Returned, error) {
	s.reaps.Add(1)
	if s.reapErr != nil {
		return nil, s.reapErr
	}
	return s.Store.Reap(ctx, o)
}

func (s *hookStore) WaitDue(ctx context.Context, queues ...string) error {
	if s.waits != nil {
		return s.waits(ctx, queues...)
	}
	return s.Store.WaitDue(ctx, queues...)
}

func (s *hookStore) Status(ctx context.Context, o queue.StatusOptions) (queue.Status, error) {
	if s.status != nil {
		return s.status(o)
	}
	return s.Store.Status(ctx, o)
}

func (s *hookStore) Health(ctx context.Context, o queue.HealthOptions) (queue.Health, error) {
	if s.health != nil {
		return s.health(ctx, o)
	}
	return s.Store.Health(ctx, o)
}

// A fixture is a server and its store.
type fixture struct {
	t     *testing.T
	store *hookStore
	*Server
}

func newFixture(t *testing.T) *fixture { return configured(t, Config{MaxWaiters: 8}) }

func configured(t *testing.T, c Config) *fixture {
	store := &hookStore{Store: memory.New(nil)}
	c.Reader = store
	return &fixture{t, store, New(store, c)}
}

// request builds a request with full access.
func request(method, target, body string) *http.Request {
	ctx := WithCaller(context.Background(), Caller{MayRead: true, MayWrite: true})
	r := httptest.NewRequestWithContext(ctx, method, target, strings.NewReader(body))
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	return r
}

func (s *fixture) send(r *http.Request) (status int, body string) {
	s.t.Helper()
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r)
	text, err := io.ReadAll(w.Result().Body)
	if err != nil {
		s.t.Fatal(err)
	}
	if err := checkResponse(r.URL.Path, w.Code, string(text)); err != nil {
		s.t.Errorf("%s: the response does not match the OpenAPI document: %v", r.URL.Path, err)
	}
	return w.Code, string(text)
}

func (s *fixture) post(path, body string) (int, string) {
	s.t.Helper()
	return s.send(request("POST", path, body))
}

func (s *fixture) get(path string) (int, string) {
	s.t.Helper()
	return s.send(request("GET", path, ""))
}

// must decodes a successful response.
func must[T any](t *testing.T, status int, body string) (v T) {
	t.Helper()
	if status != http.StatusOK {
		t.Fatalf("status %d: %s", status, body)
	}
	if err := json.Unmarshal([]byte(body), &v); err != nil {
		t.Fatalf("%v: %s", err, body)
	}
	return v
}

// refused checks the status and the code of a call that is refused.
func refused(t *testing.T, status int, body string, wantStatus int, wantCode string) (l errorLine) {
	t.Helper()
	if err := json.Unmarshal([]byte(body), &l); err != nil {
		t.Fatalf("%v: %s", err, body)
	}
	if status != wantStatus || l.Code != wantCode || l.Error == "" {
		t.Errorf("got %d %s, want %d %s", status, body, wantStatus, wantCode)
	}
	return l
}
