//go:build unix

package holdfast

import (
	"errors"
	"io/fs"
	"strings"
	"time"

	"example.com/holdfast/internal/fsguard"
)

// A HeldLock describes a transfer lock or .reclaim marker on disk.
type HeldLock struct {
	Lock
	ID      string // the locked entry; empty if it does not exist
	Reclaim bool   // a .reclaim marker, which blocks the lock while it exists
}

// Locks lists transfer locks and .reclaim markers, both those in use and those
// left by crashes. Age alone cannot distinguish the two.
func (s *Store) Locks() (out []HeldLock, err error) {
	err = s.queue.within(func(q fsguard.Dir) error {
		listed, ids, err := lockIDsIn(q)
		if err != nil {
			return err
		}
		out, err = s.locks(q, listed, ids)
		return err
	})
	return out, err
}

// RemoveLock removes the lock or .reclaim marker named file (see Lock.File),
// regardless of age, and returns its description. On nil the removal is
// durable. It returns ErrInvalidPath if file is not a lock name and ErrNotFound
// if it does not exist.
//
// Make sure first that the holder has exited. A live holder gets
// ErrPathMismatch only after its transition, which may have raced with another.
func (s *Store) RemoveLock(file string) (lock HeldLock, err error) {
	if !IsLockFile(file) {
		return lock, &Error{File: file, What: ErrInvalidPath, Why: "not the name of a transfer lock"}
	}
	err = s.queue.within(func(q fsguard.Dir) error {
		var exists bool
		lock, exists, err = s.heldLock(q, file)
		if err != nil {
			return err
		}
		if !exists {
			return &Error{File: file, What: ErrNotFound}
		}
		_, ids, err := lockIDsIn(q)
		if err != nil {
			return err
		}
		lock.ID = ids.of(file)
		info, _, err := lstat(q, file)
		if err != nil {
			return err
		}
		if info.Mode.IsDir() { // the npm package creates .reclaim as a directory
			err = q.RemoveDir(file)
		} else {
			err = q.Remove(file)
		}
		if err != nil {
			return err
		}
		return syncDir(q, s.queue.path)
	})
	return lock, err
}

// locks describes the locks among the listed names.
func (s *Store) locks(q fsguard.Dir, listed []string, ids lockIDs) ([]HeldLock, error) {
	var out []HeldLock
	for _, name := range listed {
		if !IsLockFile(name) {
			continue
		}
		lock, exists, err := s.heldLock(q, name)
		if err != nil {
			return nil, err
		}
		if exists {
			lock.ID = ids.of(name)
			out = append(out, lock)
		}
	}
	return out, nil
}

// heldLock describes a lock or .reclaim marker and reports whether it exists.
func (s *Store) heldLock(q fsguard.Dir, name string) (HeldLock, bool, error) {
	if strings.HasSuffix(name, reclaimSuffix) {
		info, exists, err := lstat(q, name)
		return HeldLock{Lock: s.reclaim(name, info), Reclaim: true}, exists, err
	}
	lock, err := s.lockAt(q, name)
	if errors.Is(err, fs.ErrNotExist) {
		return HeldLock{}, false, nil
	}
	return HeldLock{Lock: lock}, err == nil, err
}

// reclaim describes a .reclaim marker, dated by its modification time.
func (s *Store) reclaim(name string, info fsguard.Info) Lock {
	return s.aged(Lock{File: name, Created: time.Unix(0, info.MtimeNanos)})
}

// lockIDs maps lock file names to the IDs of existing entries.
type lockIDs map[string]string

// of returns the ID for a lock or .reclaim name, or "".
func (ids lockIDs) of(name string) string { return ids[strings.TrimSuffix(name, reclaimSuffix)] }

func lockIDsOf(listed []string, retired []Record) lockIDs {
	ids := lockIDs{}
	for _, name := range listed {
		if id, _, entry := cutEntry(name); entry {
			ids[namesOf(id).lock] = id
		}
	}
	for _, r := range retired {
		ids[namesOf(r.ID).lock] = r.ID
	}
	return ids
}

// lockIDsIn lists q and returns its names and their lockIDs.
func lockIDsIn(q fsguard.Dir) ([]string, lockIDs, error) {
	listed, err := q.ReadDir()
	if err != nil {
		return nil, nil, err
	}
	retired, err := records(q)
	if err != nil {
		return nil, nil, err
	}
	return listed, lockIDsOf(listed, retired), nil
}
