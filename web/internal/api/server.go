//go:build unix

// Package api implements the JSON API, /metrics, /healthz and the OpenAPI
// document. Package web decides who may call them. It imports no engine.
package api

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"example.com/holdfast/queue"
	"example.com/holdfast/web/internal/monitor"
)

const (
	storeTimeout  = 60 * time.Second // for store calls, including lock waits
	writeTimeout  = 2 * time.Minute  // covers reading the request and processing it
	maxWait       = 25 * time.Second
	reapEvery     = 5 * time.Second // during a waiting claim
	releaseWithin = 30 * time.Second
)

// A Config holds the fields of web.Options that the API uses, with defaults
// applied.
type Config struct {
	Reader     queue.Store
	Location   string
	StoreFlags string
	MaxWait    time.Duration
	MaxWaiters int
	Logger     *slog.Logger
}

// A Server handles requests whose paths have no prefix. Create one with [New].
type Server struct {
	Config
	Store   queue.Store
	Monitor *monitor.Monitor

	mux     *http.ServeMux
	now     func() time.Time // the time that status reports; tests replace it
	waits   chan struct{}    // semaphore for waiting requests
	scrapes chan struct{}    // semaphore for /metrics
	ending  context.Context  // canceled by Close
	end     context.CancelFunc
	sampler sync.WaitGroup

	history    map[string]*monitor.Timeline // by range
	selections *lru.Cache[string, *selection]
	claimTimes *lru.Cache[queue.Receipt, time.Time]

	reapMu    sync.Mutex
	reapTimes *lru.Cache[string, time.Time] // by queue: when a waiting claim last reaped it
	guard     reapGuard
}

// New returns a server for store.
func New(store queue.Store, c Config) *Server {
	s := &Server{
		Config:  c,
		Store:   store,
		Monitor: monitor.New(store, c.Reader, c.MaxWait),
		mux:     http.NewServeMux(),
		now:     time.Now,
		waits:   make(chan struct{}, c.MaxWaiters),
		scrapes: make(chan struct{}, maxScrapes),
		history: map[string]*monitor.Timeline{"hour": {Step: sampleEvery}, "day": {Step: 2 * time.Minute}},
	}
	s.ending, s.end = context.WithCancel(context.Background())
	// lru.New fails only for a size below 1.
	s.selections, _ = lru.New[string, *selection](maxSelections)
	s.claimTimes, _ = lru.New[queue.Receipt, time.Time](maxTimedClaims)
	s.reapTimes, _ = lru.New[string, time.Time](max(c.MaxWaiters, 1))
	s.guard.postponed, _ = lru.New[queueSet, postponement](maxPostponed)
	for _, r := range routes {
		s.mux.Handle(r.method+" "+r.path, s.routeHandler(r))
	}
	s.mux.HandleFunc("GET /metrics", s.serveMetrics)
	s.mux.HandleFunc("GET /healthz", s.serveProbe)
	s.mux.Handle("GET /openapi.json", serveDescription())
	return s
}

// Start begins to sample the history, and to watch for stops of the process.
func (s *Server) Start() {
	s.sampler.Go(s.recordHistory)
	s.sampler.Go(func() { s.guard.watchForStops(s.ending) })
}

// Close stops the sampling and ends all waits, including future ones.
func (s *Server) Close() {
	s.end()
	s.sampler.Wait()
}

// Handle adds a handler that shares the API's responses to unknown paths and
// methods.
func (s *Server) Handle(pattern string, h http.Handler) { s.mux.Handle(pattern, h) }

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mux.ServeHTTP(&jsonErrorWriter{ResponseWriter: w}, r)
}

// A Caller describes the access of a request that package web has let through.
type Caller struct {
	MayRead, MayWrite bool
}

type callerKey struct{}

// WithCaller returns a context for the requests of c.
func WithCaller(ctx context.Context, c Caller) context.Context {
	return context.WithValue(ctx, callerKey{}, c)
}

func callerOf(ctx context.Context) Caller {
	c, _ := ctx.Value(callerKey{}).(Caller)
	return c
}
