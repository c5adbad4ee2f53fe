//go:build unix

package api

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"reflect"
	"slices"
	"time"
)

// Request body limits, in bytes.
const (
	smallBody = 64 << 10
	oneBody   = 17 << 20 // a payload of 16 MiB and its message
	batchBody = 32 << 20
)

// A route is one API endpoint. Its in and out types also generate the OpenAPI
// document.
type route struct {
	method, path string
	summary      string
	body         int64 // size limit; 0: arguments are in the query
	in, out      reflect.Type
	do           func(ctx context.Context, s *Server, in any) (any, error)
}

// post returns a mutating route that takes a JSON body.
func post[I, O any](path string, body int64, summary string, do func(context.Context, *Server, I) (O, error)) route {
	r := get(path, summary, do)
	r.method = http.MethodPost
	r.body = body
	return r
}

// get returns a read-only route that takes query parameters.
func get[I, O any](path, summary string, do func(context.Context, *Server, I) (O, error)) route {
	return route{
		method: http.MethodGet, path: path, summary: summary, in: reflect.TypeFor[I](), out: reflect.TypeFor[O](),
		do: func(ctx context.Context, s *Server, in any) (any, error) { return do(ctx, s, *in.(*I)) },
	}
}

// routeHandler returns the HTTP handler of a route.
func (s *Server) routeHandler(r route) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		// The application's own WriteTimeout may be shorter than a waiting claim,
		// whose messages would then be leased to nobody. Not every writer supports this.
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(writeTimeout))
		out, err := s.call(w, req, r)
		if err != nil {
			line, status := s.errorResponse(err)
			if line.Code == "too_many_waits" || line.Code == "queue_full" {
				w.Header().Set("Retry-After", "1")
			}
			if line.Code == "incomplete" && !errors.As(err, new(unknownResult)) {
				line.Result, _ = json.Marshal(out) // plain data
			}
			writeJSON(w, status, line)
			return
		}
		writeJSON(w, http.StatusOK, out)
	})
}

func (s *Server) call(w http.ResponseWriter, req *http.Request, r route) (_ any, err error) {
	in := reflect.New(r.in).Interface()
	if r.body > 0 {
		err = decodeBody(w, req, r.body, in)
	} else {
		err = decodeQuery(req.URL.RawQuery, in)
	}
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(req.Context(), storeTimeout)
	defer cancel()
	if r.method != http.MethodPost || slices.Contains(longRoutes, r.path) {
		return r.do(ctx, s, in)
	}
	end := s.guard.begin()
	defer func() { end(err) }()
	return r.do(ctx, s, in)
}

// longRoutes are the POST routes that wait or scan by design, so that their
// duration does not show a slow store.
var longRoutes = []string{"/v1/claim", "/v1/wait-due", "/v1/wait-outcome", "/v1/select-failed"}

// writeJSON writes v without HTML escaping.
func writeJSON(w http.ResponseWriter, status int, v any) {
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		// A stored value must not end the server, whatever wrote it.
		writeJSON(w, http.StatusInternalServerError, errorLine{Error: "cannot encode the response: " + err.Error(), Code: "io"})
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(text.Bytes()) // fails only if the client is gone
}
