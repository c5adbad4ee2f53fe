//go:build unix

package server

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/engine/memory"
)

func TestShutdownAnswersWaitingClaims(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newPipeListener()
		stop := newServer(t, nil, Config{}).serve(t, l)
		status := make(chan int, 1)
		go func() { status <- l.post(t, "/v1/claim", `{"queue":"q","lease_ms":1000,"wait_ms":25000}`) }()
		synctest.Wait()
		start := time.Now()
		stop()
		if got := <-status; got != 200 || time.Since(start) > time.Second {
			t.Errorf("got status %d after %s, want 200 at once", got, time.Since(start))
		}
	})
}

// A client over the limit waits for another to disconnect, but only on the same
// listener.
func TestConnectionsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		port, socket := newPipeListener(), newPipeListener()
		newServer(t, nil, Config{MaxConnections: 2}).serve(t, port, socket)
		first, second := port.connect(), port.connect()
		defer second.Close()
		answered := make(chan int, 2)
		go func() { answered <- port.post(t, "/v1/enqueue", message) }()
		go func() { answered <- socket.post(t, "/v1/enqueue", message) }()
		synctest.Wait()
		if len(answered) != 1 {
			t.Errorf("%d requests were answered with one listener full, want 1", len(answered))
		}
		first.Close()
		synctest.Wait()
		if len(answered) != 2 {
			t.Error("the third connection was not accepted after the first closed")
		}
	})
}

func TestSlowClientsDoNotBlockTheServer(t *testing.T) {
	const headers = " HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1000\r\n"
	const reader = "Authorization: Bearer " + readToken + "\r\n"
	for sent, limit := range map[string]time.Duration{
		"POST /v1/enqueue" + headers + "\r\n":                time.Second,
		"POST /v1/enqueue" + headers + "Expect: foo\r\n\r\n": time.Second,
		"POST /v1/enqueue" + headers + reader + "\r\n":       time.Second,
		"POST /session/open" + headers + "\r\n":              time.Second,
		"POST /session/link" + headers + reader + "\r\n":     time.Second,
		"OPTIONS *" + headers + "\r\n":                       time.Second,
		"POST /v1/enqueue" + headers:                         3 * time.Second,
		"":                                                   3 * time.Second,
	} {
		synctest.Test(t, func(t *testing.T) {
			l := newPipeListener()
			newServer(t, nil, Config{MaxConnections: 4}).serve(t, l)
			for range 4 {
				conn := l.connect()
				defer conn.Close()
				fmt.Fprint(conn, sent)
				go io.Copy(io.Discard, conn)
			}
			start := time.Now()
			if status := l.post(t, "/v1/enqueue", message); status != 200 || time.Since(start) > limit {
				t.Errorf("behind %q: got status %d after %s", sent, status, time.Since(start))
			}
		})
	}
}

func TestWorkerMaySendSlowlyAndThenWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newPipeListener()
		newServer(t, nil, Config{}).serve(t, l)
		conn := l.connect()
		defer conn.Close()
		const body = `{"queue":"q","lease_ms":1000,"wait_ms":25000}`
		fmt.Fprint(conn, "POST /v1/claim HTTP/1.1\r\n")
		time.Sleep(time.Second)
		fmt.Fprintf(conn, "Host: localhost\r\nAuthorization: Bearer %s\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n", token, len(body))
		time.Sleep(20 * time.Second)
		go fmt.Fprint(conn, body)
		start := time.Now()
		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		check(t, err)
		if response.StatusCode != 200 || time.Since(start) != 25*time.Second {
			t.Errorf("got %s after %s, want 200 after 25s", response.Status, time.Since(start))
		}
	})
}

func TestPrefixComesFromTheURL(t *testing.T) {
	s := newServer(t, nil, Config{URL: "https://example.com/my%20jobs/"})
	for prefix, want := range map[string]int{"": 200, "/my%20jobs": 200, "/x": 404, "/my%20jobs/x": 404, "/my%20jobs/my%20jobs": 404} {
		for endpoint, want := range map[string]int{"/v1/enqueue": want, "/session/link": want, "/v1%2Fenqueue": 404, "/session%2Flink": 404} {
			r := request(prefix+endpoint, message, "Authorization", "Bearer "+token)
			r.RequestURI = prefix + endpoint
			if got := s.send(r).Code; got != want {
				t.Errorf("%s: got %d, want %d", r.RequestURI, got, want)
			}
		}
	}
}

// No connection timeout cuts a store call short of its limit of a minute.
func TestSlowStoreDoesNotTimeOut(t *testing.T) {
	for takes, want := range map[time.Duration]int{59 * time.Second: 200, 61 * time.Second: 503} {
		synctest.Test(t, func(t *testing.T) {
			store := hookStore{memory.New(nil), func(ctx context.Context) error {
				select {
				case <-time.After(takes):
					return nil
				case <-ctx.Done():
					return ctx.Err()
				}
			}}
			l := newPipeListener()
			newServer(t, store, Config{}).serve(t, l)
			if got := l.post(t, "/v1/enqueue", message); got != want {
				t.Errorf("a call of %s: got status %d, want %d", takes, got, want)
			}
		})
	}
}
