//go:build unix

package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

// ownCodes maps the server's own error codes to HTTP statuses. All other codes
// come from package wire.
var ownCodes = map[string]int{
	"unauthorized":   http.StatusUnauthorized,
	"forbidden":      http.StatusForbidden,
	"no_route":       http.StatusNotFound,
	"no_selection":   http.StatusNotFound,
	"method":         http.StatusMethodNotAllowed,
	"media_type":     http.StatusUnsupportedMediaType,
	"too_many_waits": http.StatusServiceUnavailable,
}

// A serverError is an error raised by the server, with a code from ownCodes.
type serverError struct{ code, text string }

func (e *serverError) Error() string { return e.text }

// An unknownResult wraps a queue.IncompleteError for which the handler has no result.
type unknownResult struct{ error }

func (e unknownResult) Unwrap() error { return e.error }

func badf(format string, args ...any) error {
	return wire.Error(fmt.Sprintf(format, args...))
}

// An errorLine is the body of an error response. Code is stable; Error may
// change.
type errorLine struct {
	Error string `json:"error" doc:"a description, which may change between versions"`
	Code  string `json:"code" enum:"ErrorCode" doc:"a stable code for programs to check"`

	Field      string        `json:"field,omitempty" doc:"the field whose value the store refused"`
	Queue      string        `json:"queue,omitempty"`
	ID         string        `json:"id,omitempty"`
	Attempt    uint64        `json:"attempt,omitempty" doc:"the attempt that the rejected receipt belongs to"`
	Current    uint64        `json:"current_attempt,omitempty" doc:"the message's current attempt; omitted if the message is gone"`
	FailedName string        `json:"failed_name,omitempty"`
	Namespace  string        `json:"namespace,omitempty" doc:"of failed_name; omitted for the default namespace"`
	Refused    []refusalLine `json:"refused,omitempty" doc:"the messages that caused a batch, or an ack with follow-ups, to be refused"`

	Revision  uint64          `json:"revision,omitempty" doc:"the revision of an uncertain commit, if it took effect"`
	Uncertain bool            `json:"uncertain,omitempty" doc:"the request may or may not have taken effect"`
	Enqueued  []wire.Enqueued `json:"enqueued,omitempty" doc:"the messages that an uncertain enqueue may have added"`

	Result json.RawMessage `json:"result,omitempty" doc:"with the code incomplete: the response for the change that was committed"`
}

type refusalLine struct {
	Index int    `json:"index" doc:"the position in the batch or in follow_ups, starting at 0"`
	Code  string `json:"code" enum:"ErrorCode"`
	Error string `json:"error"`
}

// errorResponse returns the response body and HTTP status for an error.
func (s *Server) errorResponse(err error) (errorLine, int) {
	var own *serverError
	if errors.As(err, &own) {
		return errorLine{Error: own.text, Code: own.code}, ownCodes[own.code]
	}
	text, field := wire.Reword(err)
	if stale, ok := errors.AsType[wire.StaleLock](err); ok {
		text = strings.Replace(text, stale.Error(), stale.Reason(), 1) + "; run: " + strings.TrimSpace("holdfast recover "+s.StoreFlags)
	}
	if errors.Is(err, queue.ErrChildLost) {
		text += "; to run the parent anyway, send it to /v1/reprocess with without_children"
	}
	l := errorLine{Error: strings.ReplaceAll(text, "\n", " "), Field: field}
	code, status := wire.ErrorCode(err)
	l.Code = code
	var lost *queue.LostError
	var damaged *queue.DamagedError
	var batch *queue.BatchError
	var open *queue.UncertainError
	switch {
	case errors.As(err, &open):
		l.Uncertain = true
		l.Revision = open.Revision
		l.Enqueued = enqueuedLines(enqueuedIn(open.Result))
	case errors.As(err, &lost):
		l.Queue = lost.Queue
		l.ID = lost.ID
		l.Attempt = lost.Attempt
		l.Current = lost.Current
	case errors.As(err, &damaged):
		l.Queue = damaged.Queue
		l.ID = damaged.ID
		l.FailedName = damaged.FailedName
	case errors.As(err, &batch):
		for _, r := range batch.Refused {
			code, _ := wire.ErrorCode(r.Err)
			text, _ := wire.Reword(r.Err)
			l.Refused = append(l.Refused, refusalLine{r.Index, code, text})
		}
	}
	if flow, ok := errors.AsType[*queue.FailedFlowError](err); ok {
		l.Queue = flow.Root.Queue
		l.ID = flow.Root.ID
		l.FailedName = flow.FailedName
		l.Namespace = flow.Namespace
	}
	return l, status
}

// enqueuedIn returns the messages that the result of an uncertain call would add.
func enqueuedIn(result any) (list []queue.Enqueued) {
	switch result := result.(type) {
	case queue.Enqueued:
		list = append(list, result)
	case []queue.Enqueued:
		list = result
	case []queue.Applied:
		for _, applied := range result {
			list = append(list, applied.Flow...)
		}
	}
	return list
}

// WriteError writes an error response with a code from ownCodes.
func WriteError(w http.ResponseWriter, code, text string) {
	writeJSON(w, ownCodes[code], errorLine{Error: text, Code: code})
}

// WriteNoRoute writes the response to an unknown path.
func WriteNoRoute(w http.ResponseWriter) {
	WriteError(w, "no_route", "no such endpoint; see openapi.json. To serve under a prefix, "+
		"set web.Options.Prefix or use http.StripPrefix; for holdfast serve, set --url")
}

// resolve calls [ops.Resolve] on the server's store.
func (s *Server) resolve(ctx context.Context, err error) (*queue.UncertainError, error) {
	return ops.Resolve(ctx, s.Store, err)
}

// jsonErrorWriter converts the router's 404 and 405 responses to JSON errors.
type jsonErrorWriter struct {
	http.ResponseWriter
	replaced bool
}

func (p *jsonErrorWriter) WriteHeader(status int) {
	if strings.HasPrefix(p.Header().Get("Content-Type"), "text/plain") {
		switch status {
		case http.StatusNotFound:
			p.replaced = true
			WriteNoRoute(p.ResponseWriter)
			return
		case http.StatusMethodNotAllowed:
			p.replaced = true
			WriteError(p.ResponseWriter, "method", "method not allowed; see the Allow header")
			return
		}
	}
	p.ResponseWriter.WriteHeader(status)
}

func (p *jsonErrorWriter) Write(b []byte) (int, error) {
	if p.replaced {
		return len(b), nil
	}
	return p.ResponseWriter.Write(b)
}

// Unwrap is for http.ResponseController.
func (p *jsonErrorWriter) Unwrap() http.ResponseWriter { return p.ResponseWriter }
