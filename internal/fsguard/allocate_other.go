//go:build unix && !linux

package fsguard

import "golang.org/x/sys/unix"

// fallocate has no portable equivalent on these systems.
func fallocate(fd int, size int64) error { return unix.ENOSYS }
