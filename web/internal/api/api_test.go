//go:build unix

package api

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	holdfast "example.com/holdfast/v2"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

// Exercises the message lifecycle through the routes.
func TestMessageLifecycle(t *testing.T) {
	s := newFixture(t)
	do := func(path, body string) string {
		t.Helper()
		status, text := s.post(path, body)
		if status != http.StatusOK {
			t.Fatalf("%s %s: %d %s", path, body, status, text)
		}
		return text
	}
	claimOne := func() deliveryLine {
		t.Helper()
		got := must[claimedLine](t, 200, do("/v1/claim", `{"queue":"chat/in","lease_ms":60000,"label":"me"}`))
		if len(got.Deliveries) != 1 {
			t.Fatalf("claimed %+v", got)
		}
		return got.Deliveries[0]
	}
	done := must[wire.Enqueued](t, 200, do("/v1/enqueue", `{"queue":"chat/in","id":"a","payload":{"n":12345678901234567890.10,"h":"<b>"}}`))
	if done.ID != "a" || done.Generation == "" || done.Revision == 0 {
		t.Errorf("enqueued %+v", done)
	}
	if kept := must[wire.Enqueued](t, 200, do("/v1/enqueue", `{"queue":"chat/in","id":"a","payload":1,"if_exists":"keep"}`)); !kept.Kept {
		t.Errorf("kept: %+v", kept)
	}
	batch := must[enqueueBatchOut](t, 200, do("/v1/enqueue-batch", `{"queue":"chat/in","messages":[{"id":"b","payload":null},{"id":"c","payload":3,"delay_ms":3600000}]}`))
	if len(batch.Enqueued) != 2 || batch.Enqueued[1].ID != "c" {
		t.Errorf("batch: %+v", batch)
	}

	d := claimOne()
	if string(d.Payload) != `{"n":12345678901234567890.10,"h":"<b>"}` || d.Attempt != 1 || d.Deadline == nil {
		t.Errorf("claimed %+v %s", d, d.Payload)
	}
	if _, text := s.get("/v1/messages?queue=chat/in"); !strings.Contains(text, `"label":"me"`) || !strings.Contains(text, d.Receipt) {
		t.Errorf("messages: %s", text)
	}
	if got := must[extendOut](t, 200, do("/v1/extend", `{"receipt":"`+d.Receipt+`","lease_ms":7200000}`)); got.Deadline == nil || !got.Deadline.After(*d.Deadline) {
		t.Errorf("extended to %v from %v", got.Deadline, d.Deadline)
	}
	if got := must[wire.Returned](t, 200, do("/v1/retry", `{"receipt":"`+d.Receipt+`","delay_ms":0,"error":"no net"}`)); got.Result != "retried" {
		t.Errorf("retried: %+v", got)
	}
	d = claimOne()
	if d.ID != "a" || d.Attempt != 2 || d.Error != "no net" || d.Failures != 1 {
		t.Errorf("claimed again: %+v", d)
	}
	do("/v1/release", `{"receipt":"`+d.Receipt+`"}`)
	d = claimOne()
	if got := must[failOut](t, 200, do("/v1/fail", `{"receipt":"`+d.Receipt+`","error":"never","as":"a.bad"}`)); got.FailedName != "a.bad" {
		t.Errorf("failed: %+v", got)
	}
	page := must[pageLine](t, 200, second(s.get("/v1/messages?failed_name=a.bad&namespace=&queue=chat/in")))
	if len(page.Entries) != 1 || page.Entries[0].Error != "never" || page.Entries[0].FailedName != "a.bad" {
		t.Errorf("failed: %+v", page)
	}
	e := must[messageOut](t, 200, second(s.get("/v1/message?queue=chat/in&id=a"))).Entry
	if e.PayloadText != `{"n":12345678901234567890.10,"h":"<b>"}` || e.State != "failed" {
		t.Errorf("failed message: %+v", e)
	}
	do("/v1/reprocess", `{"queue":"chat/in","id":"a"}`)
	d = claimOne()
	if d.ID != "a" {
		t.Errorf("after reprocess: %+v", d)
	}
	do("/v1/ack", `{"receipt":"`+d.Receipt+`"}`)

	d = must[deliveryLine](t, 200, do("/v1/load", `{"queue":"chat/in","id":"c","lease_ms":1000}`))
	reaped := must[reapOut](t, 200, do("/v1/reap", `{"receipt":"`+d.Receipt+`"}`))
	if len(reaped.Returned) != 1 || reaped.Returned[0].Cause != "operator" || reaped.Returned[0].ID != "c" {
		t.Errorf("reaped: %+v", reaped)
	}
	do("/v1/pause", `{"queue":"chat/in"}`)
	if got := must[claimedLine](t, 200, do("/v1/claim", `{"queue":"chat/in","lease_ms":1}`)); got.Deliveries == nil || len(got.Deliveries) != 0 {
		t.Errorf("claimed while paused: %+v", got)
	}
	st := must[statusLine](t, 200, second(s.get("/v1/status?queue=chat/in&queue=other&oldest=true")))
	if q := st.Queues["chat/in"]; !q.Paused || q.Pending != 2 || q.Counters.Completed != 1 || q.Oldest == nil || len(st.Queues) != 2 || !st.Confirmed || st.Store != "teststore" {
		t.Errorf("status: %+v", st)
	}
	do("/v1/resume", `{"queue":"chat/in"}`)
	d = claimOne()
	if got := must[wire.Returned](t, 200, do("/v1/retry", `{"receipt":"`+d.Receipt+`","max_failures":1,"error":"x"}`)); got.Result != "failed" || got.FailedName != d.ID {
		t.Errorf("retried at the cap: %+v", got)
	}
	do("/v1/purge", `{"queue":"chat/in","id":"`+d.ID+`"}`)
	if all := must[messageOut](t, 200, second(s.get("/v1/message?queue=chat/in&id="+map[string]string{"b": "c", "c": "b"}[d.ID]))); len(all.Entry.Payload) == 0 {
		t.Errorf("message: %+v", all)
	}
}

