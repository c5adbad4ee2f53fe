//go:build unix

package fsguard

import (
	"io/fs"

	"golang.org/x/sys/unix"
)

func (d *dirHandle) Open(name string) (File, error) { return d.open(name, unix.O_RDONLY) }

func (d *dirHandle) OpenWrite(name string) (File, error) { return d.open(name, unix.O_RDWR) }

func (d *dirHandle) open(name string, access int) (File, error) {
	fd, err := d.atFD(name, func(dirfd int, at string) (int, error) { return openPlain(dirfd, at, access) })
	if err != nil {
		return nil, wrap(OpOpen, name, err)
	}
	return &osFile{newDescriptor(fd, name)}, nil
}

// openPlain opens a regular file that has no other link.
func openPlain(dirfd int, name string, access int) (int, error) {
	fd, err := openAnyType(dirfd, name, access)
	if err != nil {
		return -1, explain(dirfd, name, 0, err)
	}
	if err := acceptPlain(fd); err != nil {
		unix.Close(fd)
		return -1, err
	}
	return fd, nil
}

// openAnyType opens name with flags that make it harmless to try a symlink, FIFO
// or terminal.
func openAnyType(dirfd int, name string, access int) (int, error) {
	const flags = unix.O_NOFOLLOW | unix.O_NONBLOCK | unix.O_NOCTTY | unix.O_CLOEXEC
	return retryFD(func() (int, error) { return unix.Openat(dirfd, name, access|flags, 0) })
}

// acceptPlain checks a newly opened file and makes its descriptor blocking.
func acceptPlain(fd int) error {
	info, err := fstat(fd)
	if err != nil {
		return err
	}
	if err := checkPlain(info); err != nil {
		return err
	}
	// Clear O_NONBLOCK to stay out of the poller, since kqueue mishandles regular
	// files (go.dev/issue/19093). F_SETFL keeps the access mode (fcntl(2)).
	_, err = unix.FcntlInt(uintptr(fd), unix.F_SETFL, 0)
	return err
}

// checkPlain requires a regular file with at most one link. A file with none was
// removed or replaced after the open. That could just as well happen after this
// check, so it is no reason to fail or to open the name again.
func checkPlain(info Info) error {
	switch {
	case info.Mode.Type() == fs.ModeSymlink:
		return ErrSymlink
	case !info.Mode.IsRegular():
		return ErrNotPlain
	case info.Links > 1:
		return ErrLinked
	}
	return nil
}

// explain maps a failed open to ErrSymlink or ErrNotPlain if name is not of
// type want. It uses lstat because errnos vary: a symlink is ELOOP on Linux,
// EMLINK on FreeBSD, EFTYPE on NetBSD and ENOTDIR with O_DIRECTORY (open(2)).
func explain(dirfd int, name string, want fs.FileMode, err error) error {
	if err == unix.ENOENT {
		return err
	}
	info, lerr := lstatat(dirfd, name)
	switch {
	case lerr != nil, info.Mode.Type() == want:
		return err
	case info.Mode.Type() == fs.ModeSymlink:
		return ErrSymlink
	}
	return ErrNotPlain
}
