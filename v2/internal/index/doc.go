// Package index is an ordered key-value map stored as a log-structured merge
// tree. It knows nothing about queues and does no file I/O of its own.
//
// Recent changes are in a write buffer, which the caller stores in state.json.
// Older records are in levels of sorted, immutable segments. Each level may be
// eight times as large as the one above it, and the segments of one level do
// not overlap. [Tree.Maintain] flushes the buffer and compacts levels. It
// returns new objects that the caller must sync before it commits the tree.
//
// Every entry has a delta: +1 if it creates its key, -1 if it deletes it, and 0
// if it replaces the value. Merging two entries adds their deltas. So:
//
//   - A tombstone disappears as soon as it meets the entry that created its
//     key. A short-lived record never leaves the buffer.
//   - The sum of the deltas in a range is the number of live keys in it. Blocks
//     and segments store their sums, so [Tree.Count] does not scan.
//   - A scan skips a long stretch of tombstones, such as the consumed head of a
//     queue, by binary search on those counts.
//
// A [Reader] keeps the segments that it wrote last, with their decoded values.
// Lookups and scans use them. Compactions and [Tree.Check] always read the disk.
//
// A damaged or missing segment is a [*CorruptError]. It is never skipped,
// because that would resurrect deleted records. It stops the compaction of its
// level and the older ones, but no commit; see [Damage].
package index
