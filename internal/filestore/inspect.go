package filestore

import "example.com/holdfast/queue"

// InspectOptions configures [Store.Inspect].
type InspectOptions struct {
	Queues  []string // none: every queue
	Orphans bool     // also count unreferenced objects
}

// An Inspection is a [queue.Status] with details about the store's files.
type Inspection struct {
	queue.Status

	// Owner is the writer whose unfinished commit makes Confirmed false, or nil.
	Owner *Owner

	// Damage lists the damaged index files that commits have met. Verify finds all.
	Damage []Fault

	// Orphans and OrphanBytes count unreferenced objects. They are -1 without
	// InspectOptions.Orphans, or if damage or a busy store prevents counting.
	Orphans     int64
	OrphanBytes int64
}

// Stats counts what one handle has done since it was opened. It covers no other
// handle or process; Status reports on the queues. The counters only
// grow, and are read one by one, so two of them may be a commit apart.
type Stats struct {
	// Calls were served in Rounds batches, of which the largest had LargestRound
	// calls. Reads and refused calls are included.
	Calls, Rounds, LargestRound uint64

	Commits   uint64 // that are durable
	Retries   uint64 // of commits that ran out of space or descriptors
	Uncertain uint64 // commits that returned queue.ErrUncertain
	LockWaits uint64 // times that a lone caller found the lock taken
	Parses    uint64 // of state.json: at Open and after another handle's commit

	Syncs        uint64 // fsync calls of the durable commits
	BytesWritten uint64 // by them: payloads, index objects and state.json
	ObjectsMade  uint64 // payload objects written
	IndexObjects uint64 // segments and manifests written
	IndexReads   uint64 // index reads that missed the cache
	LastRevision uint64 // of this handle's newest commit; 0 if it has none
}
