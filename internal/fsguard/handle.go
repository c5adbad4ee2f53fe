//go:build unix

package fsguard

import (
	"cmp"
	"errors"
	"io/fs"

	"golang.org/x/sys/unix"
)

// ErrMoved is returned by a Dir from Paths when its path no longer refers to
// it. If the move raced with the call, the operation may have taken effect in
// either directory. A Dir from OS returns it only from WriteFile, and only on a
// system without /proc.
var ErrMoved = errors.New("is no longer the directory that was opened")

// dirHandle implements the methods that osDir and pathDir share.
type dirHandle struct {
	*descriptor
	path     string   // names are reached by this path; "": through the descriptor
	nofollow bool     // the path's last component must not be a symlink
	identity Identity // expected identity of path
}

// at checks name and calls f with what the *at calls take: the directory's descriptor
// number and the name, or AT_FDCWD and the whole path.
func (d *dirHandle) at(name string, f func(dirfd int, name string) error) error {
	if err := CheckName(name); err != nil {
		return err
	}
	return d.control(func(fd int) error {
		if d.path == "" {
			return f(fd, name)
		}
		if err := d.inPlace(); err != nil {
			return err
		}
		// Check again afterwards, in case the result came from a directory that
		// was swapped in.
		err := f(unix.AT_FDCWD, join(d.path, name))
		return cmp.Or(d.inPlace(), err)
	})
}

// atFD validates name and passes it, with the descriptor that it is relative to,
// to a call that opens a new descriptor.
func (d *dirHandle) atFD(name string, open func(dirfd int, name string) (int, error)) (int, error) {
	fd := -1
	err := d.at(name, func(dirfd int, name string) (err error) {
		fd, err = open(dirfd, name)
		return err
	})
	if err != nil && fd >= 0 {
		unix.Close(fd)
	}
	return fd, err
}

// inPlace checks that the path still refers to d. A missing path is ErrMoved,
// because callers would take fs.ErrNotExist for a missing file.
func (d *dirHandle) inPlace() error {
	flags := 0
	if d.nofollow {
		flags = unix.AT_SYMLINK_NOFOLLOW
	}
	info, err := fstatat(unix.AT_FDCWD, d.path, flags)
	switch {
	case err == unix.ENOENT, err == unix.ENOTDIR, err == unix.ELOOP:
		return ErrMoved
	case err != nil:
		return err
	case info.Identity != d.identity:
		return ErrMoved
	}
	return nil
}

// join does not clean the path, since "symlink/.." differs from ".".
func join(path, name string) string {
	if path[len(path)-1] == '/' {
		return path + name
	}
	return path + "/" + name
}

func (d *dirHandle) base() *dirHandle { return d }

// Lstat calls fstatat with AT_SYMLINK_NOFOLLOW.
func (d *dirHandle) Lstat(name string) (info Info, err error) {
	err = d.at(name, func(dirfd int, at string) (err error) {
		info, err = lstatat(dirfd, at)
		return err
	})
	if err != nil {
		info = Info{}
	}
	return info, wrap(OpLstat, name, err)
}

// Sync makes the directory's entries durable, which syncing a file does not
// (fsync(2)). It returns EINVAL or ENOTSUP where that is unsupported.
func (d *dirHandle) Sync() error { return d.sync(OpSyncDir) }

// openDirectory opens the directory at name, which must not be a symlink.
func openDirectory(dirfd int, name string) (int, error) {
	fd, err := retryFD(func() (int, error) {
		return unix.Openat(dirfd, name, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	})
	if err != nil {
		return -1, explain(dirfd, name, fs.ModeDir, err)
	}
	return fd, nil
}
