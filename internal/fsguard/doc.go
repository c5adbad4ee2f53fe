//go:build unix

// Package fsguard is Holdfast's filesystem layer.
//
// [FS], [Dir] and [File] are interfaces so that the same code runs on the
// operating system, on a simulated disk and under fault injection. Each method
// is a crash point and documents what it makes durable.
//
// A name is one path component in an open directory. Names are never resolved
// through symlinks, and only regular files with one link can be opened. Files
// are identified by device and inode.
//
// [OS] resolves names relative to a directory descriptor. [Paths] uses full
// paths instead, for v1 stores on systems that fail [CheckRelative].
//
// The package avoids system calls that Android forbids to apps: openat2,
// faccessat2, statx and fchmodat2 (and therefore os.Root.Chmod). The exception
// is [Dir].Link, which SELinux denies there with EACCES. v2 never calls it.
// v1's hard-link route does, for compatibility with other implementations. The
// doctor command tests for it, and package emptyfile uses it as a last resort.
package fsguard
