//go:build unix

package migrate

import (
	"errors"
	"path/filepath"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	v1 "example.com/holdfast/v1"
)

// storeDir is the namespace directory of a v2 store; see docs/format-v2.md.
const storeDir = filestore.StoreDir

// checkDisjoint returns errInStore if store is anywhere below one of dirs.
func checkDisjoint(store string, dirs ...string) error {
	for _, dir := range dirs {
		if inside(store, dir) {
			return &DirectoryError{Dir: dir, What: errInStore, Why: "the store " + store + " is inside it"}
		}
	}
	return nil
}

// inside reports whether path is below dir, following symlinks. It returns
// false for a path that it cannot resolve; opening that path reports the error.
func inside(path, dir string) bool {
	if dir == "" {
		return false
	}
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return false
	}
	dir, err = filepath.EvalSymlinks(dir)
	if err != nil {
		return false
	}
	dir, err = filepath.Abs(dir)
	if err != nil {
		return false
	}
	rel, err := filepath.Rel(dir, path)
	return err == nil && rel != "." && filepath.IsLocal(rel)
}

// checkPlaces returns errInStore if a directory is a v2 store, is inside one or
// directly contains one. Deleting the v1 directory must not delete a store.
func checkPlaces(dirs ...string) error {
	fsys := fsguard.OS()
	for _, dir := range dirs {
		if dir == "" {
			continue
		}
		path, err := filepath.Abs(dir)
		if err != nil {
			return err
		}
		if real, err := filepath.EvalSymlinks(path); err == nil {
			path = real // otherwise OpenSource reports the error
		}
		for at := path; ; at = filepath.Dir(at) {
			// Ignore errors: an Android app cannot read its parent directories.
			if _, err := fsys.Stat(filepath.Join(at, storeDir)); err == nil {
				why := "it is inside the store " + at
				if at == path {
					why = "it is a store"
				}
				return &DirectoryError{Dir: dir, What: errInStore, Why: why}
			}
			if at == filepath.Dir(at) {
				break
			}
		}
		d, err := fsys.OpenRoot(path)
		if err != nil {
			continue // OpenSource reports the error
		}
		names, err := d.ReadDir()
		if err := errors.Join(err, d.Close()); err != nil {
			return &v1.SourceError{Dir: path, Err: err}
		}
		for _, name := range names {
			if _, err := fsys.Stat(filepath.Join(path, name, storeDir)); err == nil {
				return &DirectoryError{Dir: dir, What: errInStore, Why: "the store " + name + " is inside it"}
			}
		}
	}
	return nil
}
