//go:build unix

// Package outcome implements the commands that follow or steer one message:
// outcome, children, cancel and run-now. Wait and enqueue share its [Query].
package outcome
