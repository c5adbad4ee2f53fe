//go:build unix

package disk

import (
	"errors"
	"fmt"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/fsguard"
)

// Snapshot is one revision and its objects, for reading after the transfer lock
// is released. It holds a shared flock on objects/, which keeps Collect from
// deleting anything. Commits continue meanwhile.
type Snapshot struct {
	State     *State // with an index reader of its own
	Objects   fsguard.Dir
	Now       core.Instant
	Confirmed bool
	Owner     *Owner
}

// WithOwnReader returns a copy of st that reads its index through the
// snapshot's descriptor, with a separate cache.
func (h *Snapshot) WithOwnReader(st *State) *State {
	own := *st
	own.Tree = st.Tree.CloneWith(NewIndexReader(func() fsguard.Dir { return h.Objects }))
	return &own
}

// Release lets Collect delete again. It may be called on nil.
func (h *Snapshot) Release() {
	if h != nil {
		_ = h.Objects.Unlock() // a forked child may still share the descriptor
		_ = h.Objects.Close()  // only read
	}
}

// ShareObjects opens objects/ with a shared flock. It returns ErrBusy if
// Collect holds that lock, which only a reader without the transfer lock can
// see.
func (p *Handles) ShareObjects() (fsguard.Dir, error) {
	objects, err := p.Objects.OpenDir(".")
	if err != nil {
		return nil, err
	}
	free, err := objects.TryLock(fsguard.Shared)
	if err = LockError(err); err == nil && !free {
		err = fmt.Errorf("garbage collection is running in %s/: %w", ObjectsDir, ErrBusy)
	}
	if err != nil {
		return nil, errors.Join(err, objects.Close())
	}
	return objects, nil
}

// OwnObjects tries to lock objects/ exclusively. It reports false while a
// snapshot exists. The caller holds the transfer lock exclusively.
func (p *Handles) OwnObjects() (bool, error) {
	free, err := p.Objects.TryLock(fsguard.Exclusive)
	return free, LockError(err)
}

// ReferencedObjects returns every object that st refers to. It reads all its messages.
func ReferencedObjects(st *State) (map[Token]bool, error) {
	segments, err := st.IndexObjects()
	if err != nil {
		return nil, err
	}
	named := map[Token]bool{}
	for name := range segments {
		named[name] = true
	}
	return named, st.View(func(tx *core.Tx) error {
		for m := range tx.Messages {
			for p := range m.Payloads {
				named[RefOf(p).Object] = true
			}
		}
		return nil
	})
}
