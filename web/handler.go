//go:build unix

package web

import (
	"cmp"
	"log/slog"
	"net/http"
	"net/url"
	"time"

	"example.com/holdfast/queue"
	"example.com/holdfast/web/internal/api"
	"example.com/holdfast/web/internal/dashboard"
	"example.com/holdfast/web/internal/monitor"
	"example.com/holdfast/worker"
)

const defaultMaxWaiters = 128

// Options configures a [Handler]. Only Authorize is required.
type Options struct {
	// Authorize returns the access of a request. It is called once for every
	// request, concurrently, and must not read the body. See also [Allow].
	Authorize func(*http.Request) Access

	// Prefix is the path at which the handler is mounted, such as "/admin/jobs", as
	// your server receives it: before any [http.StripPrefix], and without escapes
	// or wildcards. Empty: the [http.ServeMux] pattern that matched; without one,
	// the handler must be at the root or behind StripPrefix.
	Prefix string

	// Location names the store on the dashboard, for example by its path. Every
	// reader can see it, so leave out passwords. Empty: nothing is shown.
	Location string

	// StoreFlags is added to the holdfast commands that errors and remedies
	// suggest, for example "--store /srv/jobs". Quote it for a shell.
	StoreFlags string

	// MaxWait is how long due work may wait before the health report names it.
	// Zero: five minutes.
	MaxWait time.Duration

	// MaxWaiters limits the requests that wait for a message or an outcome at the
	// same time. Further ones get status 503. Zero: 128.
	MaxWaiters int

	// Reader is a second handle on the store, for the requests that only read. With
	// the file engine, a read-only handle that has a ReadLockTimeout keeps the
	// dashboard working while a stopped process holds the lock. Nil: the store.
	Reader queue.Store

	// Logger receives one error when the store can no longer be read, and one line
	// when it can be read again. The handler tries every five seconds.
	// Nil: slog.Default().
	Logger *slog.Logger
}

// A Handler serves the dashboard, the API and the metrics of one store. It is
// safe for concurrent use.
type Handler struct {
	authorize func(*http.Request) Access
	prefix    string
	api       *api.Server
}

// New returns a handler for store. It reads the store's status every five
// seconds, for the charts, until the handler or the store is closed.
//
// The error matches [queue.ErrInvalid] if store or o.Authorize is nil, or if an
// option is out of range.
func New(store queue.Store, o Options) (*Handler, error) {
	if err := monitor.CheckArguments(store, o.MaxWait); err != nil {
		return nil, err
	}
	if o.Authorize == nil {
		return nil, &queue.FieldError{Field: "Authorize", Err: queue.ErrInvalid, Reason: "is required: set a function that checks the user, " +
			"or web.Allow(web.ReadWrite) or web.Allow(web.ReadOnly) if your middleware does"}
	}
	if !validPrefix(o.Prefix) {
		return nil, &queue.FieldError{Field: "Prefix", Reason: "must be a path such as /admin/jobs, without escapes or wildcards", Err: queue.ErrInvalid}
	}
	if o.MaxWaiters < 0 {
		return nil, &queue.FieldError{Field: "MaxWaiters", Reason: "must not be negative", Err: queue.ErrInvalid}
	}
	if o.Reader == nil {
		o.Reader = store
	}
	server := api.New(store, api.Config{
		Reader:     o.Reader,
		Location:   o.Location,
		StoreFlags: o.StoreFlags,
		MaxWait:    o.MaxWait,
		MaxWaiters: cmp.Or(o.MaxWaiters, defaultMaxWaiters),
		Logger:     cmp.Or(o.Logger, slog.Default()),
	})
	dashboard.Register(server.Handle)
	server.Start()
	return &Handler{authorize: o.Authorize, prefix: o.Prefix, api: server}, nil
}

// ServeHTTP implements [http.Handler].
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	setSecurityHeaders(w.Header())
	access := h.authorize(r)
	endpoint, ok := h.endpointOf(r)
	code, reason := refusal(r, endpoint, access)
	takesBody := r.Method == http.MethodPost && api.IsRoute(endpoint)
	if code != "" || access == Anonymous || r.ContentLength != 0 && !takesBody {
		closeAfterResponse(w, r)
	}
	if code != "" {
		if code == "unauthorized" {
			w.Header().Set("WWW-Authenticate", `Bearer realm="holdfast"`)
		}
		api.WriteError(w, code, reason)
		return
	}
	if !ok {
		api.WriteNoRoute(w)
		return
	}
	if endpoint == "" {
		redirectToDashboard(w, r)
		return
	}
	caller := api.Caller{MayRead: access >= ReadOnly, MayWrite: access == ReadWrite}
	inner := r.WithContext(api.WithCaller(r.Context(), caller))
	inner.URL = &url.URL{Path: endpoint, RawQuery: r.URL.RawQuery}
	h.api.ServeHTTP(w, inner)
}

// Observe adds the durations of a worker's handlers to the metrics. Set it as
// the Observe option of each worker in this process. Workers that use the API are
// measured without it.
func (h *Handler) Observe(e worker.Event) { h.api.Monitor.Observe(e) }

// Close stops the sampling for the charts, and makes waiting requests return as
// if their time were up. Other requests still work, and the store stays open.
// Pass it to [http.Server.RegisterOnShutdown] so that HTTP workers do not delay a
// shutdown. It may be called more than once.
func (h *Handler) Close() { h.api.Close() }
