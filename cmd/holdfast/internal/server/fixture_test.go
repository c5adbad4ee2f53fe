//go:build unix

package server

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/queue"
)

const token, readToken = "the-full-token-0123456789", "the-read-token-0123456789"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A hookStore calls a hook before Enqueue.
type hookStore struct {
	queue.Store
	hook func(context.Context) error
}

func (s hookStore) Enqueue(ctx context.Context, name string, m queue.Message) (queue.Enqueued, error) {
	if err := s.hook(ctx); err != nil {
		return queue.Enqueued{}, err
	}
	return s.Store.Enqueue(ctx, name, m)
}

// newServer adds the tokens to c. A nil store means an empty one.
func newServer(t *testing.T, store queue.Store, c Config) *Server {
	if store == nil {
		store = memory.New(nil)
	}
	c.Token, c.ReadToken = token, readToken
	s, err := New(store, c)
	check(t, err)
	t.Cleanup(s.Close)
	return s
}

const message = `{"queue":"q","payload":1}`

// request returns a GET, or a POST if there is a body, with one header.
func request(path, body, header, value string) *http.Request {
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	r := httptest.NewRequest(method, "http://jobs.example"+path, strings.NewReader(body))
	r.RequestURI = "" // so that a client can send it
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set(header, value)
	return r
}

func (s *Server) send(r *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r)
	return w
}

// serve runs the server until stop is called or the test ends.
func (s *Server) serve(t *testing.T, listeners ...net.Listener) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.Serve(ctx, listeners...) }()
	stop = sync.OnceFunc(func() {
		cancel()
		check(t, <-ended)
	})
	t.Cleanup(stop)
	return stop
}

// A pipeListener provides in-memory connections for synctest.
type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
	close  func()
}

func newPipeListener() *pipeListener {
	l := &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
	l.close = sync.OnceFunc(func() { close(l.closed) })
	return l
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Addr() net.Addr { return &net.UnixAddr{Name: "pipe", Net: "unix"} }

func (l *pipeListener) Close() error {
	l.close()
	return nil
}

// connect returns a connection once the server has accepted it.
func (l *pipeListener) connect() net.Conn {
	ours, theirs := net.Pipe()
	l.conns <- theirs
	return ours
}

// post sends a request with the full token on a new connection.
func (l *pipeListener) post(t *testing.T, path, body string) (status int) {
	transport := &http.Transport{DisableKeepAlives: true}
	transport.DialContext = func(context.Context, string, string) (net.Conn, error) { return l.connect(), nil }
	response, err := transport.RoundTrip(request(path, body, "Authorization", "Bearer "+token))
	if err != nil {
		t.Error(err)
		return 0
	}
	response.Body.Close()
	return response.StatusCode
}
