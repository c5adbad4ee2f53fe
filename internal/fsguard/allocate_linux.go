//go:build linux

package fsguard

import "golang.org/x/sys/unix"

// fallocate reserves blocks and extends the file (fallocate(2), mode 0).
func fallocate(fd int, size int64) error { return unix.Fallocate(fd, 0, 0, size) }