func second(status int, body string) string {
	if status != http.StatusOK {
		return fmt.Sprintf("status %d: %s", status, body)
	}
	return body
}

// Store errors keep their code and details and get the right HTTP status.
func TestRefusals(t *testing.T) {
	s := newFixture(t)
	_, _ = s.post("/v1/enqueue", `{"queue":"mail","id":"a","payload":1}`)
	_, text := s.post("/v1/claim", `{"queue":"mail","lease_ms":60000}`)
	d := must[claimedLine](t, 200, text).Deliveries[0]
	for name, c := range map[string]struct {
		path, body string
		status     int
		code       string
	}{
		"a bad queue":             {"/v1/enqueue", `{"queue":"a//b","payload":1}`, 400, "invalid"},
		"a bad payload":           {"/v1/enqueue", "{\"queue\":\"a\",\"payload\":\"\xff\"}", 400, "invalid_payload"},
		"invalid if_exists":       {"/v1/enqueue", `{"queue":"a","payload":1,"if_exists":"x"}`, 400, "invalid"},
		"duplicate ID":            {"/v1/enqueue", `{"queue":"mail","id":"a","payload":1}`, 409, "duplicate"},
		"a bad receipt":           {"/v1/ack", `{"receipt":"x"}`, 400, "invalid_receipt"},
		"a leased message":        {"/v1/load", `{"queue":"mail","id":"a","lease_ms":1}`, 409, "leased"},
		"an unknown message":      {"/v1/load", `{"queue":"mail","id":"b","lease_ms":1}`, 404, "not_found"},
		"a failed name":           {"/v1/purge", `{"failed_name":"a","queue":"mail","id":"a"}`, 400, "invalid"},
		"an unknown failure":      {"/v1/purge", `{"queue":"mail","id":"a"}`, 404, "not_failed"},
		"another store's receipt": {"/v1/ack", `{"receipt":"other:mail:a:` + d.Generation + `:1"}`, 400, "invalid_receipt"},
	} {
		t.Run(name, func(t *testing.T) {
			status, body := s.post(c.path, c.body)
			refused(t, status, body, c.status, c.code)
		})
	}
	status, body := s.post("/v1/enqueue-batch", `{"queue":"mail","messages":[{"id":"x","payload":1},{"id":"a","payload":1}]}`)
	if l := refused(t, status, body, 409, "duplicate"); len(l.Refused) != 1 || l.Refused[0].Index != 1 || l.Refused[0].Code != "duplicate" {
		t.Errorf("batch: %+v", l)
	}
	_, _ = s.post("/v1/ack", `{"receipt":"`+d.Receipt+`"}`)
	status, body = s.post("/v1/ack", `{"receipt":"`+d.Receipt+`"}`)
	if l := refused(t, status, body, 409, "gone"); l.Queue != "mail" || l.ID != "a" || l.Attempt != 1 {
		t.Errorf("gone: %+v", l)
	}
	for name, c := range map[string]struct {
		err    error
		status int
		code   string
	}{
		"full":     {fmt.Errorf("disk full: %w", queue.ErrFull), 507, "full"},
		"operator": {&holdfast.StaleLockError{}, 503, "stale_lock"},
		"disk":     {syscall.EIO, 500, "io"},
		"late":     {context.DeadlineExceeded, 503, "timed_out"},
		"closed":   {queue.ErrClosed, 503, "closed"},
	} {
		t.Run(name, func(t *testing.T) {
			s.store.refuse = c.err
			status, body := s.post("/v1/enqueue", `{"queue":"mail","payload":1}`)
			refused(t, status, body, c.status, c.code)
		})
	}
}

