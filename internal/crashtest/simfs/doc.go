//go:build unix

// Package simfs is an in-memory filesystem that tracks what is durable.
// [Disk.Process] starts a process, [Process.Kill] simulates SIGKILL, and
// [Disk.Images] returns the disks that a power loss can leave. It depends only
// on fsguard.
//
// # Fault model
//
// Unsynced changes may be lost, reordered or torn. Synced changes are safe. Bit
// rot and drives that ignore flushes are not modeled; store tests corrupt files
// directly instead.
//
// SIGKILL closes a process's descriptors and releases its flocks. Its unsynced
// writes stay visible and can still be lost to power loss. Operations are
// atomic except WriteFile, which can stop between create, write, sync and
// rename.
//
// Power loss kills all processes and follows these rules:
//   - Names. Create, mkdir, link, rename and removal are durable once the
//     directory (for a link, the target directory) is synced. Until then each
//     survives independently of the others and of file content. A rename within
//     a directory is atomic.
//   - Moves between directories. The old name, the new name or both survive,
//     never neither. This is slightly weaker than a journaling filesystem,
//     which logs the move as one transaction. Syncing the target makes the new
//     name durable; syncing the source makes the whole move durable. A replaced
//     file reappears only if the new name is lost.
//   - Dependencies. A move is undone if the path to its target is lost, even
//     after the source was synced. Removing a directory depends on the moves
//     out of it, and reusing a name depends on the move or such removal that
//     freed it. Those two survive only with their dependencies, and syncing
//     them makes the dependencies durable.
//   - Content. Writes and allocations are durable once the file is synced.
//     Until then none, all, a prefix or a suffix of the new bytes may survive,
//     or only the new length, padded with zeros. If the file had durable
//     content, any subset of each write's sectors may survive.
//   - Directories. Syncing a file or directory does not make its own name
//     durable. A directory that was never synced may come back empty. A removed
//     one may come back with its surviving entries.
//   - Failed syncs. The affected changes never become durable, although later
//     syncs on any descriptor succeed, because the kernel has marked the pages
//     clean. [Disk.SetSyncRetryable] disables this rule.
//
// An image replays the surviving name operations in order, as assignments to
// the durable entries. A rename therefore takes effect even if the create
// before it was lost. It also removes stale names of that inode left by a
// partly lost chain of renames.
//
// An image never contains another file's bytes, unwritten bytes other than zero
// padding, a second name that no link or move explains, or an altered mode
// or owner.
//
// # Other behavior
//
// Inode numbers are reused, lowest first, once a file is unlinked and closed.
// If two collide in an image, the older inode is renumbered. Moving a directory
// to another parent fails with EXDEV, as on overlayfs. Every mtime is
// zero. Permission bits apply even to root. As on Linux,
// converting a flock drops the old lock first, even if TryLock then fails.
package simfs
