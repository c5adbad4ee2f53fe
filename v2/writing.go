//go:build unix

package holdfast

import (
	"errors"
	"io/fs"

	"example.com/holdfast/internal/fsguard"
)

// A writing is everything that one commit has put on the disk before its commit point.
type writing struct {
	p       *pins
	temp    string   // the name of the file that becomes state.json
	file    unsynced // that file
	made    []object
	open    []unsynced
	targets []fsguard.Syncer
	syncs   int // that succeeded

}

// write creates the objects and the temporary state file, without syncing them.
func (w *writing) write(objects []object, state []byte) error {
	for _, o := range objects {
		u, err := writeObject(w.p.objects, o)
		if !errors.Is(err, fs.ErrExist) { // else it is another's
			w.made = append(w.made, o)
		}
		w.open = append(w.open, u)
		if err != nil {
			return err
		}
		w.targets = append(w.targets, u.file, u.dir)
	}
	if len(objects) > 0 {
		w.targets = append(w.targets, w.p.objects)
	}
	var err error
	if w.file.file, err = w.p.space.Create(w.temp); err != nil {
		return err
	}
	w.targets = append(w.targets, w.file.file)
	_, err = w.file.file.WriteAt(state, 0)
	return err
}

// sync makes durable what was written.
func (w *writing) sync(s *Store) error {
	if err := s.fs.SyncAll(w.targets...); err != nil {
		w.p.spent = true
		return syncError(err)
	}
	w.syncs += len(w.targets)
	return nil
}

func (w *writing) closeObjects() {
	for _, u := range w.open {
		u.close()
	}
	w.open = nil
}

// drop takes back what was written before a commit point that did not come. What cannot
// be removed stays: temps go with Recover, objects are orphans.
func (w *writing) drop() {
	w.file.close()
	w.closeObjects()
	_ = w.p.space.Remove(w.temp)
	for _, o := range w.made {
		dropObject(w.p.objects, o.name, o.file)
	}
}
