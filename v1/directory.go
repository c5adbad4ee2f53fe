//go:build unix

package holdfast

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"syscall"

	"example.com/holdfast/internal/fsguard"
)

// directory is an open handle on a directory, with the path and identity needed
// to detect that it was replaced.
type directory struct {
	fs   fsguard.FS
	path string
	id   fsguard.Identity

	dir fsguard.Dir
}

func openDirectory(fsys fsguard.FS, path string) (*directory, error) {
	if path == "" {
		return nil, fmt.Errorf("empty directory name: %w", ErrOptions)
	}
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	dir, err := fsys.OpenRoot(path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fsguard.ErrNotPlain) || errors.Is(err, syscall.ENOTDIR) {
		return nil, &Error{File: path, What: ErrNoDirectory, Why: "use OpenOrCreate to create it", Err: err}
	}
	if err != nil {
		return nil, err
	}
	info, err := dir.Info()
	if err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return &directory{fs: fsys, path: path, id: info.Identity, dir: dir}, nil
}

// reopen checks that the path still refers to d and returns a new descriptor,
// which the caller closes. The kernel reports an fsync error only once per
// descriptor, so transitions that shared one could see a false success.
func (d *directory) reopen() (fsguard.Dir, error) {
	now, err := d.fs.Stat(d.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if err != nil || now.Identity != d.id {
		return nil, &Error{File: d.path, What: ErrPathMismatch, Why: "is not the directory that was opened", Err: err}
	}
	dir, err := d.dir.OpenDir(".")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", d.path, err)
	}
	return dir, nil
}

// within calls f with a new descriptor for d.
func (d *directory) within(f func(dir fsguard.Dir) error) error {
	dir, err := d.reopen()
	if err != nil {
		return about(d.path, err)
	}
	return about(d.path, errors.Join(f(dir), dir.Close()))
}

// makeDirectory creates path and any missing parents. It syncs existing
// ancestors too, because an interrupted call may have created them.
func makeDirectory(fsys fsguard.FS, path string) error {
	path, err := filepath.Abs(path)
	if err != nil {
		return err
	}
	at := path
	var missing []string
	for {
		if _, err := fsys.Stat(at); err == nil {
			break
		} else if !errors.Is(err, fs.ErrNotExist) || at == filepath.Dir(at) {
			return err
		}
		missing = append(missing, filepath.Base(at))
		at = filepath.Dir(at)
	}
	for len(missing) > 0 {
		last := len(missing) - 1
		name := missing[last]
		missing = missing[:last]
		if err := inDirectory(fsys, at, func(d fsguard.Dir) error { return d.Mkdir(name) }); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
		at = filepath.Join(at, name)
	}
	info, err := fsys.Stat(path)
	if err != nil {
		return err
	}
	return syncAbove(fsys, path, info.UID)
}

// syncAbove syncs path and its ancestors, stopping at the first one that
// another user owns. We created nothing above that, and Android may deny
// opening it.
func syncAbove(fsys fsguard.FS, path string, owner uint32) error {
	for at := path; ; at = filepath.Dir(at) {
		info, err := fsys.Stat(at)
		if err != nil {
			return err
		}
		err = inDirectory(fsys, at, fsguard.Dir.Sync)
		if info.UID != owner && errors.Is(err, fs.ErrPermission) {
			return nil
		}
		if err != nil {
			return err
		}
		if info.UID != owner || at == filepath.Dir(at) {
			return nil
		}
	}
}

func inDirectory(fsys fsguard.FS, path string, f func(fsguard.Dir) error) error {
	dir, err := fsys.OpenRoot(path)
	if err != nil {
		return err
	}
	defer dir.Close()
	return f(dir)
}

// lstat returns the metadata of name and whether it exists. Only fs.ErrNotExist
// counts as absent.
func lstat(dir fsguard.Dir, name string) (fsguard.Info, bool, error) {
	info, err := dir.Lstat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return fsguard.Info{}, false, nil
	}
	return info, err == nil, err
}

// regular is like lstat but fails with the code otherwise if name is not a
// regular file. It allows multiple links.
func regular(dir fsguard.Dir, name string, otherwise Code) (fsguard.Info, bool, error) {
	info, exists, err := lstat(dir, name)
	if exists && !info.Mode.IsRegular() {
		return info, true, &Error{File: name, What: otherwise, Why: "not a regular file; move it out of the directory"}
	}
	return info, exists, err
}

func notPlain(err error) bool {
	return errors.Is(err, fsguard.ErrNotPlain) || errors.Is(err, fsguard.ErrSymlink) || errors.Is(err, fsguard.ErrLinked)
}
