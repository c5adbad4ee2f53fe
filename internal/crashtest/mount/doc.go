//go:build unix

// Package mount creates real filesystems in image files and mounts them on loop
// devices. It needs Linux and root. Only tests import it.
//
//   - [Need] skips a test that cannot mount. [Isolate] reruns a test in its own
//     mount namespace, so that the kernel cleans up after it.
//   - [NewWorkspace] returns a directory for images and mount points.
//     [Workspace.Format] creates a [Device] of a [Kind]; [Device.Mount] mounts it.
//   - [Device.Copy] snapshots an image. The copy holds every write that the
//     filesystem has submitted, flushed or not. Package powercut adds a
//     volatile write cache.
//   - [Device.Break], [Mount.Shutdown] and [Mount.Abort] inject faults.
package mount
