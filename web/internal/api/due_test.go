//go:build unix

package api

import (
	"sync"
	"testing"
	"testing/synctest"
)

func TestWaitDueNamesTheQueuesToClaimFrom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFixture(t)
		const all = `{"queues":["a","b","c","d","e"]}`
		s.expect("wait-due", all, `{"due":[]}`)

		var waiting sync.WaitGroup
		waiting.Go(func() { s.expect("wait-due", all, `{"due":["d"]}`) })
		synctest.Wait()
		s.expect("enqueue", `{"queue":"other","payload":1}`)
		s.expect("enqueue", `{"queue":"d","payload":1}`)
		waiting.Wait()

		for range cap(s.waits) {
			s.waits <- struct{}{}
		}
		s.expect("enqueue", `{"queue":"a","payload":1}`)
		s.expect("wait-due", all, `{"due":["a","d"]}`)
		for body, want := range map[string]int{`{"queues":["b"]}`: 503, `{"queues":[]}`: 400, `{"queues":["a",""]}`: 400} {
			if got, text := s.post("/v1/wait-due", body); got != want {
				t.Errorf("%s: got %d %s, want %d", body, got, text, want)
			}
		}
	})
}

func TestClaimWithoutReaping(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFixture(t)
		s.expect("enqueue", `{"queue":"mail","payload":1}`)
		s.expect("claim", `{"queue":"mail","lease_ms":1}`)
		for range 2 { // the lease expires during the first wait
			s.expect("claim", `{"queue":"mail","lease_ms":1,"wait_ms":25000,"no_reap":true}`, `"deliveries":[]`)
		}
	})
}
