//go:build unix && !linux

package remains

import "syscall"

// errBadMetadata is the error for a damaged inode or directory.
const errBadMetadata = syscall.EIO
