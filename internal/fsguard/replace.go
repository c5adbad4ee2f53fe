//go:build unix

package fsguard

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"

	"github.com/google/renameio/v2"
	"golang.org/x/sys/unix"
)

// WriteFile opens an os.Root for renameio. No other method needs one, so d does
// not keep it.
func (d *osDir) WriteFile(name string, data []byte) error {
	return wrap(OpWriteFile, name, d.at(name, func(dirfd int, _ string) error {
		root, err := d.openAsRoot(d.openedPath())
		if err == ErrMoved {
			// On Linux, this link leads to the directory wherever it is now.
			root, err = d.openAsRoot("/proc/self/fd/" + strconv.Itoa(dirfd))
		}
		if err != nil {
			return err
		}
		defer root.Close() // it holds no data
		return replaceFile(name, data, renameio.WithRoot(root))
	}))
}

// openAsRoot opens path, or returns ErrMoved if that is not d. Package os cannot
// make a Root from a descriptor.
func (d *osDir) openAsRoot(path string) (*os.Root, error) {
	// With "/." the kernel rejects a FIFO without opening it, which would block.
	root, err := os.OpenRoot(path + "/.")
	if errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.ELOOP) {
		return nil, ErrMoved
	}
	if err != nil {
		return nil, err
	}
	if err := d.checkSame(root); err != nil {
		_ = root.Close() // err is the cause
		return nil, err
	}
	return root, nil
}

// checkSame returns ErrMoved unless root and d are one directory.
func (d *osDir) checkSame(root *os.Root) error {
	held, err := d.file.Stat()
	if err != nil {
		return err
	}
	opened, err := root.Stat(".")
	if err != nil {
		return err
	}
	if !os.SameFile(held, opened) {
		return ErrMoved
	}
	return nil
}

// WriteFile uses no os.Root, because that needs descriptor-relative calls.
func (d *pathDir) WriteFile(name string, data []byte) error {
	return wrap(OpWriteFile, name, d.at(name, func(int, string) error {
		// renameio cleans the path, which would misread "symlink/..".
		dir, err := filepath.EvalSymlinks(d.path)
		if err != nil {
			return err
		}
		return replaceFile(join(dir, name), data, renameio.WithTempDir(dir))
	}))
}

// replaceFile creates a temporary file at place, writes, syncs and closes it,
// and renames it to path. A crash leaves the old file or the complete new one.
// It does not sync the directory. Names over 235 bytes make the temporary name
// too long (ENAMETOOLONG).
//
// renameio.WriteFile would copy the old file's permissions. The mode is set with
// fchmod, which Android allows.
func replaceFile(path string, data []byte, place renameio.Option) error {
	temp, err := renameio.NewPendingFile(path, place, renameio.WithStaticPermissions(fileMode))
	if err != nil {
		return err
	}
	defer temp.Cleanup() // does nothing after the rename
	if _, err := temp.Write(data); err != nil {
		return err
	}
	return temp.CloseAtomicallyReplace()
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
