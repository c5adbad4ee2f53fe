// Package memory implements [queue.Store] in memory, for tests and for programs
// that do not need their messages after they exit.
//
// It runs the same state machine as the file engine, on a B-tree under one mutex.
// A successful change is visible to every later call, and a failed call changes
// nothing. Nothing is durable. Payloads are never damaged, and the holder of a
// lease is never found dead.
//
// The package starts no goroutines. Wait and WaitDue block without polling.
package memory
