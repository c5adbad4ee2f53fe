//go:build unix

package holdfast

import (
	"sync/atomic"

	"example.com/holdfast/internal/filestore"
)

// counters holds the statistics of batches.
type counters struct{ calls, rounds, largest, retries, waits atomic.Uint64 }

func (c *counters) served(calls int) {
	c.calls.Add(uint64(calls))
	c.rounds.Add(1)
	c.largest.Store(max(c.largest.Load(), uint64(calls))) // there is only one writer
}

// Stats implements filestore.Store.
func (s admin) Stats() filestore.Stats {
	c := &s.counted
	d := &s.session.Stats
	return filestore.Stats{
		Calls: c.calls.Load(), Rounds: c.rounds.Load(), LargestRound: c.largest.Load(),
		Commits: uint64(d.Commits.Load()), Retries: c.retries.Load(), Uncertain: d.Uncertain.Load(),
		LockWaits: c.waits.Load(), Parses: uint64(d.Parses.Load()),
		Syncs: d.Syncs.Load(), BytesWritten: d.BytesWritten.Load(), ObjectsMade: d.PayloadObjects.Load(),
		IndexObjects: d.IndexObjects.Load(), IndexReads: d.IndexReads.Load(), LastRevision: d.LastRevision.Load(),
	}
}
