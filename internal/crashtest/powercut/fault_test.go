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
	var o holdfast.Options
	option(&o, "FS").Set(reflect.ValueOf(&faultFS{FS: fsguard.OS(), instead: instead}))
	return &o
}

// tinyIndex returns options for a store that flushes and compacts its index in
// every commit.
func tinyIndex() *holdfast.Options {
	var o holdfast.Options
	for name, n := range map[string]int64{
		"BufferBytes": 1, "MaxBufferBytes": 1, "BlockBytes": 300, "SegmentBytes": 400, "Fanout": 16, "StepSegments": 12,
	} {
		option(&o, "Index").FieldByName(name).SetInt(n)
	}
	return &o
}

// option makes one of o's options for tests settable. The public API deliberately
// has no way to replace the filesystem or the index thresholds.
func option(o any, name string) reflect.Value {
	field := reflect.ValueOf(o).Elem().FieldByName("seam").FieldByName(name)
	return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem()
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
