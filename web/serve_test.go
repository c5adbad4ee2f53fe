//go:build unix

package web

import (
	"context"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/web/internal/timeline"
)

// serving starts the server on a listener and returns a client and a stop
// function.
func (s *fixture) serving(l net.Listener) (client *http.Client, end func() error) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- s.Serve(ctx, l) }()
	transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, l.Addr().Network(), l.Addr().String())
	}}
	end = func() error {
		transport.CloseIdleConnections()
		cancel()
		return <-ended
	}
	return &http.Client{Transport: transport}, end
}

func fetch(t *testing.T, c *http.Client, r *http.Request) (int, string) {
	t.Helper()
	r.RequestURI, r.URL.Scheme, r.URL.Host = "", "http", r.Host
	resp, err := c.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(text)
}

// At shutdown, waiting claims get a response before the server exits.
func TestServeShutdown(t *testing.T) {
	for name, open := range map[string]func(t *testing.T) (net.Listener, error){
		"tcp":  func(*testing.T) (net.Listener, error) { return net.Listen("tcp", "127.0.0.1:0") },
		"unix": func(t *testing.T) (net.Listener, error) { return net.Listen("unix", filepath.Join(t.TempDir(), "s")) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newFixture(t)
			waits := make(chan struct{})
			s.store.waits = func(ctx context.Context, q ...string) error {
				close(waits)
				return s.store.Store.WaitDue(ctx, q...)
			}
			l, err := open(t)
			if err != nil {
				t.Fatal(err)
			}
			client, end := s.serving(l)
			type resp struct {
				status int
				body   string
			}
			waiter := make(chan resp, 1)
			go func() {
				status, body := fetch(t, client, request("POST", "/v1/claim", `{"queue":"mail","lease_ms":1000,"wait_ms":25000}`))
				waiter <- resp{status, body}
			}()
			<-waits
			if err := end(); err != nil {
				t.Error(err)
			}
			if got := <-waiter; got.status != 200 || !strings.Contains(got.body, `"deliveries":[]`) {
				t.Errorf("the waiting claim got %+v", got)
			}
			if c, err := net.Dial(l.Addr().Network(), l.Addr().String()); err == nil {
				c.Close()
				t.Error("the server still responds after shutdown")
			}
			client.CloseIdleConnections()
		})
	}
}

func TestHistoryFillsWithoutClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFixture(t)
		s.leased("a")
		go s.Serve(t.Context(), newPipeListener())
		time.Sleep(2*time.Minute + time.Second)
		for span, want := range map[string]int{"hour": 25, "day": 2} {
			if got := query[timeline.Series](s, "/v1/history?queue=q&range="+span, "").Processing; len(got) != want || got[0] != 1 {
				t.Errorf("%s: got %v, want %d samples of 1", span, got, want)
			}
		}
	})
}
