// Package sqlite is a queue engine that keeps its messages in a SQLite
// database, which may be the application's own. It needs no cgo.
//
//	store, err := sqlite.OpenOrCreate(ctx, "app.db", nil)
//
// [Store.EnqueueTx] adds a message to the application's own transaction.
//
// When a change returns nil, it is durable: the engine uses a write-ahead log
// with synchronous=FULL (https://sqlite.org/pragma.html#pragma_synchronous).
// The exception is f2fs, especially with fsync_mode=nobarrier as on many Android
// phones. A power cut there can lose commits or damage the database; see
// docs/reference/sqlite.md.
//
// Any number of goroutines, and of processes on one machine, may share a store.
// Concurrent calls on one [Store] share a commit. A change waits for SQLite's
// write lock until its context ends, and never returns a busy error. A read
// sees one snapshot and does not wait for writers.
//
// The engine does not detect dead processes. Their leases end at the deadline
// or with a reboot.
//
// A process that has a store open must use github.com/ncruces/go-sqlite3 for its
// own connections to that file. Two SQLite libraries in one process can break
// each other's locks (https://sqlite.org/howtocorrupt.html, section 2).
package sqlite
