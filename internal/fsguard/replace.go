//go:build unix

package fsguard

import (
	"math/rand/v2"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// WriteFile syncs the content before the rename, so a crash leaves the old file
// or the complete new one. Names over 235 bytes make the temporary name too
// long (ENAMETOOLONG).
func (d *dirHandle) WriteFile(name string, data []byte) error {
	return wrap(OpWriteFile, name, d.at(name, func(dirfd int, at string) error {
		fd, temp, err := createTemp(dirfd, strings.TrimSuffix(at, name)+"."+name)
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

// createTemp creates a file whose name is prefix and a random number.
func createTemp(dirfd int, prefix string) (fd int, temp string, err error) {
	for range 10_000 {
		temp = prefix + strconv.FormatInt(rand.Int64(), 10)
		fd, err = createFile(dirfd, temp)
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

// Remove unlinks a file. Unlike os.Root.Remove it never removes a directory.
// The removal is durable after Sync.
func (d *dirHandle) Remove(name string) error {
	return wrap(OpRemove, name, d.unlink(name, 0))
}

func (d *dirHandle) RemoveDir(name string) error {
	return wrap(OpRemoveDir, name, d.unlink(name, unix.AT_REMOVEDIR))
}

func (d *dirHandle) unlink(name string, flags int) error {
	return d.at(name, func(dirfd int, at string) error {
		return retry(func() error { return unix.Unlinkat(dirfd, at, flags) })
	})
}
