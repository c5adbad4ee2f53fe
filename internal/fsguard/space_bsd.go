//go:build darwin || freebsd || netbsd || openbsd || dragonfly

package fsguard

import (
	"strings"

	"golang.org/x/sys/unix"
)

// typeSpace treats mounts without MNT_LOCAL as network filesystems (statfs(2);
// statvfs(2) on netbsd). FUSE counts as local, as on Linux.
func typeSpace(name []byte, flags uint64) Space {
	kind := unix.ByteSliceToString(name)
	fuse := strings.Contains(kind, "fuse")
	return Space{Type: kind, Network: !fuse && flags&unix.MNT_LOCAL == 0}
}

// available clamps a block count, which is negative once the superuser's
// reserve is in use.
func available(blocks int64) uint64 { return uint64(max(0, blocks)) }
