//go:build unix

package api

import (
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
	"example.com/holdfast/web/internal/monitor"
)

// Beyond the limit, a waiting claim is refused unless a message is due.
func TestWaitsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := configured(t, Config{MaxWaiters: 2})
		const waits = `{"queue":"mail","lease_ms":60000,"wait_ms":25000}`
		responses := make(chan string, 2)
		for range 2 {
			go func() { responses <- second(s.post("/v1/claim", waits)) }()
		}
		synctest.Wait()

		w := httptest.NewRecorder()
		s.ServeHTTP(w, request("POST", "/v1/claim", waits))
		refused(t, w.Code, w.Body.String(), 503, "too_many_waits")
		if got := w.Header().Get("Retry-After"); got != "1" {
			t.Errorf("Retry-After is %q", got)
		}
		if got := must[claimedLine](t, 200, second(s.post("/v1/claim", `{"queue":"mail","lease_ms":60000}`))); len(got.Deliveries) != 0 {
			t.Errorf("without waiting: %+v", got)
		}
		_, _ = s.post("/v1/enqueue", `{"queue":"other","payload":1}`)
		got := must[claimedLine](t, 200, second(s.post("/v1/claim", `{"queue":"other","lease_ms":60000,"wait_ms":25000}`)))
		if len(got.Deliveries) != 1 {
			t.Fatalf("with a message due: %+v", got)
		}
		must[nothing](t, 200, second(s.post("/v1/ack", `{"receipt":"`+got.Deliveries[0].Receipt+`"}`)))

		for range 2 {
			must[claimedLine](t, 200, <-responses) // they time out
		}
		must[claimedLine](t, 200, second(s.post("/v1/claim", waits)))
	})
}

// A claim returns at most 16 MiB of payloads.
func TestClaimResponseIsBounded(t *testing.T) {
	s := newFixture(t)
	s.store.claims = func(o queue.ClaimOptions) queue.ClaimOptions {
		o.MaxBytes /= 1 << 20 // scale MiB down to bytes
		return o
	}
	for _, id := range []string{"a", "b", "c"} {
		must[wire.Enqueued](t, 200, second(s.post("/v1/enqueue", `{"queue":"mail","id":"`+id+`","payload":"four"}`)))
	}
	for _, want := range []int{2, 1, 0} {
		got := must[claimedLine](t, 200, second(s.post("/v1/claim", `{"queue":"mail","lease_ms":60000,"max":100}`)))
		if len(got.Deliveries) != want {
			t.Errorf("%d were claimed, want %d", len(got.Deliveries), want)
		}
	}
}

func TestHistoryFillsWithoutClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFixture(t)
		s.leased("a")
		s.Start()
		defer s.Close()
		time.Sleep(2*time.Minute + time.Second)
		for span, want := range map[string]int{"hour": 25, "day": 2} {
			if got := query[monitor.Series](s, "/v1/history?queue=q&range="+span, "").Processing; len(got) != want || got[0] != 1 {
				t.Errorf("%s: got %v, want %d samples of 1", span, got, want)
			}
		}
	})
}