func TestDeadWriterErrorNamesTheCommand(t *testing.T) {
	s := newFixture(t)
	s.StoreFlags = "--store jobs"
	if l, _ := s.errorResponse(&holdfast.StaleLockError{}); !strings.HasSuffix(l.Error, "holdfast recover --store jobs") || strings.Contains(l.Error, "Options.") {
		t.Errorf("got %q", l.Error)
	}
}

// An uncertain commit is resolved to success or failure. If that is impossible,
// the error includes the tentative results.
func TestUncertain(t *testing.T) {
	s := newFixture(t)
	open := &queue.UncertainError{Revision: 7, Result: queue.Enqueued{Queue: "mail", ID: "a", Generation: "g", Revision: 7}, Err: syscall.EIO}
	s.store.refuse = open
	const body = `{"queue":"mail","id":"a","payload":1}`

	s.store.resolve = func(*queue.UncertainError) (bool, error) { return true, nil }
	if got := must[wire.Enqueued](t, 200, second(s.post("/v1/enqueue", body))); got.Generation != "g" {
		t.Errorf("committed: %+v", got)
	}
	s.store.resolve = func(*queue.UncertainError) (bool, error) { return false, nil }
	status, text := s.post("/v1/enqueue", body)
	if l := refused(t, status, text, 500, "io"); l.Uncertain || !strings.Contains(l.Error, "nothing") {
		t.Errorf("not committed: %+v", l)
	}
	s.store.resolve = func(*queue.UncertainError) (bool, error) { return false, queue.ErrUnresolved }
	status, text = s.post("/v1/enqueue", body)
	if l := refused(t, status, text, 503, "uncertain"); !l.Uncertain || l.Revision != 7 || len(l.Enqueued) != 1 || l.Enqueued[0].Generation != "g" {
		t.Errorf("unresolved: %+v", l)
	}
	open.Result = queue.Claimed{Deliveries: []queue.Delivery{{Receipt: queue.Receipt{Store: "s", Queue: "mail", ID: "a", Generation: "g", Attempt: 1}}}}
	status, text = s.post("/v1/claim", `{"queue":"mail","lease_ms":1}`)
	if refused(t, status, text, 503, "uncertain"); strings.Contains(text, "s:mail:a:g:1") {
		t.Errorf("the response exposes an unconfirmed receipt: %s", text)
	}
	open.Refused = &queue.LostError{Queue: "mail", ID: "a", Err: queue.ErrGone}
	s.store.resolve = func(*queue.UncertainError) (bool, error) { return true, nil }
	status, text = s.post("/v1/enqueue", body)
	refused(t, status, text, 409, "gone")
}

