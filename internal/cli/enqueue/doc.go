//go:build unix

// Package enqueue implements the enqueue command, for one message or an NDJSON
// stream. It imports no other command package.
package enqueue
