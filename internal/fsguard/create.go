//go:build unix

package fsguard

import "golang.org/x/sys/unix"

// Modes of new files and directories. The umask can only clear bits (umask(2));
// chmod restores them right after creation.
const (
	fileMode = 0o600
	dirMode  = 0o700
)

// Mkdir may leave an empty directory on error.
func (d *dirHandle) Mkdir(name string) error {
	return wrap(OpMkdir, name, d.at(name, makeDirectory))
}

func makeDirectory(dirfd int, name string) error {
	if err := retry(func() error { return unix.Mkdirat(dirfd, name, dirMode) }); err != nil {
		return err
	}
	if err := fixDirMode(dirfd, name); err != nil {
		_ = unix.Unlinkat(dirfd, name, unix.AT_REMOVEDIR) // cleanup; err is the cause
		return err
	}
	return nil
}

// fixDirMode undoes the effect of the umask on a new directory.
func fixDirMode(dirfd int, name string) error {
	info, err := lstatat(dirfd, name)
	if err != nil {
		return err
	}
	if info.Mode.Perm() == dirMode {
		return nil
	}
	// Flags must be 0: AT_SYMLINK_NOFOLLOW, which os.Root.Chmod passes, uses
	// fchmodat2, and Android kills the process for that. fchmod will not do,
	// because the umask may have made the directory unopenable.
	return retry(func() error { return unix.Fchmodat(dirfd, name, dirMode, 0) })
}

// Create uses O_EXCL, which also rejects symlinks, even dangling ones
// (open(2)). It may leave an empty file on error.
func (d *dirHandle) Create(name string) (File, error) {
	fd, err := d.atFD(name, createFile)
	if err != nil {
		return nil, wrap(OpCreate, name, err)
	}
	return &osFile{newDescriptor(fd, name)}, nil
}

func createFile(dirfd int, name string) (int, error) {
	fd, err := retryFD(func() (int, error) {
		const flags = unix.O_RDWR | unix.O_CREAT | unix.O_EXCL | unix.O_NOFOLLOW | unix.O_CLOEXEC
		return unix.Openat(dirfd, name, flags, fileMode)
	})
	if err != nil {
		return -1, err
	}
	if err := fixFileMode(fd); err != nil {
		unix.Close(fd)
		_ = unix.Unlinkat(dirfd, name, 0) // cleanup; err is the cause
		return -1, err
	}
	return fd, nil
}

// fixFileMode undoes the effect of the umask on a new file.
func fixFileMode(fd int) error {
	info, err := fstat(fd)
	if err != nil {
		return err
	}
	if info.Mode.Perm() == fileMode {
		return nil
	}
	return retry(func() error { return unix.Fchmod(fd, fileMode) })
}
