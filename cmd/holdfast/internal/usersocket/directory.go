//go:build unix

package usersocket

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// A socket's path is PARENT/.holdfast-socket-RANDOM/socket. The dot keeps it out
// of a job's "rm -r $TMPDIR/*".
const (
	namePrefix = ".holdfast-socket-"
	socketName = "socket"
)

// maxPath is the kernel's limit on the path of a socket.
const maxPath = len(syscall.RawSockaddrUnix{}.Path) - 1

// A directory is an open directory that only the current user can enter. A
// listener locks its directory before it creates the socket, so a socket in an
// unlocked directory was left by a process that died.
type directory struct{ *os.File }

// createDirectory returns a new, locked directory under parent.
func createDirectory(parent string) (*directory, error) {
	parent, err := filepath.Abs(parent) // a client may have another working directory
	if err != nil {
		return nil, err
	}
	path, err := os.MkdirTemp(parent, namePrefix)
	if err != nil {
		return nil, err
	}
	if err := overrideUmask(path); err != nil {
		return nil, errors.Join(err, os.Remove(path))
	}
	dir, err := openDirectory(path)
	if err != nil {
		return nil, errors.Join(err, os.Remove(path))
	}
	if err := dir.lock(); err != nil {
		dir.remove()
		return nil, err
	}
	return dir, nil
}

// overrideUmask gives the owner of a new directory or socket any permissions that
// the umask has taken away.
func overrideUmask(path string) error {
	info, err := os.Lstat(path)
	if err != nil || info.Mode().Perm()&0o700 == 0o700 {
		return err
	}
	return os.Chmod(path, 0o700)
}

// openDirectory refuses a symbolic link and a directory that is not private.
func openDirectory(path string) (*directory, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0)
	if errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Errorf("%s %w: %w", path, ErrOtherUser, fs.ErrPermission)
	}
	if err != nil {
		return nil, err
	}
	if err := checkPrivate(f); err != nil {
		f.Close()
		return nil, err
	}
	return &directory{f}, nil
}

func checkPrivate(f *os.File) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if owner := info.Sys().(*syscall.Stat_t).Uid; owner != uint32(os.Geteuid()) {
		return fmt.Errorf("%s %w (uid %d)", f.Name(), ErrOtherUser, owner)
	}
	if mode := info.Mode().Perm(); mode&0o077 != 0 {
		return fmt.Errorf("other users can access %s (mode %04o)", f.Name(), mode)
	}
	return nil
}

func (d *directory) lock() error {
	return os.NewSyscallError("flock", syscall.Flock(int(d.Fd()), syscall.LOCK_EX|syscall.LOCK_NB))
}

// shortPath returns a path to the entry name for bind and connect. If the plain
// path is too long for them, it leads through d's descriptor, which needs Linux's
// /proc.
func (d *directory) shortPath(name string) string {
	if path := filepath.Join(d.Name(), name); len(path) <= maxPath {
		return path
	}
	return fmt.Sprintf("/proc/self/fd/%d/%s", d.Fd(), name)
}

// remove deletes the socket and the directory, and closes d. It ignores errors,
// because what remains does no harm.
func (d *directory) remove() {
	defer d.Close()
	// If the directory has been deleted, another user may have taken its name.
	own, errOwn := d.Stat()
	now, errNow := os.Lstat(d.Name())
	if errOwn != nil || errNow != nil || !os.SameFile(own, now) {
		return
	}
	os.Remove(filepath.Join(d.Name(), socketName))
	os.Remove(d.Name())
}

// RemoveAbandoned deletes the sockets and directories that the current user's
// killed listeners have left under parent. It skips what it cannot examine.
func RemoveAbandoned(parent string) {
	// Without O_DIRECTORY, a FIFO that another user has put there would block.
	f, err := os.OpenFile(parent, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return
	}
	defer f.Close()
	for {
		// Read in batches, because other users decide how many entries there are.
		names, err := f.Readdirnames(256)
		if err != nil {
			return
		}
		for _, name := range names {
			if strings.HasPrefix(name, namePrefix) {
				removeIfAbandoned(filepath.Join(parent, name))
			}
		}
	}
}

func removeIfAbandoned(path string) {
	dir, err := openDirectory(path)
	if err != nil {
		return
	}
	// Without a socket, the directory may be new and about to be locked.
	socket, err := os.Lstat(filepath.Join(path, socketName))
	if err != nil || socket.Mode().Type() != fs.ModeSocket || dir.lock() != nil {
		dir.Close()
		return
	}
	dir.remove()
}
