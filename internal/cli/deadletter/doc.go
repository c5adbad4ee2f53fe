//go:build unix

// Package deadletter implements the commands for failed messages: failed ls,
// failed show, failed purge and reprocess. It imports inspect to find and print
// them.
package deadletter
