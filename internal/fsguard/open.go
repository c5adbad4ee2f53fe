//go:build unix

package fsguard

import (
	"io/fs"

	"golang.org/x/sys/unix"
)

// maxReopen limits retries when a file is unlinked between open and fstat, in
// case a filesystem always reports zero links.
const maxReopen = 100

func (d *dirHandle) Open(name string) (File, error) { return d.open(name, unix.O_RDONLY) }

func (d *dirHandle) OpenWrite(name string) (File, error) { return d.open(name, unix.O_RDWR) }

func (d *dirHandle) open(name string, access int) (File, error) {
	fd, err := d.atFD(name, func(dirfd int, at string) (int, error) { return openPlain(dirfd, at, access) })
	if err != nil {
		return nil, wrap(OpOpen, name, err)
	}
	return &osFile{newDescriptor(fd, name)}, nil
}

// openPlain opens a regular file with one link. The flags make it harmless to
// try a symlink, FIFO or terminal; fstat then checks the type without a race.
func openPlain(dirfd int, name string, access int) (int, error) {
	const flags = unix.O_NOFOLLOW | unix.O_NONBLOCK | unix.O_NOCTTY | unix.O_CLOEXEC
	for try := 0; ; try++ {
		fd, err := retryFD(func() (int, error) {
			return unix.Openat(dirfd, name, access|flags, 0)
		})
		if err != nil {
			return -1, explain(dirfd, name, 0, err)
		}
		info, err := acceptPlain(fd)
		if err == nil {
			return fd, nil
		}
		unix.Close(fd)
		if replaced(info) && try < maxReopen {
			continue
		}
		return -1, err
	}
}

// acceptPlain checks a newly opened file and makes its descriptor blocking. It
// returns the file's Info also if the check fails.
func acceptPlain(fd int) (Info, error) {
	info, err := fstat(fd)
	if err != nil {
		return info, err
	}
	if err := checkPlain(info); err != nil {
		return info, err
	}
	// Clear O_NONBLOCK to stay out of the poller, since kqueue mishandles regular
	// files (go.dev/issue/19093). F_SETFL keeps the access mode (fcntl(2)).
	_, err = unix.FcntlInt(uintptr(fd), unix.F_SETFL, 0)
	return info, err
}

// checkPlain requires a regular file with one link.
func checkPlain(info Info) error {
	switch {
	case info.Mode.Type() == fs.ModeSymlink:
		return ErrSymlink
	case !info.Mode.IsRegular():
		return ErrNotPlain
	case info.Links > 1:
		return ErrLinked
	case info.Links < 1:
		return ErrNotPlain
	}
	return nil
}

// replaced reports whether an open regular file was removed or renamed over.
func replaced(info Info) bool { return info.Mode.IsRegular() && info.Links == 0 }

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
