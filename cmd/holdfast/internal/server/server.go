//go:build unix

package server

import (
	"context"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/net/netutil"
	"golang.org/x/sync/errgroup"

	"example.com/holdfast/queue"
	"example.com/holdfast/web"
)

// DefaultMaxConnections leaves the store enough file descriptors under a limit
// of 1,024, with two listeners.
const DefaultMaxConnections = 256

const (
	headerTimeout = 2 * time.Second
	readTimeout   = 100 * time.Millisecond // for a body that nobody will read
	uploadTimeout = 30 * time.Second       // replaces readTimeout for clients with full access
	writeTimeout  = 30 * time.Second       // package web extends it for API requests
	idleTimeout   = 30 * time.Second       // frees the slot for other clients
	drainWithin   = 10 * time.Second
	maxHeader     = 16 << 10
)

// A Config configures a Server.
type Config struct {
	// Web configures the handler. New sets its Authorize and MaxWaiters.
	Web web.Options

	Token     string // grants full access
	ReadToken string // grants read-only access. Empty: there is none

	// MetricsOpen lets /metrics be read without a token.
	MetricsOpen bool

	// URL is the dashboard's address, for login links. It may be empty. The server
	// answers below its path as well as at the root, which the socket's clients and
	// proxies that strip the path use.
	URL string

	// MaxConnections limits the connections of each listener; further clients wait.
	// Half as many requests may wait for messages. Zero: DefaultMaxConnections.
	MaxConnections int
}

// A Server handles HTTP requests. Create one with [New].
type Server struct {
	config   Config
	prefix   string // the path of config.URL, without a final slash
	handler  *web.Handler
	sessions *sessions
}

// New returns a server for store. The caller must call Serve or Close.
func New(store queue.Store, c Config) (*Server, error) {
	if c.MaxConnections == 0 {
		c.MaxConnections = DefaultMaxConnections
	}
	public, err := url.Parse(c.URL)
	if err != nil {
		return nil, err
	}
	s := &Server{config: c, prefix: strings.TrimSuffix(public.Path, "/"), sessions: newSessions()}
	c.Web.Authorize = s.authorize
	c.Web.MaxWaiters = max(1, c.MaxConnections/2)
	handler, err := web.New(store, c.Web)
	if err != nil {
		return nil, err
	}
	s.handler = handler
	return s, nil
}

// Close ends the waiting requests and the handler's background work.
func (s *Server) Close() { s.handler.Close() }

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if strings.HasPrefix(r.URL.Path+"/", s.prefix+"/") {
		// http.StripPrefix would refuse a prefix that has escapes.
		r = r.Clone(r.Context())
		r.URL.Path = strings.TrimPrefix(r.URL.Path, s.prefix)
	}
	unrecovered(func() {
		if !s.serveSession(w, r) {
			s.allowUpload(w, r)
			s.handler.ServeHTTP(w, r)
		}
	})
}

// allowUpload gives a client with full access time to send its body. Other
// clients keep the short readTimeout, which also covers the requests that net/http
// answers by itself, such as those with an unknown Expect header.
func (s *Server) allowUpload(w http.ResponseWriter, r *http.Request) {
	// net/http clears the deadline at the end of the body. Without a body it has
	// already done so, and a new deadline would cancel the request when it expired.
	if r.ContentLength != 0 && s.authorize(r) == web.ReadWrite {
		// This fails only if the connection is closed.
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(uploadTimeout))
	}
}

// unrecovered runs f in a new goroutine so that a panic ends the process.
// net/http would recover from it, possibly with the store's lock held. If f
// panics, unrecovered never returns, because an empty response would look like
// success.
func unrecovered(f func()) {
	done := make(chan struct{})
	go func() {
		f()
		close(done)
	}()
	<-done
}

// Serve serves until ctx is canceled or a listener fails, and then waits for
// active requests. Waiting requests return at once. Serve closes the listeners
// and the server.
//
// Each listener has its own connection limit, so that a flood on a port does not
// keep workers from a socket.
func (s *Server) Serve(ctx context.Context, listeners ...net.Listener) error {
	server := &http.Server{
		Handler: s, ReadHeaderTimeout: headerTimeout, ReadTimeout: readTimeout, WriteTimeout: writeTimeout,
		IdleTimeout: idleTimeout, MaxHeaderBytes: maxHeader,
		DisableGeneralOptionsHandler: true,                       // it would wait for the body of "OPTIONS *"
		ErrorLog:                     log.New(io.Discard, "", 0), // do not log clients' connection errors
	}
	group, ctx := errgroup.WithContext(ctx)
	for _, l := range listeners {
		group.Go(func() error {
			err := server.Serve(netutil.LimitListener(l, s.config.MaxConnections))
			if errors.Is(err, http.ErrServerClosed) {
				return nil
			}
			return err
		})
	}
	<-ctx.Done()
	s.Close()
	drain, cancel := context.WithTimeout(context.WithoutCancel(ctx), drainWithin)
	defer cancel()
	err := server.Shutdown(drain)
	if errors.Is(err, context.DeadlineExceeded) {
		err = server.Close() // drop the remaining slow clients
	}
	return errors.Join(group.Wait(), err)
}