// A claim reaps its queue's expired leases and delivers those messages.
func TestClaimReaps(t *testing.T) {
	s := newFixture(t)
	now := time.Now().Truncate(time.Millisecond)
	s.store.Store = memory.New(&memory.Options{Now: func() time.Time { return now }})
	_, _ = s.post("/v1/enqueue", `{"queue":"mail","id":"a","payload":1}`)
	first := must[claimedLine](t, 200, second(s.post("/v1/claim", `{"queue":"mail","lease_ms":1000}`)))
	if again := must[claimedLine](t, 200, second(s.post("/v1/claim", `{"queue":"mail","lease_ms":1000}`))); len(again.Deliveries) != 0 {
		t.Fatalf("claimed twice: %+v", again)
	}
	now = now.Add(time.Second)
	next := must[claimedLine](t, 200, second(s.post("/v1/claim", `{"queue":"mail","lease_ms":1000}`)))
	if len(next.Deliveries) != 1 || next.Deliveries[0].Attempt != 2 || next.Deliveries[0].Expiries != 1 {
		t.Fatalf("after the deadline: %+v", next)
	}
	status, text := s.post("/v1/ack", `{"receipt":"`+first.Deliveries[0].Receipt+`"}`)
	if l := refused(t, status, text, 409, "stale"); l.Current != 2 {
		t.Errorf("late ack: %+v", l)
	}
}

func TestFailedReapIsReportedOnlyByAnEmptyClaim(t *testing.T) {
	s := newFixture(t)
	s.store.reapErr = queue.ErrCorrupt
	_, _ = s.post("/v1/enqueue", `{"queue":"mail","payload":1}`)
	if got := must[claimedLine](t, 200, second(s.post("/v1/claim", `{"queue":"mail","lease_ms":60000}`))); len(got.Deliveries) != 1 {
		t.Errorf("claimed %+v", got)
	}
	status, text := s.post("/v1/claim", `{"queue":"mail","lease_ms":60000}`)
	refused(t, status, text, 503, "corrupt")
}

func TestStepsWithTimesOutOfRange(t *testing.T) {
	s := newFixture(t)
	_, _ = s.post("/v1/enqueue", `{"queue":"mail","id":"a","payload":1}`)
	receipt := must[claimedLine](t, 200, second(s.post("/v1/claim", `{"queue":"mail","lease_ms":60000}`))).Deliveries[0].Receipt
	for _, times := range []string{`"at":1798249351000000,"result":1`, `"at":1,"until":-1798249351000000`} {
		checkpoint := `{"holdfast_steps":[{"name":"s","attempt":1,` + times + `}]}`
		s.expect("checkpoint", `{"receipt":"`+receipt+`","checkpoint":`+checkpoint+`}`)
		if status, text := s.get("/v1/message?queue=mail&id=a"); status != 200 || !strings.Contains(text, checkpoint) {
			t.Errorf("got %d %s", status, text)
		}
	}
}

// A waiting claim notices a lease expiry without a notification. Time is
// simulated.
func TestClaimReapsWhileItWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFixture(t)
		_, _ = s.post("/v1/enqueue", `{"queue":"mail","id":"a","payload":1}`)
		_, _ = s.post("/v1/claim", `{"queue":"mail","lease_ms":7000}`)
		began := time.Now()
		got := must[claimedLine](t, 200, second(s.post("/v1/claim", `{"queue":"mail","lease_ms":1000,"wait_ms":25000}`)))
		if len(got.Deliveries) != 1 || got.Deliveries[0].Attempt != 2 || got.Deliveries[0].Expiries != 1 {
			t.Fatalf("got %+v", got)
		}
		if took := time.Since(began); took != 2*reapEvery {
			t.Errorf("the claim returned after %v, want %v", took, 2*reapEvery)
		}
	})
}

func TestWaitingClaimsShareTheirReaps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFixture(t)
		var claims sync.WaitGroup
		for range 8 {
			claims.Go(func() { _, _ = s.post("/v1/claim", `{"queue":"mail","lease_ms":1000,"wait_ms":24000}`) })
		}
		claims.Wait()
		if got, want := s.store.reaps.Load(), int64(8+24*time.Second/reapEvery); got != want {
			t.Errorf("got %d reaps, want %d: one for each request and one for each interval", got, want)
		}
	})
}

