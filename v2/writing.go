//go:build unix

package holdfast

import (
	"errors"
	"io/fs"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/disk"
)

// A writing is everything that one commit has put on the disk before its commit point.
type writing struct {
	p       *disk.Handles
	temp    string        // the name of the file that becomes state.json
	file    disk.Unsynced // that file
	made    []disk.Object
	open    []disk.Unsynced
	targets []fsguard.Syncer
	syncs   int // that succeeded

}

// write creates the objects and the temporary state file, without syncing them.
func (w *writing) write(objects []disk.Object, state []byte) error {
	for _, o := range objects {
		u, err := disk.WriteObject(w.p.Objects, o)
		if !errors.Is(err, fs.ErrExist) { // else it is another's
			w.made = append(w.made, o)
		}
		w.open = append(w.open, u)
		if err != nil {
			return err
		}
		w.targets = append(w.targets, u.File, u.Dir)
	}
	if len(objects) > 0 {
		w.targets = append(w.targets, w.p.Objects)
	}
	var err error
	if w.file.File, err = w.p.Namespace.Create(w.temp); err != nil {
		return err
	}
	w.targets = append(w.targets, w.file.File)
	_, err = w.file.File.WriteAt(state, 0)
	return err
}

// sync makes durable what was written.
func (w *writing) sync(s *Store) error {
	if err := s.fs.SyncAll(w.targets...); err != nil {
		w.p.Poisoned = true
		return disk.SyncError(err)
	}
	w.syncs += len(w.targets)
	return nil
}

func (w *writing) closeObjects() {
	for _, u := range w.open {
		u.Close()
	}
	w.open = nil
}

// drop takes back what was written before a commit point that did not come. What cannot
// be removed stays: temps go with Recover, objects are orphans.
func (w *writing) drop() {
	w.file.Close()
	w.closeObjects()
	_ = w.p.Namespace.Remove(w.temp)
	for _, o := range w.made {
		disk.RemoveObject(w.p.Objects, o.Name, o.File)
	}
}
