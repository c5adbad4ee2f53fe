//go:build unix

package fsguard

import (
	"cmp"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

// A pathDir is a directory of Paths.
type pathDir struct{ dirHandle }

// newPathDir takes ownership of fd, closing it on error.
func newPathDir(fd int, name, path string, nofollow bool) (*pathDir, error) {
	d := &pathDir{dirHandle{descriptor: newDescriptor(fd, name), path: path, nofollow: nofollow}}
	info, err := d.Info()
	if err != nil {
		d.file.Close()
		return nil, err
	}
	d.identity = info.Identity
	return d, nil
}

// OpenDir opens name with O_NOFOLLOW and O_DIRECTORY.
func (d *pathDir) OpenDir(name string) (Dir, error) {
	open := d.reopen
	if name != "." {
		open = func() (*pathDir, error) {
			fd, err := d.atFD(name, openDirectory)
			if err != nil {
				return nil, err
			}
			return newPathDir(fd, name, join(d.path, name), true)
		}
	}
	sub, err := open()
	if err != nil {
		return nil, wrap(OpOpenDir, name, err)
	}
	return sub, nil
}

// reopen opens a new description of d, or returns ErrMoved.
func (d *pathDir) reopen() (*pathDir, error) {
	var same *pathDir
	err := d.control(func(int) (err error) { // keep d open so its inode is not reused
		same, err = openRoot(d.path)
		if err != nil {
			return cmp.Or(d.inPlace(), err)
		}
		if same.identity != d.identity {
			err = ErrMoved
		} else if d.nofollow {
			err = d.inPlace() // openRoot may have followed a symlink
		}
		if err != nil {
			same.file.Close()
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	same.name = "."
	same.nofollow = d.nofollow
	return same, nil
}

// ReadDir reopens the directory so that concurrent calls share no offset.
func (d *pathDir) ReadDir() ([]string, error) {
	list, err := d.reopen()
	if err != nil {
		return nil, wrap(OpReadDir, d.name, err)
	}
	defer list.Close()
	names, err := list.file.Readdirnames(-1)
	if err != nil {
		return nil, wrap(OpReadDir, d.name, err)
	}
	slices.Sort(names)
	return names, nil
}

// WriteFile matches osDir.WriteFile. It cannot use renameio, which without a
// root cleans the path and so misreads "symlink/..".
func (d *pathDir) WriteFile(name string, data []byte) error {
	return wrap(OpWriteFile, name, d.at(name, func(dirfd int, at string) error {
		fd, temp, err := d.createTemp(name)
		if err != nil {
			return err
		}
		if err := writeAndClose(newDescriptor(fd, temp).file, data); err != nil {
			_ = unix.Unlinkat(dirfd, temp, 0) // cleanup; err is the cause
			return err
		}
		if err := replaceFile(dirfd, temp, at); err != nil {
			_ = unix.Unlinkat(dirfd, temp, 0)
			return err
		}
		return nil
	}))
}

// writeAndClose writes and syncs data. It always closes f.
func writeAndClose(f *os.File, data []byte) error {
	if _, err := f.Write(data); err != nil {
		_ = f.Close() // err is the cause
		return err
	}
	if err := f.Sync(); err != nil {
		_ = f.Close()
		return err
	}
	return f.Close()
}

func (d *pathDir) createTemp(name string) (fd int, temp string, err error) {
	prefix := join(d.path, "."+name)
	for range 10_000 {
		temp = prefix + strconv.FormatInt(rand.Int64(), 10)
		fd, err = createFile(unix.AT_FDCWD, temp)
		if err != unix.EEXIST {
			break
		}
	}
	return fd, temp, err
}

// replaceFile renames temp to name. If name is a directory it returns EEXIST on
// every system.
func replaceFile(dirfd int, temp, name string) error {
	err := unix.Renameat(dirfd, temp, dirfd, name)
	if err != nil {
		if info, lerr := lstatat(dirfd, name); lerr == nil && info.Mode.IsDir() {
			return unix.EEXIST
		}
	}
	return err
}
