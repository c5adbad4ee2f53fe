//go:build unix

// Package outcome implements the commands that follow or change a message:
// outcome, children, cancel, run-now and forget. The commands wait and enqueue
// share its [Query]. It imports inspect to find messages.
package outcome