// A waiting claim returns when a message arrives or it times out.
func TestClaimWaits(t *testing.T) {
	s := newFixture(t)
	waits := make(chan struct{}, 1)
	s.store.waits = func(ctx context.Context, q ...string) error {
		select {
		case waits <- struct{}{}:
		default: // only the first wait is observed
		}
		return s.store.Store.WaitDue(ctx, q...)
	}
	resp := make(chan string, 1)
	go func() { resp <- second(s.post("/v1/claim", `{"queue":"mail","lease_ms":1000,"wait_ms":25000}`)) }()
	<-waits
	_, _ = s.post("/v1/enqueue", `{"queue":"mail","id":"a","payload":"x"}`)
	if got := must[claimedLine](t, 200, <-resp); len(got.Deliveries) != 1 {
		t.Errorf("got %+v", got)
	}
	got := second(s.post("/v1/claim", `{"queue":"mail","lease_ms":1000,"wait_ms":1}`))
	if got := bytes.TrimSpace([]byte(got)); string(got) != `{"deliveries":[]}` {
		t.Errorf("claim of an empty queue: %s", got)
	}
}

func TestListPagination(t *testing.T) {
	s := newFixture(t)
	for i := range 5 {
		_, _ = s.post("/v1/enqueue", fmt.Sprintf(`{"queue":"mail","id":"m%d","payload":%d}`, i, i))
	}
	var seen []string
	after := ""
	for {
		p := must[pageLine](t, 200, second(s.get("/v1/messages?queue=mail&limit=2&after="+after)))
		for _, e := range p.Entries {
			seen = append(seen, e.ID)
		}
		if after = p.Next; after == "" {
			break
		}
	}
	if got := strings.Join(seen, " "); got != "m0 m1 m2 m3 m4" {
		t.Errorf("got %s", got)
	}
}

// Messages claimed for a disconnected client are released at once.
func TestDisconnectReleasesClaims(t *testing.T) {
	for _, path := range []string{"/v1/claim", "/v1/load"} {
		s := newFixture(t)
		status, body := s.post("/v1/enqueue", `{"queue":"mail","id":"a","payload":1}`)
		must[wire.Enqueued](t, status, body)
		ctx, leave := context.WithCancel(t.Context())
		s.store.leave = leave
		body = `{"queue":"mail","lease_ms":86400000}`
		if path == "/v1/load" {
			body = `{"queue":"mail","id":"a","lease_ms":86400000}`
		}
		if status, body := s.send(request("POST", path, body).WithContext(ctx)); status == 200 {
			t.Errorf("%s: the disconnected client received %s", path, body)
		}
		status, body = s.get("/v1/message?queue=mail&id=a")
		if e := must[messageOut](t, status, body).Entry; e.State != "ready" || e.Attempts != e.Uncounted {
			t.Errorf("%s: %+v", path, e)
		}
	}
}

func TestRetryBacksOffByDefault(t *testing.T) {
	s := newFixture(t)
	now := time.Now().Truncate(time.Millisecond)
	s.store.Store = memory.New(&memory.Options{Now: func() time.Time { return now }})
	claim := func() []deliveryLine {
		return must[claimedLine](t, 200, second(s.post("/v1/claim", `{"queue":"mail","lease_ms":60000}`))).Deliveries
	}
	s.post("/v1/enqueue", `{"queue":"mail","payload":1}`)
	s.post("/v1/retry", `{"receipt":"`+claim()[0].Receipt+`"}`)
	if len(claim()) != 0 {
		t.Fatal("the message is due at once")
	}
	if now = now.Add(2 * time.Second); len(claim()) != 1 {
		t.Error("the message is not due after the longest first delay")
	}
}

func TestListFiltersAndDeleteQueue(t *testing.T) {
	s := newFixture(t)
	status, body := s.post("/v1/enqueue-batch", `{"queue":"q","messages":[
		{"id":"a","payload":1,"key":"k"},{"id":"b","payload":1,"delay_ms":3600000}]}`)
	must[enqueueBatchOut](t, status, body)
	for filter, want := range map[string]string{"key=k": "a", "state=scheduled": "b"} {
		status, body = s.get("/v1/messages?queue=q&" + filter)
		if got := must[pageLine](t, status, body).Entries; len(got) != 1 || got[0].ID != want {
			t.Errorf("%s: got %s, want only %s", filter, body, want)
		}
	}
	status, body = s.post("/v1/delete-queue", `{"queue":"q"}`)
	if got := must[deleteQueueOut](t, status, body).Deleted; got != 2 {
		t.Errorf("deleted %d messages, want 2", got)
	}
}
