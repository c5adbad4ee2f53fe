//go:build unix

// Package consume implements the commands that start and end leases: claim,
// load, ack, release, retry, fail, extend, checkpoint and reap. It imports
// inspect to find messages.
package consume
