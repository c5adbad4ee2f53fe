// Package powercut tests the file and SQLite engines against block-level power
// cuts on real filesystems. It contains only tests, which use the public API.
//
// A workload runs once on a loop device that logs every write and cache flush.
// A cut is a position in that log. The disk image for a cut holds the writes
// that were flushed by then, plus either none or a random half of the others.
// The test mounts the image, recovers the store, and compares its messages with
// the operations that had been acknowledged at that position.
//
// docs/internals/power-cuts.md has the commands, results and limits.
package powercut
