//go:build unix

package clierr

import "slices"

// The exit codes.
const (
	ExitDone     = 0
	ExitNothing  = 1 // nothing there: empty, not found, a wait that timed out
	ExitUsage    = 2 // usage, a bad ID or payload
	ExitOperator = 3 // the store needs the operator
	ExitIO       = 4
	ExitRefused  = 5 // stale, gone, duplicate, leased, full and the like

	// The outcomes of a message that did not complete.
	ExitFailed    = 6
	ExitCancelled = 7
	ExitUnknown   = 8
	ExitExpired   = 9

	// ExitQueueFull is EX_TEMPFAIL of sysexits.h. A command under "holdfast work"
	// that passes it on is tried again later.
	ExitQueueFull = 75
)

// severity orders the exit codes from the best to the worst.
var severity = []int{ExitDone, ExitNothing, ExitUnknown, ExitCancelled, ExitExpired, ExitFailed, ExitQueueFull, ExitRefused, ExitUsage, ExitIO, ExitOperator}

// Worse returns the more severe of two exit codes.
func Worse(a, b int) int {
	if slices.Index(severity, b) > slices.Index(severity, a) {
		return b
	}
	return a
}
