package wire

import (
	"context"
	"errors"
	"net/http"

	"example.com/holdfast/queue"
)

// A StaleLock is the file engine's *StaleLockError.
type StaleLock interface {
	error
	Reason() string
}

// errorKinds lists the most specific errors first.
var errorKinds = []struct {
	err    error
	code   string
	status int
}{
	{queue.ErrIncomplete, "incomplete", http.StatusInternalServerError},
	{queue.ErrUncertain, "uncertain", http.StatusServiceUnavailable},
	{queue.ErrUnresolved, "unresolved", http.StatusServiceUnavailable},
	{queue.ErrNoStore, "no_store", http.StatusServiceUnavailable},
	{queue.ErrUnsafe, "unsafe", http.StatusServiceUnavailable},
	{queue.ErrVersion, "version", http.StatusServiceUnavailable},
	{queue.ErrCorrupt, "corrupt", http.StatusServiceUnavailable},
	{queue.ErrReplaced, "replaced", http.StatusServiceUnavailable},
	{queue.ErrDenied, "denied", http.StatusServiceUnavailable},
	{queue.ErrUnavailable, "unavailable", http.StatusServiceUnavailable},
	{queue.ErrReadOnly, "read_only", http.StatusConflict},
	{queue.ErrImporting, "importing", http.StatusConflict},

	{queue.ErrInvalidPayload, "invalid_payload", http.StatusBadRequest},
	{queue.ErrInvalidReceipt, "invalid_receipt", http.StatusBadRequest},
	{queue.ErrTooLarge, "too_large", http.StatusRequestEntityTooLarge},
	{queue.ErrInvalid, "invalid", http.StatusBadRequest},
	{queue.ErrFlowFailed, "flow_failed", http.StatusConflict},
	{queue.ErrDuplicate, "duplicate", http.StatusConflict},
	{queue.ErrQueueFull, "queue_full", http.StatusTooManyRequests},
	{queue.ErrFull, "full", http.StatusInsufficientStorage},

	{queue.ErrNotFound, "not_found", http.StatusNotFound},
	{queue.ErrLeased, "leased", http.StatusConflict},
	{queue.ErrWaiting, "waiting", http.StatusConflict},
	{queue.ErrDamaged, "damaged", http.StatusConflict},
	{queue.ErrStale, "stale", http.StatusConflict},
	{queue.ErrGone, "gone", http.StatusConflict},

	{queue.ErrFailedExists, "failed_exists", http.StatusConflict},
	{queue.ErrNotFailed, "not_failed", http.StatusNotFound},
	{queue.ErrChildLost, "child_lost", http.StatusConflict},
	{queue.ErrDoubtful, "doubtful", http.StatusConflict},
	{queue.ErrInFlight, "in_flight", http.StatusConflict},

	{queue.ErrNeedsOperator, "needs_operator", http.StatusServiceUnavailable},
	{queue.ErrClosed, "closed", http.StatusServiceUnavailable},
	{errors.ErrUnsupported, "unsupported", http.StatusNotImplemented},
	{context.Canceled, "cancelled", http.StatusServiceUnavailable},
	{context.DeadlineExceeded, "timed_out", http.StatusServiceUnavailable},
}

// ErrorCode returns the code and the HTTP status of err.
func ErrorCode(err error) (code string, status int) {
	_, stale := errors.AsType[StaleLock](err)
	if stale && !errors.Is(err, queue.ErrUncertain) && !errors.Is(err, queue.ErrIncomplete) {
		return "stale_lock", http.StatusServiceUnavailable
	}
	for _, k := range errorKinds {
		if errors.Is(err, k.err) {
			return k.code, k.status
		}
	}
	return "io", http.StatusInternalServerError
}

// ErrorCodes returns every code that [ErrorCode] can return.
func ErrorCodes() []string {
	codes := []string{"stale_lock", "io"}
	for _, k := range errorKinds {
		codes = append(codes, k.code)
	}
	return codes
}
