//go:build unix

package backup

import (
	"cmp"
	"errors"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/disk"
)

// entry identifies a file of a backup.
type entry struct {
	object disk.Token // unused for state.json and manifest.json
	file   string
}

func (e entry) inObject() bool { return e.file == disk.IndexFile || e.file == disk.PayloadFile }

func (e entry) path() string {
	if e.inObject() {
		return disk.ObjectsDir + "/" + e.object.String() + "/" + e.file
	}
	return e.file
}

// syncBatch is the number of objects that are synced together.
const syncBatch = 32

// output is a directory with an objects/ subdirectory that is being filled:
// either a backup or the namespace of a restored store.
type output struct {
	fsys         fsguard.FS
	dir, objects fsguard.Dir
	unsynced     []disk.Unsynced
}

// create creates a file. It is durable once sync has returned.
func (o *output) create(e entry, fill func(fsguard.File) error) error {
	if !e.inObject() {
		return disk.CreateSynced(o.dir, e.file, fill)
	}
	u, err := disk.CreateObject(o.objects, e.object, e.file)
	o.unsynced = append(o.unsynced, u)
	if err != nil {
		return err
	}
	if err := fill(u.File); err != nil {
		return err
	}
	if len(o.unsynced) == syncBatch {
		return o.syncWith()
	}
	return nil
}

func (o *output) put(e entry, data []byte) error {
	return o.create(e, func(f fsguard.File) error {
		_, err := f.WriteAt(data, 0)
		return err
	})
}

func (o *output) sync() error { return o.syncWith(o.objects, o.dir) }

// syncWith syncs the unsynced objects together with targets.
func (o *output) syncWith(targets ...fsguard.Syncer) error {
	defer o.closeUnsynced()
	for _, u := range o.unsynced {
		targets = append(targets, u.File, u.Dir)
	}
	return disk.SyncError(o.fsys.SyncAll(targets...))
}

func (o *output) closeUnsynced() {
	for _, u := range o.unsynced {
		u.Close()
	}
	o.unsynced = nil
}

func (o *output) Close() {
	o.closeUnsynced()
	for _, d := range []fsguard.Dir{o.objects, o.dir} {
		if d != nil {
			_ = d.Close() // already synced, or abandoned
		}
	}
}

func makeDir(in fsguard.Dir, name string) (fsguard.Dir, error) {
	if err := in.Mkdir(name); err != nil {
		return nil, err
	}
	return disk.OpenDir(in, name)
}

// RemoveAll removes a file or a directory tree without following symlinks.
func RemoveAll(in fsguard.Dir, name string) error {
	if in.Remove(name) == nil {
		return nil
	}
	dir, err := in.OpenDir(name)
	if err != nil {
		return err
	}
	names, err := dir.ReadDir()
	for _, child := range names {
		err = cmp.Or(err, RemoveAll(dir, child))
	}
	return errors.Join(err, dir.Close(), in.RemoveDir(name))
}
