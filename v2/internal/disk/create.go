//go:build unix

package disk

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
)

// LockWithin locks a store's root directory. Create holds that lock while it
// runs. If ctx ends first, the caller must close root.
func LockWithin(ctx context.Context, root fsguard.Dir, mode fsguard.LockMode) error {
	if free, err := root.TryLock(mode); free || err != nil {
		return LockError(err)
	}
	if ctx.Done() == nil {
		return LockError(root.Lock(mode))
	}
	locked := make(chan error, 1)
	go func() { locked <- root.Lock(mode) }()
	select {
	case err := <-locked:
		return LockError(err)
	case <-ctx.Done():
		return fmt.Errorf("waiting for a running Create: %w", ctx.Err())
	}
}

// MakeRoot syncs the entry of dir in its parent. If fresh is set, it first
// creates a missing dir. Without that sync, a power loss could remove the whole
// store.
func MakeRoot(fsys fsguard.FS, dir string, fresh bool) (made bool, err error) {
	parent, err := fsys.OpenRoot(filepath.Dir(dir))
	if err != nil {
		if _, e := fsys.Stat(dir); e == nil && (errors.Is(err, unix.EACCES) || errors.Is(err, unix.EPERM)) {
			return false, nil // the parent is not readable, as on Android
		}
		return false, err
	}
	defer parent.Close()
	switch _, err := fsys.Stat(dir); {
	case errors.Is(err, fs.ErrNotExist) && !fresh:
		return false, fmt.Errorf("%s: %w: %w", dir, queue.ErrNoStore, err)
	case errors.Is(err, fs.ErrNotExist):
		err := parent.Mkdir(filepath.Base(dir))
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return false, err
		}
		made = err == nil
	case err != nil:
		return false, err
	}
	if err := parent.Sync(); err != nil {
		if made { // an entry whose sync failed must not be found and trusted next time
			err = errors.Join(err, parent.RemoveDir(filepath.Base(dir)))
		}
		return false, SyncError(err)
	}
	return made, nil
}

// RemoveRoot removes an empty directory that MakeRoot created.
func RemoveRoot(fsys fsguard.FS, dir string) {
	if parent, err := fsys.OpenRoot(filepath.Dir(dir)); err == nil {
		_ = parent.RemoveDir(filepath.Base(dir)) // a leftover empty directory is harmless
		_ = parent.Close()                       // it holds no data
	}
}

// CreateSynced creates a file, fills it and syncs it. The caller syncs the
// directory.
func CreateSynced(in fsguard.Dir, name string, fill func(fsguard.File) error) error {
	f, err := in.Create(name)
	if err != nil {
		return err
	}
	if err := fill(f); err != nil {
		return errors.Join(err, f.Close())
	}
	err = f.Sync()
	return errors.Join(err, f.Close())
}

// AwaitComplete waits for a running creation, then calls
// CheckComplete.
func AwaitComplete(ctx context.Context, fsys fsguard.FS, dir string, allowUnsafe, readOnly bool) error {
	root, err := OpenRoot(fsys, dir, allowUnsafe, readOnly)
	if err != nil {
		return err
	}
	defer root.Close()
	if err := LockWithin(ctx, root, fsguard.Shared); err != nil {
		return err
	}
	return CheckComplete(root, dir)
}

// CheckComplete returns an error if a part of the store is missing. A namespace
// without a state and without objects is an interrupted creation. Any other gap
// is corruption, unless only the lock file or an unused objects/ is missing. The
// caller holds the root's lock.
func CheckComplete(root fsguard.Dir, dir string) error {
	space, err := OpenDir(root, NamespaceDir)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s: %w", dir, queue.ErrNoStore)
	}
	if err != nil {
		return err
	}
	defer space.Close()
	_, err = space.Lstat(StateFile)
	if errors.Is(err, fs.ErrNotExist) {
		if err := checkUnused(space); err != nil {
			return err
		}
		return fmt.Errorf("%s: %w", dir, ErrInterruptedInit)
	}
	if err != nil {
		return err
	}
	var unused error // reported last, because its cure needs the lock file
	for _, name := range []string{FormatFile, ObjectsDir, LockFile} {
		switch _, err := space.Lstat(name); {
		case errors.Is(err, fs.ErrNotExist) && name == ObjectsDir:
			if err := checkNoObjectsNeeded(space); err != nil {
				return err
			}
			unused = &DirMissingError{ObjectsDir}
		case errors.Is(err, fs.ErrNotExist) && name == LockFile:
			return fmt.Errorf("%s: %w", dir, ErrLockMissing)
		case errors.Is(err, fs.ErrNotExist):
			return &CorruptError{File: name, Offset: -1, Reason: "missing"}
		case err != nil:
			return err
		}
	}
	return unused
}

// checkUnused verifies that a namespace without a state holds only what
// creation writes before the state.
func checkUnused(space fsguard.Dir) error {
	names, err := space.ReadDir()
	if err != nil {
		return err
	}
	for _, name := range names {
		switch name {
		case ObjectsDir, HoldersDir:
			d, err := OpenDir(space, name)
			if err != nil {
				return err
			}
			inside, err := d.ReadDir()
			if err := errors.Join(err, d.Close()); err != nil {
				return err
			}
			if len(inside) > 0 {
				return &CorruptError{File: StateFile, Offset: -1, Reason: "missing, although " + name + "/ contains " + inside[0]}
			}
			continue
		case FormatFile, LockFile:
		default:
			if !IsTemp(name) && !IsReserve(name) {
				return &CorruptError{File: StateFile, Offset: -1, Reason: "missing, and the directory contains an unexpected file: " + name}
			}
		}
		info, err := space.Lstat(name)
		if err != nil {
			return err
		}
		if err := CheckPlain(name, info); err != nil {
			return err
		}
	}
	return nil
}

// RemoveIncomplete removes an interrupted creation. Nothing is reused, because
// a failed fsync may have caused the interruption, and a later fsync would not
// repair that.
func RemoveIncomplete(root fsguard.Dir) error {
	space, err := OpenDir(root, NamespaceDir)
	if err != nil {
		return err
	}
	names, err := space.ReadDir()
	for _, name := range names {
		if name == ObjectsDir || name == HoldersDir {
			err = errors.Join(err, space.RemoveDir(name))
		} else {
			err = errors.Join(err, space.Remove(name))
		}
	}
	if err := errors.Join(err, space.Close()); err != nil {
		return err
	}
	return root.RemoveDir(NamespaceDir)
}

// WriteFirstState completes a new namespace. It writes state.json last, because
// that file marks the store as created.
func WriteFirstState(space fsguard.Dir, st *State) error {
	text, err := EncodeState(nil, st)
	if err != nil {
		return err
	}
	if err := space.WriteFile(FormatFile, EncodeFormat(st.Store)); err != nil {
		return err
	}
	if err := space.Sync(); err != nil {
		return err
	}
	if err := space.WriteFile(StateFile, text); err != nil {
		return err
	}
	return space.Sync()
}
