//go:build unix

// Package deadletter implements the commands for failed messages: failed ls,
// groups, show and purge, and reprocess. Package ops does the work.
package deadletter
