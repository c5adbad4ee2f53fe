//go:build unix

// Package webtest holds what the tests of the server and the dashboard share.
package webtest

import (
	"context"
	"errors"

	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// Classify stands in for the command's table of error codes and exit codes.
func Classify(err error) (string, int) {
	for _, k := range []struct {
		err  error
		code string
		exit int
	}{
		{queue.ErrUncertain, "uncertain", 3}, {holdfast.ErrStaleLock, "stale_lock", 3},
		{queue.ErrInvalidName, "invalid_name", 2}, {queue.ErrInvalidPayload, "invalid_payload", 2},
		{queue.ErrInvalidReceipt, "invalid_receipt", 2}, {queue.ErrTooLarge, "too_large", 2}, {queue.ErrInvalid, "invalid", 2},
		{queue.ErrDuplicate, "duplicate", 5}, {queue.ErrFull, "full", 5}, {queue.ErrNotFound, "not_found", 1},
		{queue.ErrLeased, "leased", 5}, {queue.ErrDamaged, "damaged", 5}, {queue.ErrStale, "stale", 5}, {queue.ErrGone, "gone", 5},
		{queue.ErrFailedExists, "failed_exists", 5}, {queue.ErrNotFailed, "not_failed", 1}, {queue.ErrClosed, "closed", 4},
		{queue.ErrFlowFailed, "flow_failed", 5}, {queue.ErrChildLost, "child_lost", 5},
		{context.DeadlineExceeded, "timed_out", 1},
	} {
		if errors.Is(err, k.err) {
			return k.code, k.exit
		}
	}
	return "io", 4
}
