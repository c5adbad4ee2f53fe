//go:build unix

package inject

import (
	"errors"
	"sync"

	"example.com/holdfast/internal/fsguard"
)

// An FSFault is one way in which a filesystem misbehaves. The zero value
// injects nothing. The steps inside Dir.WriteFile are not affected.
type FSFault string

const (
	// DropFileSync makes File.Sync succeed without syncing.
	DropFileSync FSFault = "dropped file fsync"
	// DropDirSync makes Dir.Sync succeed without syncing.
	DropDirSync FSFault = "dropped directory fsync"
	// EarlyRename postpones File.Sync until just after the next Dir.Rename,
	// or until the file is closed.
	EarlyRename FSFault = "rename before fsync"
	// NonAtomicRename makes Dir.Rename remove its target first.
	NonAtomicRename FSFault = "non-atomic rename"
	// RenameByLink replaces Dir.Rename with a hard link and leaves the old
	// name behind.
	RenameByLink FSFault = "hard link instead of rename"
	// IgnoreSyncError makes File.Sync and Dir.Sync hide their errors.
	IgnoreSyncError FSFault = "ignored fsync error"
	// RetrySync repeats a failed File.Sync and trusts the second result.
	RetrySync FSFault = "retried fsync"
	// NoLock grants every file lock without taking it.
	NoLock FSFault = "no lock"
	// NoUnlock makes File.Unlock keep the lock.
	NoUnlock FSFault = "lock never released"
)

// Wrap returns inner with the fault injected.
func (f FSFault) Wrap(inner fsguard.FS) fsguard.FS {
	if f == "" {
		return inner
	}
	return &faultFS{FS: inner, fault: f}
}

type faultFS struct {
	fsguard.FS
	fault     FSFault
	postponed sync.Map // set of fsguard.File whose Sync EarlyRename has delayed
}

func (fs *faultFS) OpenRoot(path string) (fsguard.Dir, error) {
	return fs.dir(fs.FS.OpenRoot(path))
}

func (fs *faultFS) dir(d fsguard.Dir, err error) (fsguard.Dir, error) {
	if err != nil {
		return nil, err
	}
	return &dir{d, fs}, nil
}

func (fs *faultFS) file(f fsguard.File, err error) (fsguard.File, error) {
	if err != nil {
		return nil, err
	}
	return &file{f, fs}, nil
}

// syncPostponed performs the Sync of f if it was postponed.
func (fs *faultFS) syncPostponed(f fsguard.File) error {
	if _, ok := fs.postponed.LoadAndDelete(f); ok {
		return f.Sync()
	}
	return nil
}

type dir struct {
	fsguard.Dir
	fs *faultFS
}

func (d *dir) OpenDir(name string) (fsguard.Dir, error)    { return d.fs.dir(d.Dir.OpenDir(name)) }
func (d *dir) Create(name string) (fsguard.File, error)    { return d.fs.file(d.Dir.Create(name)) }
func (d *dir) Open(name string) (fsguard.File, error)      { return d.fs.file(d.Dir.Open(name)) }
func (d *dir) OpenWrite(name string) (fsguard.File, error) { return d.fs.file(d.Dir.OpenWrite(name)) }

func (d *dir) Move(oldName string, to fsguard.Dir, newName string) error {
	return d.Dir.Move(oldName, to.(*dir).Dir, newName)
}

func (d *dir) MoveNew(oldName string, to fsguard.Dir, newName string) error {
	return d.Dir.MoveNew(oldName, to.(*dir).Dir, newName)
}

func (d *dir) Link(oldName string, to fsguard.Dir, newName string) error {
	return d.Dir.Link(oldName, to.(*dir).Dir, newName)
}

func (d *dir) Rename(oldName, newName string) error {
	if d.fs.fault == NonAtomicRename || d.fs.fault == RenameByLink {
		_ = d.Remove(newName) // the target need not exist
	}
	if d.fs.fault == RenameByLink {
		return d.Link(oldName, d, newName)
	}
	err := d.Dir.Rename(oldName, newName)
	for f := range d.fs.postponed.Range {
		err = errors.Join(err, d.fs.syncPostponed(f.(fsguard.File)))
	}
	return err
}

func (d *dir) Sync() error {
	switch d.fs.fault {
	case DropDirSync:
	case IgnoreSyncError:
		_ = d.Dir.Sync()
	default:
		return d.Dir.Sync()
	}
	return nil
}

type file struct {
	fsguard.File
	fs *faultFS
}

func (f *file) Sync() error {
	switch f.fs.fault {
	case DropFileSync:
	case EarlyRename:
		f.fs.postponed.Store(f.File, true)
	case IgnoreSyncError:
		_ = f.File.Sync()
	case RetrySync:
		if f.File.Sync() != nil {
			return f.File.Sync()
		}
	default:
		return f.File.Sync()
	}
	return nil
}

func (f *file) Close() error {
	return errors.Join(f.fs.syncPostponed(f.File), f.File.Close())
}

func (f *file) Lock(mode fsguard.LockMode) error {
	if f.fs.fault == NoLock {
		return nil
	}
	return f.File.Lock(mode)
}

func (f *file) TryLock(mode fsguard.LockMode) (bool, error) {
	if f.fs.fault == NoLock {
		return true, nil
	}
	return f.File.TryLock(mode)
}

func (f *file) Unlock() error {
	if f.fs.fault == NoUnlock {
		return nil
	}
	return f.File.Unlock()
}
