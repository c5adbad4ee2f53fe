//go:build unix

package api

import (
	"cmp"
	"context"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

// An uncertainStore reports one call as uncertain, as v2 does after a failed
// sync.
type uncertainStore struct {
	queue.Store
	at      string // the call; empty: none
	happens bool   // the commit survived
}

// uncertainly wraps a call's results in an UncertainError, whether or not it ran.
func uncertainly[T any](u *uncertainStore, at string, do func() (T, error)) (out T, err error) {
	if u.at != at {
		return do()
	}
	u.at = ""
	e := &queue.UncertainError{Revision: 7, Err: syscall.EIO}
	if u.happens {
		if out, err = do(); err != nil {
			return out, err
		}
		e.Result = out
	}
	var none T
	return none, e
}

func (u *uncertainStore) Enqueue(ctx context.Context, q string, m queue.Message) (queue.Enqueued, error) {
	return uncertainly(u, "enqueue", func() (queue.Enqueued, error) { return u.Store.Enqueue(ctx, q, m) })
}

func (u *uncertainStore) EnqueueBatch(ctx context.Context, q string, ms []queue.Message) ([]queue.Enqueued, error) {
	return uncertainly(u, "enqueue-batch", func() ([]queue.Enqueued, error) { return u.Store.EnqueueBatch(ctx, q, ms) })
}

func (u *uncertainStore) Claim(ctx context.Context, q string, o queue.ClaimOptions) (queue.Claimed, error) {
	return uncertainly(u, "claim", func() (queue.Claimed, error) { return u.Store.Claim(ctx, q, o) })
}

func (u *uncertainStore) Load(ctx context.Context, q, id string, o queue.LoadOptions) (queue.Delivery, error) {
	return uncertainly(u, "load", func() (queue.Delivery, error) { return u.Store.Load(ctx, q, id, o) })
}

func (u *uncertainStore) Retry(ctx context.Context, r queue.Receipt, o queue.RetryOptions) (queue.Returned, error) {
	return uncertainly(u, "retry", func() (queue.Returned, error) { return u.Store.Retry(ctx, r, o) })
}

func (u *uncertainStore) Update(ctx context.Context, changes ...queue.Change) ([]queue.Applied, error) {
	at := strings.ToLower(strings.TrimSuffix(reflect.TypeOf(changes[0]).Name(), "Change"))
	if at == "flow" {
		at = "enqueue-flow"
	}
	return uncertainly(u, at, func() ([]queue.Applied, error) { return u.Store.Update(ctx, changes...) })
}

func (u *uncertainStore) Cancel(ctx context.Context, ref queue.Ref) (bool, error) {
	return uncertainly(u, "cancel", func() (bool, error) { return u.Store.Cancel(ctx, ref) })
}

func (u *uncertainStore) SetPeriodic(ctx context.Context, p queue.Periodic) (time.Time, error) {
	return uncertainly(u, "set-periodic", func() (time.Time, error) { return u.Store.SetPeriodic(ctx, p) })
}

func (u *uncertainStore) Fail(ctx context.Context, r queue.Receipt, o queue.FailOptions) (string, error) {
	return uncertainly(u, "fail", func() (string, error) { return u.Store.Fail(ctx, r, o) })
}

func (u *uncertainStore) Reap(ctx context.Context, o queue.ReapOptions) ([]queue.Returned, error) {
	return uncertainly(u, "reap", func() ([]queue.Returned, error) { return u.Store.Reap(ctx, o) })
}

func (u *uncertainStore) Pause(ctx context.Context, q string, o queue.PauseOptions) error {
	_, err := uncertainly(u, "pause", func() (nothing, error) { return nothing{}, u.Store.Pause(ctx, q, o) })
	return err
}

func (u *uncertainStore) Resume(ctx context.Context, q string, o queue.ResumeOptions) error {
	_, err := uncertainly(u, "resume", func() (nothing, error) { return nothing{}, u.Store.Resume(ctx, q, o) })
	return err
}

// uncertainCalls lists mutating calls. Before each, message a is pending,
// claimed (by RECEIPT) or failed.
var uncertainCalls = []struct {
	at, before, body string
	done             string // substring of a successful response
	again            string // error code or substring when a committed call is repeated
	status           int    // HTTP status of the repeat
}{
	{"enqueue", "", `{"queue":"mail","id":"a","payload":1,"if_exists":"keep"}`, `"id":"a","generation":"`, `"kept":true`, 200},
	{"enqueue-batch", "", `{"queue":"mail","messages":[{"id":"a","payload":1,"if_exists":"keep"}]}`, `"id":"a","generation":"`, `"kept":true`, 200},
	{"claim", "pending", `{"queue":"mail","lease_ms":60000}`, `"attempt":1`, `"deliveries":[]`, 200},
	{"load", "pending", `{"queue":"mail","id":"a","lease_ms":60000}`, `"attempt":1`, "leased", 409},
	{"ack", "claimed", `{"receipt":"RECEIPT"}`, `{}`, "gone", 409},
	{"release", "claimed", `{"receipt":"RECEIPT"}`, `{}`, "stale", 409},
	{"retry", "claimed", `{"receipt":"RECEIPT"}`, `"result":"retried"`, "stale", 409},
	{"retry", "claimed", `{"receipt":"RECEIPT","max_failures":1}`, `"result":"failed"`, "gone", 409},
	{"fail", "claimed", `{"receipt":"RECEIPT"}`, `"failed_name":"a"`, "gone", 409},
	{"extend", "claimed", `{"receipt":"RECEIPT","lease_ms":60000}`, `"deadline":"2`, `"deadline":"2`, 200},
	{"reap", "claimed", `{"receipt":"RECEIPT"}`, `"cause":"operator"`, "stale", 409},
	{"reprocess", "failed", `{"queue":"mail","id":"a"}`, `{}`, "not_failed", 404},
	{"purge", "failed", `{"queue":"mail","id":"a"}`, `{}`, "not_failed", 404},
	{"enqueue-flow", "", `{"queue":"mail","id":"a","payload":1,"if_exists":"keep","children":[{"id":"b","payload":2}]}`, `"id":"b"`, `"kept":true`, 200},
	{"cancel", "pending", `{"queue":"mail","id":"a"}`, `"running":false`, "not_found", 404},
	{"cancel", "claimed", `{"queue":"mail","id":"a"}`, `"running":true`, `"running":true`, 200},
	{"set-periodic", "", `{"queue":"mail","name":"a","every_ms":1000,"message":{"payload":1}}`, `"next":"2`, `"next":"2`, 200},
	{"pause", "pending", `{"queue":"mail"}`, `{}`, `{}`, 200},
	{"resume", "pending", `{"queue":"mail"}`, `{}`, `{}`, 200},
}

// The client procedure in docs/reference/http.md works whether or not an uncertain
// commit happened.
func TestUncertainCalls(t *testing.T) {
	for _, c := range uncertainCalls {
		for _, happens := range []bool{true, false} {
			name := c.at + " happened"
			if !happens {
				name = c.at + " did not happen"
			}
			t.Run(name, func(t *testing.T) {
				s := newFixture(t)
				store := &uncertainStore{Store: memory.New(nil)}
				s.store.Store = store
				body := s.before(c.before, c.body)
				path := "/v1/" + c.at

				// Resolve succeeds.
				store.at, store.happens = c.at, happens
				s.store.resolve = func(*queue.UncertainError) (bool, error) { return happens, nil }
				status, text := s.post(path, body)
				if !happens {
					if l := refused(t, status, text, 500, "io"); !strings.Contains(l.Error, "nothing") || l.Uncertain {
						t.Errorf("unexpected response %s", text)
					}
				} else if status != 200 || !strings.Contains(text, c.done) {
					t.Errorf("got %d %s, want %s in it", status, text, c.done)
				}

				// Resolve fails. The client repeats the request after recovery.
				s = newFixture(t)
				store = &uncertainStore{Store: memory.New(nil)}
				s.store.Store = store
				body = s.before(c.before, c.body)
				store.at, store.happens = c.at, happens
				s.store.resolve = func(*queue.UncertainError) (bool, error) { return false, queue.ErrUnresolved }
				status, text = s.post(path, body)
				if l := refused(t, status, text, 503, "uncertain"); !l.Uncertain || l.Revision != 7 || strings.Contains(text, `"receipt"`) {
					t.Errorf("unexpected response %s", text)
				}
				status, text = s.post(path, body)
				if happens && c.status != 200 {
					refused(t, status, text, c.status, c.again)
					return
				}
				want := c.done
				if happens {
					want = c.again
				}
				if status != 200 || !strings.Contains(text, want) {
					t.Errorf("repeated request: got %d %s, want it to contain %s", status, text, want)
				}
			})
		}
	}
}

// before puts message a into a state and returns the body with its receipt.
func (s *fixture) before(state, body string) string {
	s.t.Helper()
	if state == "" {
		return body
	}
	must[wire.Enqueued](s.t, 200, second(s.post("/v1/enqueue", `{"queue":"mail","id":"a","payload":1}`)))
	if state == "pending" {
		return body
	}
	d := must[claimedLine](s.t, 200, second(s.post("/v1/claim", `{"queue":"mail","lease_ms":60000}`))).Deliveries[0]
	if state == "failed" {
		must[failOut](s.t, 200, second(s.post("/v1/fail", `{"receipt":"`+d.Receipt+`"}`)))
	}
	return strings.ReplaceAll(body, "RECEIPT", d.Receipt)
}

// An incompleteStore commits each change, and fails in the step after it.
type incompleteStore struct{ queue.Store }

var errIncomplete = &queue.IncompleteError{Step: "sweeping", Err: queue.ErrUnavailable}

func (incompleteStore) Cancel(context.Context, queue.Ref) (bool, error) { return true, errIncomplete }

func (incompleteStore) DeleteQueue(context.Context, string) (uint64, error) { return 7, errIncomplete }

func (s incompleteStore) Configure(ctx context.Context, name string, o queue.ConfigureOptions) error {
	return cmp.Or[error](s.Store.Configure(ctx, name, o), errIncomplete)
}

func (incompleteStore) Reap(context.Context, queue.ReapOptions) ([]queue.Returned, error) {
	return []queue.Returned{{Queue: "q", ID: "a"}}, errIncomplete
}

func TestIncompleteChangeHasItsResult(t *testing.T) {
	s := newFixture(t)
	s.store.Store = incompleteStore{s.store.Store}
	for _, c := range []struct{ path, body, want string }{
		{"/v1/cancel", `{"queue":"q","id":"a"}`, `"running":true`},
		{"/v1/delete-queue", `{"queue":"q"}`, `"deleted":7`},
		{"/v1/configure", `{"queue":"q","concurrency":7}`, `"concurrency":7`},
		{"/v1/reap", `{}`, `"id":"a"`},
	} {
		status, body := s.post(c.path, c.body)
		if l := refused(t, status, body, 500, "incomplete"); !strings.Contains(string(l.Result), c.want) {
			t.Errorf("%s: got %s, want a result with %s", c.path, body, c.want)
		}
	}
}
