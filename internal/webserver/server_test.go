//go:build unix

package webserver

import (
	"context"
	"fmt"
	"io"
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

func TestSlowAnonymousBodiesDoNotBlockTheServer(t *testing.T) {
	for _, target := range []string{"POST /v1/enqueue", "POST /session/open", "OPTIONS *"} {
		synctest.Test(t, func(t *testing.T) {
			l := newPipeListener()
			newServer(t, nil, Config{}).serve(t, l)
			for range DefaultMaxConnections {
				conn := l.connect()
				defer conn.Close()
				fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1000\r\n\r\n", target)
				go io.Copy(io.Discard, conn)
			}
			start := time.Now()
			if status := l.post(t, "/v1/enqueue", message); status != 200 || time.Since(start) > time.Second {
				t.Errorf("behind %s: got status %d after %s", target, status, time.Since(start))
			}
		})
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
