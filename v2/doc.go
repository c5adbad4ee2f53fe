//go:build unix

// Package holdfast is the file engine: a durable JSON queue in a directory. Any
// number of processes on one machine can share it. It needs no server and no
// hard links. The v2 in its import path is the version of the disk format.
//
//	store, err := holdfast.OpenOrCreate(ctx, "jobs", &holdfast.Options{
//		OnDeadOwner: holdfast.AutoRecover,
//	})
//
// # Durability
//
// A change is atomic, and durable when its call returns nil. It survives SIGKILL
// and, if the filesystem honours fsync, a power loss. If a failed commit may or
// may not survive, the error is [queue.ErrUncertain]. If a process died inside a
// commit, others get [ErrStaleLock] until [Store.Recover] is called, which
// [AutoRecover] does for you. See docs/internals/durability.md.
//
// # Messages
//
// [Store] implements [queue.Store], which documents the life of a message:
// enqueue, claim, and then ack, retry, release or fail. Delivery is at least
// once. Package worker runs that cycle for a handler.
//
// # Files
//
//	ROOT/.fs-safe-queue-v2/
//	    format.json                  written once
//	    state.json                   recent records; replaced by every commit
//	    objects/TOKEN/payload.json   payloads, immutable
//	    objects/TOKEN/index.json     older records, immutable
//	    holders/TOKEN                one per claiming process, locked while it lives
//	    reserve, reserve.N           space for draining a full disk
//	    .state-transfer.lock         the transfer lock
//
// docs/format-v2.md specifies them.
//
// # Concurrency
//
// All methods are safe for concurrent use. Concurrent calls on one handle share
// a commit, which may wait up to 1 ms for them. Handles exclude each other with
// flock. A forked child must not use its parent's handles.
//
// A call goes from internal/core's Store through backend.go and
// internal/groupcommit to engine.go. That runs the core transition on the index
// (v2/internal/index) and commits the result (v2/internal/disk).
//
// # Limits
//
// Finished payloads and replaced index segments stay on disk until
// CollectGarbage, which worker.Options.CollectEvery calls when needed. Network
// filesystems and Windows are not supported.
package holdfast
