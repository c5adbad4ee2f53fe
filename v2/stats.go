//go:build unix

package holdfast

import "sync/atomic"

// Stats counts what one handle has done since it was opened. It covers no other
// handle or process; [Store.Status] reports on the queues. The counters only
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

// counters holds the statistics of batches.
type counters struct{ calls, rounds, largest, retries, waits atomic.Uint64 }

func (c *counters) served(calls int) {
	c.calls.Add(uint64(calls))
	c.rounds.Add(1)
	c.largest.Store(max(c.largest.Load(), uint64(calls))) // there is only one writer
}

// Stats returns the handle's statistics. It does no I/O and works after Close.
func (s *Store) Stats() Stats {
	c, d := &s.counted, &s.session.Stats
	return Stats{
		Calls: c.calls.Load(), Rounds: c.rounds.Load(), LargestRound: c.largest.Load(),
		Commits: uint64(d.Commits.Load()), Retries: c.retries.Load(), Uncertain: d.Uncertain.Load(),
		LockWaits: c.waits.Load(), Parses: uint64(d.Parses.Load()),
		Syncs: d.Syncs.Load(), BytesWritten: d.BytesWritten.Load(), ObjectsMade: d.PayloadObjects.Load(),
		IndexObjects: d.IndexObjects.Load(), IndexReads: d.IndexReads.Load(), LastRevision: d.LastRevision.Load(),
	}
}
