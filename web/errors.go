//go:build unix

package web

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"example.com/holdfast/internal/forms"
	"example.com/holdfast/internal/uncertain"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// Codes maps the server's own error codes to HTTP statuses. All other codes
// come from Config.Classify.
var Codes = map[string]int{
	"unauthorized":   http.StatusUnauthorized,
	"host":           http.StatusForbidden,
	"cross_origin":   http.StatusForbidden,
	"no_route":       http.StatusNotFound,
	"no_selection":   http.StatusNotFound,
	"method":         http.StatusMethodNotAllowed,
	"media_type":     http.StatusUnsupportedMediaType,
	"body_too_large": http.StatusRequestEntityTooLarge,
	"bad_request":    http.StatusBadRequest,
	"too_many_waits": http.StatusServiceUnavailable,
}

// statuses maps the command's exit codes to HTTP statuses.
var statuses = map[int]int{
	1: http.StatusNotFound,
	2: http.StatusBadRequest,
	3: http.StatusServiceUnavailable, // needs an operator
	4: http.StatusInternalServerError,
	5: http.StatusConflict,
}

// StatusOf returns the HTTP status for a result of Config.Classify.
func StatusOf(code string, exit int) int {
	switch code {
	case "too_large":
		return http.StatusRequestEntityTooLarge
	case "full":
		return http.StatusInsufficientStorage
	case "unsupported":
		return http.StatusNotImplemented
	case "cancelled", "timed_out", "closed", "unavailable":
		return http.StatusServiceUnavailable
	}
	if status, ok := statuses[exit]; ok {
		return status
	}
	return http.StatusInternalServerError
}

// A serverError is an error raised by the server, with a code from Codes.
type serverError struct{ code, text string }

func (e *serverError) Error() string { return e.text }

func badf(format string, args ...any) error {
	return forms.Error(fmt.Sprintf(format, args...))
}

// An errorLine is the body of an error response. Code is stable; Error may
// change.
type errorLine struct {
	Error string `json:"error" doc:"a description, which may change between versions"`
	Code  string `json:"code" doc:"a stable code for programs to check"`
	Exit  int    `json:"exit,omitempty" doc:"the holdfast command's exit code for this error"`

	Field      string        `json:"field,omitempty" doc:"the field whose value the store refused"`
	Queue      string        `json:"queue,omitempty"`
	ID         string        `json:"id,omitempty"`
	Attempt    uint64        `json:"attempt,omitempty" doc:"the attempt that the rejected receipt belongs to"`
	Current    uint64        `json:"current_attempt,omitempty" doc:"the message's current attempt; omitted if the message is gone"`
	FailedName string        `json:"failed_name,omitempty"`
	Namespace  string        `json:"namespace,omitempty" doc:"of failed_name; omitted for the default namespace"`
	Refused    []refusalLine `json:"refused,omitempty" doc:"the messages that caused a batch to be refused"`

	Revision  uint64           `json:"revision,omitempty" doc:"the revision of an uncertain commit, if it took effect"`
	Uncertain bool             `json:"uncertain,omitempty" doc:"the request may or may not have taken effect"`
	Enqueued  []forms.Enqueued `json:"enqueued,omitempty" doc:"the messages that an uncertain enqueue may have added"`
}

type refusalLine struct {
	Index int    `json:"index" doc:"the position in the batch, starting at 0"`
	Code  string `json:"code"`
	Error string `json:"error"`
}

// errorResponse returns the response body and HTTP status for an error.
func (s *Server) errorResponse(err error) (errorLine, int) {
	var own *serverError
	if errors.As(err, &own) {
		return errorLine{Error: own.text, Code: own.code}, Codes[own.code]
	}
	if errors.As(err, new(forms.Error)) {
		return errorLine{Error: err.Error(), Code: "bad_request"}, Codes["bad_request"]
	}
	text, field := forms.Reword(err)
	if stale, ok := errors.AsType[*holdfast.StaleLockError](err); ok {
		text = strings.Replace(text, stale.Error(), stale.Reason(), 1) + "; run: " + strings.TrimSpace("holdfast recover "+s.StoreFlags)
	}
	if errors.Is(err, queue.ErrChildLost) {
		text += "; to run the parent anyway, send it to /v1/reprocess with without_children"
	}
	l := errorLine{Error: strings.ReplaceAll(text, "\n", " "), Field: field}
	l.Code, l.Exit = s.Classify(err)
	var lost *queue.LostError
	var damaged *queue.DamagedError
	var batch *queue.BatchError
	var open *queue.UncertainError
	switch {
	case errors.As(err, &open):
		l.Uncertain, l.Revision, l.Enqueued = true, open.Revision, enqueuedLines(open.Enqueued)
	case errors.As(err, &lost):
		l.Queue, l.ID, l.Attempt, l.Current = lost.Queue, lost.ID, lost.Attempt, lost.Current
	case errors.As(err, &damaged):
		l.Queue, l.ID, l.FailedName = damaged.Queue, damaged.ID, damaged.FailedName
	case errors.As(err, &batch):
		for _, r := range batch.Refused {
			code, _ := s.Classify(r.Err)
			text, _ := forms.Reword(r.Err)
			l.Refused = append(l.Refused, refusalLine{r.Index, code, text})
		}
	}
	if flow, ok := errors.AsType[*queue.FailedFlowError](err); ok {
		l.Queue, l.ID, l.FailedName, l.Namespace = flow.Root.Queue, flow.Root.ID, flow.FailedName, flow.Namespace
	}
	return l, StatusOf(l.Code, l.Exit)
}

// writeError writes an error response with a code from Codes.
func writeError(w http.ResponseWriter, code, text string) {
	writeJSON(w, Codes[code], errorLine{Error: text, Code: code})
}

// resolve calls [uncertain.Resolve] on the server's store.
func (s *Server) resolve(ctx context.Context, err error) (*queue.UncertainError, error) {
	return uncertain.Resolve(ctx, s.Store, err)
}
