//go:build unix

package disk

import (
	"errors"
	"io/fs"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/index"
)

// A DirMissingError reports a missing directory whose contents no record needs.
// Some tools skip empty directories when they copy a store.
type DirMissingError struct{ Name string }

func (e *DirMissingError) Error() string {
	return "the directory " + e.Name + "/ is missing, as after a copy that skips empty directories; no message is lost; " + e.Remedy()
}

// Remedy implements core.RemedyError.
func (e *DirMissingError) Remedy() string {
	return "run holdfast recover (in Go, RecoverDir) to create it again"
}

func (e *DirMissingError) Unwrap() error { return ErrDirMissing }

// checkNoObjectsNeeded returns a *CorruptError if the state refers to an object.
// It is for a store without objects/, whose state no commit can change.
func checkNoObjectsNeeded(space fsguard.Dir) error {
	needed := &CorruptError{File: ObjectsDir, Offset: -1, Reason: "missing, although records need its contents"}
	format, err := OpenFile(space.Open, FormatFile)
	if err != nil {
		return err
	}
	defer format.Close() // read-only
	noObjects := index.NewReader(func(string, int64, int64) ([]byte, error) { return nil, needed }, decodeIndexRecord)
	read, err := ReadUnlocked(&Handles{Namespace: space, Format: format}, noObjects)
	if err != nil {
		return err
	}
	if read.State.Tree.Stored().Bytes > 0 { // the index has segments
		return needed
	}
	objects, err := ReferencedObjects(read.State)
	if err == nil && len(objects) > 0 {
		return needed
	}
	return err
}

// RecreateDir creates a directory of the store durably, unless it exists. The
// caller holds the transfer lock exclusively.
func RecreateDir(h *Handles, name string) (made bool, err error) {
	if _, err := h.Namespace.Lstat(name); !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	space, err := h.Namespace.OpenDir(".") // commits must not inherit a failed fsync
	if err != nil {
		return false, err
	}
	defer space.Close()
	if err := space.Mkdir(name); err != nil {
		return false, AsFull(err)
	}
	if err := space.Sync(); err != nil {
		// An entry whose sync failed must not be found and trusted next time.
		return false, errors.Join(SyncError(err), space.RemoveDir(name))
	}
	return true, nil
}

// RecreateObjects creates objects/ for a store that CheckComplete has refused with
// ErrDirMissing. The session need not be open.
func (s *Session) RecreateObjects(now core.Instant) (made bool, err error) {
	token, err := NewToken(s.Rand)
	if err != nil {
		return false, err
	}
	h, err := openWithoutObjects(s.FS, s.Dir, s.AllowUnsafe, false)
	if err != nil {
		return false, err
	}
	defer h.Close() // releases the lock
	l, err := Acquire(h, fsguard.Exclusive)
	if err != nil {
		return false, err
	}
	// If we die before the fsync, this record makes the next writer recover first.
	// Otherwise a power loss could keep its state and drop objects/.
	if !l.Stale {
		if err := l.Sign(NewOwner(token, now)); err != nil {
			return false, AsFull(err)
		}
	}
	made, err = RecreateDir(h, ObjectsDir)
	if err == nil {
		l.Blank() // a record that remains is cleared by the next recovery
	}
	return made, err
}
