//go:build unix

// Package emptyfile creates the empty files that a SQLite driver then opens,
// with permissions and an owner that the driver would not give them.
package emptyfile

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"example.com/holdfast/internal/fsguard"
)

// Create creates an empty file unless path exists. setUp may change its mode,
// which is 0600, and its owner. If setUp fails, nothing is created.
//
// setUp gets a temporary file, and path itself is never opened. So a crash cannot
// leave it with the wrong owner, and no close can drop the POSIX locks of a SQLite
// connection in this process.
func Create(path string, setUp func(*os.File) error) error {
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	dir, err := fsguard.OS().OpenRoot(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer dir.Close()
	f, err := os.CreateTemp(filepath.Dir(path), ".holdfast-*")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // fails after a rename
	if err := cmp.Or(setUp(f), f.Close()); err != nil {
		return err
	}
	info, err := os.Stat(f.Name())
	if err != nil {
		return err
	}
	// Android 8 kills a process that calls renameat2. A file that only this user
	// may write needs no rename: mknod creates it without opening it.
	if uid, _ := Owner(info); uid == os.Geteuid() && info.Mode()&0o022 == 0 {
		err := syscall.Mknod(path, syscall.S_IFREG|uint32(info.Mode().Perm()), 0)
		if err == nil || errors.Is(err, fs.ErrExist) {
			return nil
		}
		// Other systems than Linux allow mknod only to root.
	}
	temporary, name := filepath.Base(f.Name()), filepath.Base(path)
	err = dir.MoveNew(temporary, dir, name)
	if errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.EINVAL) {
		err = dir.Link(temporary, dir, name)
	}
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	return err
}

// Owner returns the user and group of a file.
func Owner(info fs.FileInfo) (uid, gid int) {
	stat := info.Sys().(*syscall.Stat_t)
	return int(stat.Uid), int(stat.Gid)
}

// IsMember reports whether a user is known to be in a group.
func IsMember(uid, gid int) bool {
	u, err := user.LookupId(strconv.Itoa(uid))
	if err != nil {
		return false
	}
	groups, err := u.GroupIds()
	return err == nil && slices.Contains(groups, strconv.Itoa(gid))
}
