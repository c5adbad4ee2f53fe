//go:build unix

package web

import (
	"context"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/internal/forms"
)

// No connection timeout cuts a store call short of its documented limit.
func TestSlowStoreDoesNotTimeOut(t *testing.T) {
	for _, c := range []struct {
		takes  time.Duration
		status int
		code   string
	}{{storeTimeout - time.Second, 200, ""}, {storeTimeout + time.Second, 503, "timed_out"}} {
		synctest.Test(t, func(t *testing.T) {
			s := newFixture(t)
			must[forms.Enqueued](t, 200, second(s.post("/v1/enqueue", `{"queue":"mail","id":"a","payload":1}`)))
			d := must[claimedLine](t, 200, second(s.post("/v1/claim", `{"queue":"mail","lease_ms":600000}`))).Deliveries[0]
			s.store.acks = func(ctx context.Context) error {
				select {
				case <-time.After(c.takes):
					return nil
				case <-ctx.Done():
					return ctx.Err()
				}
			}
			l := newPipeListener()
			ctx, end := context.WithCancel(t.Context())
			ended := make(chan error, 1)
			go func() { ended <- s.Serve(ctx, l) }()
			client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true,
				DialContext: func(context.Context, string, string) (net.Conn, error) { return l.connect(), nil }}}
			status, body := fetch(t, client, request("POST", "/v1/ack", `{"receipt":"`+d.Receipt+`"}`))
			if c.status == 200 {
				must[nothing](t, status, body)
			} else {
				refused(t, status, body, c.status, c.code)
			}
			end()
			if err := <-ended; err != nil {
				t.Error(err)
			}
		})
	}
}
