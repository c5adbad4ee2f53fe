//go:build unix

// Package enqueue implements the commands that create messages: enqueue, for one
// message, an NDJSON stream or a flow, and periodic. It imports package inspect.
package enqueue
