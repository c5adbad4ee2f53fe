// Package sqlite is a queue engine that keeps its messages in the application's
// own SQLite database. It imports no driver, and takes a *sql.DB instead:
//
//	const parameters = "_pragma=busy_timeout(10000)&_pragma=synchronous(full)&_txlock=immediate"
//	db, err := sql.Open("sqlite", "file:app.db?"+parameters)
//	store, err := sqlite.OpenOrCreate(ctx, db, nil)
//
// That is for modernc.org/sqlite. With github.com/ncruces/go-sqlite3/driver the
// name is "sqlite3". With github.com/mattn/go-sqlite3 it is also "sqlite3", and
// the parameters are _busy_timeout=10000&_synchronous=FULL&_txlock=immediate.
// Use one driver per process: two copies of SQLite break each other's locks
// (https://sqlite.org/howtocorrupt.html, section 2).
//
// [Store.EnqueueTx] adds a message to the application's own transaction.
//
// When a change returns nil, it is durable: the engine uses a write-ahead log,
// and refuses any connection that has less than synchronous=FULL
// (https://sqlite.org/pragma.html#pragma_synchronous). The exception is f2fs,
// especially with fsync_mode=nobarrier as on many Android phones. A power cut
// there can lose commits or damage the database; see docs/reference/sqlite.md.
//
// Any number of goroutines, and of processes on one machine, may share a store.
// Concurrent calls on one [Store] share a commit. A read sees one snapshot and
// does not wait for writers. The store holds a connection only during a
// transaction, so a pool of one is enough. A call that gets no connection, or
// not the write lock, returns queue.ErrUnavailable after [Options.BusyTimeout].
//
// The engine does not detect dead processes. Their leases end at the deadline
// or with a reboot.
package sqlite
