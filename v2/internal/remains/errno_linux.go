package remains

import "syscall"

// errBadMetadata is what ext4 and f2fs return for a damaged inode or directory.
const errBadMetadata = syscall.EUCLEAN
