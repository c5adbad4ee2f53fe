//go:build unix

package web

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/net/netutil"

	"example.com/holdfast/queue"
	"example.com/holdfast/web/internal/dashboard"
	"example.com/holdfast/web/internal/timeline"
)

// A Store is what the server needs of an open store.
type Store interface {
	queue.Store
}

// A Config configures a Server.
type Config struct {
	Store Store

	// Reader serves the requests that only read. For the file engine it should be a
	// read-only handle with a ReadLockTimeout, so that a stopped writer cannot block
	// them. Nil means Store.
	Reader queue.Store

	// Token is the required bearer token.
	Token string

	// Classify returns an error's stable code and the command's exit code for it.
	Classify func(err error) (code string, exit int)

	// Location is the store's path or URL, without a password.
	Location string

	// StoreFlags is added to the holdfast commands that errors and remedies
	// suggest, for example "--dir /srv/jobs". It must be quoted for a shell.
	StoreFlags string

	// MaxWait is passed to the store's Health method. Zero means
	// rules.DefaultMaxWait.
	MaxWait time.Duration

	// MetricsOpen lets /metrics be read without the token.
	MetricsOpen bool

	// MaxConnections limits concurrent connections; further clients wait. At most
	// half of them may be waiting requests. Zero means DefaultMaxConnections.
	MaxConnections int
}

// DefaultMaxConnections leaves the store enough file descriptors under a limit
// of 1,024.
const DefaultMaxConnections = 256

// A Server handles HTTP requests. Create one with [New].
type Server struct {
	Config
	token   [sha256.Size]byte
	handler http.Handler
	now     func() time.Time // the time that status reports; tests replace it
	waits   chan struct{}    // semaphore for waiting requests
	ending  context.Context  // canceled at shutdown
	end     context.CancelFunc

	history    map[string]*timeline.Ring // by range
	selections *lru.Cache[string, *selection]

	checkMu sync.Mutex
	check   *healthCheck // the latest; nil before the first
}

// New returns a server with the given configuration.
func New(c Config) *Server {
	if c.MaxConnections == 0 {
		c.MaxConnections = DefaultMaxConnections
	}
	if c.Reader == nil {
		c.Reader = c.Store
	}
	s := &Server{Config: c, now: time.Now, token: sha256.Sum256([]byte(c.Token)), waits: make(chan struct{}, max(1, c.MaxConnections/2))}
	s.ending, s.end = context.WithCancel(context.Background())
	s.history = map[string]*timeline.Ring{"hour": {Step: sampleEvery}, "day": {Step: 2 * time.Minute}}
	s.selections, _ = lru.New[string, *selection](maxSelections) // fails only for a size below 1
	mux := http.NewServeMux()
	for _, r := range routes {
		mux.Handle(r.method+" "+r.path, s.requireToken(s.routeHandler(r)))
	}
	metrics := s.metricsHandler()
	if !c.MetricsOpen {
		metrics = s.requireToken(metrics)
	}
	mux.Handle("GET /metrics", metrics)
	mux.HandleFunc("GET "+probePath, s.serveProbe)
	mux.Handle("GET /openapi.json", serveDescription())
	dashboard.Register(mux)
	s.handler = guarded(mux)
	return s
}

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	unrecovered(func() { s.handler.ServeHTTP(w, r) })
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

// Timeouts. A claim may wait up to maxWait in addition to its processing time.
const (
	headerTimeout = 5 * time.Second
	readTimeout   = 30 * time.Second
	writeTimeout  = 2 * time.Minute  // covers reading and processing
	idleTimeout   = 30 * time.Second // frees the slot for other clients
	storeTimeout  = 60 * time.Second // for store calls, including lock waits
	drainWithin   = 10 * time.Second
	maxHeader     = 16 << 10
	maxWait       = 25 * time.Second
	reapEvery     = 5 * time.Second // during a waiting claim
	releaseWithin = 30 * time.Second
)

// Serve serves on l until ctx is canceled, and then waits for active requests.
// Waiting requests return at once. Serve closes l.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	server := &http.Server{
		Handler: s, ReadHeaderTimeout: headerTimeout, ReadTimeout: readTimeout, WriteTimeout: writeTimeout,
		IdleTimeout: idleTimeout, MaxHeaderBytes: maxHeader,
		ErrorLog: log.New(io.Discard, "", 0), // do not log clients' connection errors
	}
	var sampler sync.WaitGroup
	sampler.Go(s.recordHistory)
	defer sampler.Wait()
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(netutil.LimitListener(l, s.MaxConnections)) }()
	select {
	case err := <-ended:
		s.end()
		return err
	case <-ctx.Done():
	}
	s.end()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), drainWithin)
	defer cancel()
	err := server.Shutdown(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		err = server.Close() // drop the remaining slow clients
	}
	if e := <-ended; err == nil && !errors.Is(e, http.ErrServerClosed) {
		err = e
	}
	return err
}
