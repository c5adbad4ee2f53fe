//go:build unix

// Package enqueue implements the commands that create messages: enqueue, for one
// message, an NDJSON stream, a flow or a job's follow-ups, and periodic. It imports
// packages inspect and work.
package enqueue
