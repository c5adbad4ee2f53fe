// Package holdfast implements the v1 store, a durable queue of JSON files. It
// uses the disk format of the npm package @openclaw/fs-safe, so Go and
// JavaScript programs can share a directory. If you do not need that, use the
// v2 store, which has leases, retries and consistent status and needs no hard
// links.
//
// The JavaScript programs should use version 0.26.7. Versions before 0.7.0, such
// as 0.3.0, have no claims and lose entries in a shared directory. The npm
// package's enqueue can throw for an entry that a consumer has already claimed;
// docs/guides/from-v1.md says what the producer should do.
//
// Delivery is at least once. A crash never loses an entry for which Enqueue
// succeeded, or brings back one for which Ack succeeded.
//
// # The life of an entry
//
//	Enqueue ──▶ ID.json ──Load──▶ ID.processing ──Ack──▶ ID.delivered ──▶ removed
//	                                   │
//	                                   └──Fail──▶ FAILED/ID.json
//
// Enqueue replaces a pending entry with the same ID, but never a claimed one. A
// claim is not a lease: all consumers that load an ID share its claim.
// Consumers must poll for new entries.
//
// A lock file, the transfer lock, serializes the transitions of each ID and is
// held only during a transition. If a crash interrupts one, the next transition
// of that ID completes it. A lock left by a crash is reported as ErrLockStale
// and is never removed automatically; see [Store.Locks] and [Store.RemoveLock].
//
// Once a directory is imported into a v2 store, every change fails with
// ErrImported, even on stores opened earlier. The npm package does not check
// this.
//
// # Claiming without hard links
//
// Claiming must neither overwrite a claim nor drop a concurrent enqueue. By
// default the store creates a hard link and compares inodes. Where links are
// denied, as for Android apps, set Options.ClaimBy to RenameNoReplace. There is
// no fallback: a method that does not work returns ErrHelperUnavailable.
//
// # Files
//
//	DIR/
//	  ID.json                        pending
//	  ID.processing                  claimed
//	  ID.delivered                   acknowledged, awaiting removal
//	  PREFIX.PID.UUID.tmp            being written, or left by a crash
//	  .fs-safe-transfer-HEX.lock     transfer lock of one ID
//	  .fs-safe-retirements/ID.json/  pending name being removed after a claim
//	  .holdfast-import               imported into a v2 store
//	FAILED/
//	  ID.json                        failed
//
// docs/format-v1.md specifies the format and the differences from the npm
// package.
//
// # Limits
//
// Entries are ordered by ID. [Status] is not an atomic snapshot. A program that
// renames or removes entries without the transfer lock can lose them.
package holdfast
