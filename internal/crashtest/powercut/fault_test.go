//go:build linux

package powercut

import (
	"reflect"
	"sync/atomic"

	"example.com/holdfast/internal/fsguard"
	holdfast "example.com/holdfast/v2"
)

// replaceCommitSync returns options for a store that calls instead in place of
// the directory fsync that follows a rename.
func replaceCommitSync(instead func() error) *holdfast.Options {
	// The public API deliberately has no way to replace the filesystem, so set
	// the unexported field of that type.
	var o holdfast.Options
	for _, field := range reflect.ValueOf(&o).Elem().Fields() {
		if field.Type() == reflect.TypeFor[fsguard.FS]() {
			*(*fsguard.FS)(field.Addr().UnsafePointer()) = &faultFS{FS: fsguard.OS(), instead: instead}
			return &o
		}
	}
	panic("holdfast.Options has no fsguard.FS field")
}

type faultFS struct {
	fsguard.FS
	instead func() error
	renamed atomic.Bool
}

func (f *faultFS) OpenRoot(path string) (fsguard.Dir, error) { return f.wrap(f.FS.OpenRoot(path)) }

func (f *faultFS) wrap(d fsguard.Dir, err error) (fsguard.Dir, error) {
	if err != nil {
		return nil, err
	}
	return &faultDir{d, f}, nil
}

type faultDir struct {
	fsguard.Dir
	fs *faultFS
}

func (d *faultDir) OpenDir(name string) (fsguard.Dir, error) { return d.fs.wrap(d.Dir.OpenDir(name)) }

func (d *faultDir) Rename(oldName, newName string) error {
	d.fs.renamed.Store(true)
	return d.Dir.Rename(oldName, newName)
}

func (d *faultDir) Sync() error {
	if d.fs.renamed.Swap(false) {
		return d.fs.instead()
	}
	return d.Dir.Sync()
}
