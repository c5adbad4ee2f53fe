//go:build unix

package disk

import (
	"errors"
	"io/fs"

	"example.com/holdfast/internal/fsguard"
)

// staging holds the files that a commit writes before its rename.
type staging struct {
	handles *Handles
	fs      fsguard.FS
	temp    string       // name of the new state file
	state   fsguard.File // that file
	created []Object
	open    []Unsynced
	dirty   []fsguard.Syncer // not synced yet
	syncs   int
}

// maxOpenObjects limits the descriptors of a commit with many objects.
const maxOpenObjects = 100

// write creates the objects and the temporary state file.
func (w *staging) write(objects []Object, state []byte) (err error) {
	for _, o := range objects {
		if len(w.open) == maxOpenObjects {
			if err := w.sync(); err != nil {
				return err
			}
			w.close()
		}
		u, err := WriteObject(w.handles.Objects, o)
		if !errors.Is(err, fs.ErrExist) { // otherwise it is not ours to remove
			w.created = append(w.created, o)
		}
		w.open = append(w.open, u)
		if err != nil {
			return err
		}
		w.dirty = append(w.dirty, u.File, u.Dir)
	}
	if len(objects) > 0 {
		w.dirty = append(w.dirty, w.handles.Objects)
	}
	w.state, err = w.handles.Namespace.Create(w.temp)
	if err != nil {
		return err
	}
	w.dirty = append(w.dirty, w.state)
	_, err = w.state.WriteAt(state, 0)
	return err
}

// sync fsyncs everything written so far, concurrently.
func (w *staging) sync() error {
	if err := w.fs.SyncAll(w.dirty...); err != nil {
		w.handles.Poisoned = true
		return SyncError(err)
	}
	w.syncs += len(w.dirty)
	w.dirty = nil
	return nil
}

func (w *staging) close() {
	Unsynced{File: w.state}.Close()
	for _, u := range w.open {
		u.Close()
	}
	w.state = nil
	w.open = nil
}

// remove deletes the files of a commit that failed before its rename. Whatever
// it cannot delete is garbage for Collect.
func (w *staging) remove() {
	w.close()
	_ = w.handles.Namespace.Remove(w.temp)
	for _, o := range w.created {
		RemoveObject(w.handles.Objects, o.Name, o.File)
	}
}
