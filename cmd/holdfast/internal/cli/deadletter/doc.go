//go:build unix

// Package deadletter implements the commands for failed messages: failures,
// reprocess and purge. Package ops does the work.
package deadletter
