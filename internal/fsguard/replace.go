//go:build unix

package fsguard

import (
	"github.com/google/renameio/v2"
	"golang.org/x/sys/unix"
)

// WriteFile syncs the content before the rename, so a crash leaves the old file
// or the complete new one. Names over 235 bytes make the temporary name too
// long (ENAMETOOLONG). renameio.WriteFile is avoided because it would copy the
// old file's permissions.
func (d *osDir) WriteFile(name string, data []byte) error {
	return wrap(OpWriteFile, name, d.at(name, func(int, string) error {
		temp, err := renameio.NewPendingFile(name,
			renameio.WithRoot(d.root), renameio.WithStaticPermissions(fileMode))
		if err != nil {
			return err
		}
		defer temp.Cleanup()
		if _, err := temp.Write(data); err != nil {
			return err
		}
		return temp.CloseAtomicallyReplace()
	}))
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
