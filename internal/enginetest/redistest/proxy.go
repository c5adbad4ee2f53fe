package redistest

import (
	"bytes"
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
)

// A Proxy forwards plain TCP connections to a server and injects network faults.
type Proxy struct {
	Addr string

	refuse atomic.Bool
	drops  atomic.Int64 // calls of DropSilently
	next   atomic.Pointer[fault]
}

// A fault affects the connection that carries the next FCALL or EVALSHA.
type fault struct {
	release <-chan struct{} // if not nil, delays the request
	done    chan struct{}   // closed when the reply was dropped
}

// NewProxy starts a proxy for the server at addr, until the test ends.
func NewProxy(t testing.TB, addr string) *Proxy {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &Proxy{Addr: listener.Addr().String()}
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			wg.Go(func() { p.serve(ctx, client, addr) })
		}
	})
	t.Cleanup(func() {
		listener.Close()
		cancel()
		wg.Wait()
	})
	return p
}

// URL returns the URL of a store behind the proxy.
func (p *Proxy) URL(store string) string { return "redis://" + p.Addr + "?store=" + store }

// Refuse sets whether new connections are closed at once.
func (p *Proxy) Refuse(on bool) { p.refuse.Store(on) }

// DropSilently discards all further data of the connections that are open now,
// and leaves them open, like a firewall that has forgotten them.
func (p *Proxy) DropSilently() { p.drops.Add(1) }

// CutReply lets the next script reach the server and closes its connection in
// place of the reply. It then closes the returned channel.
func (p *Proxy) CutReply() <-chan struct{} { return p.DelayRequest(nil) }

// DelayRequest disconnects the client that sends the next script, and delivers
// that script when release is closed. It closes the returned channel when the
// server has replied.
func (p *Proxy) DelayRequest(release <-chan struct{}) <-chan struct{} {
	f := &fault{release, make(chan struct{})}
	p.next.Store(f)
	return f.done
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

func (p *Proxy) serve(ctx context.Context, client net.Conn, addr string) {
	defer client.Close()
	if p.refuse.Load() {
		return
	}
	server, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	defer server.Close()
	defer context.AfterFunc(ctx, func() { server.Close() })()
	drops := p.drops.Load()
	var active atomic.Pointer[fault]
	go func() {
		// In both directions, an error only means that the connection has ended.
		_, _ = io.Copy(writerFunc(func(b []byte) (int, error) {
			if p.drops.Load() != drops {
				return len(b), nil
			}
			if active.Load() == nil && (bytes.Contains(b, []byte("FCALL")) || bytes.Contains(b, []byte("EVALSHA"))) {
				f := p.next.Swap(nil)
				active.Store(f)
				if f != nil && f.release != nil {
					client.Close()
					select {
					case <-f.release:
					case <-ctx.Done():
					}
				}
			}
			return server.Write(b)
		}), client)
		_ = server.(*net.TCPConn).CloseWrite() // the server may be gone
	}()
	_, _ = io.Copy(writerFunc(func(b []byte) (int, error) {
		if p.drops.Load() != drops {
			return len(b), nil
		}
		if active.Load() != nil {
			return 0, net.ErrClosed
		}
		return client.Write(b)
	}), server)
	if f := active.Load(); f != nil {
		close(f.done)
	}
}
