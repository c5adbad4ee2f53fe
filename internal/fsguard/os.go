//go:build unix

package fsguard

import (
	"errors"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// OS returns the operating system's filesystem. It keeps no state.
func OS() FS { return osFS{} }

type osFS struct{}

func (osFS) OpenRoot(path string) (Dir, error) {
	fd, err := openPath(path)
	if err != nil {
		return nil, wrap(OpOpenRoot, path, rootError(path, err))
	}
	return newOSDir(fd, nil, path), nil
}

// openPath opens a directory, following symlinks. It appends "/." so that the
// kernel rejects a non-directory without opening it, which would block on a FIFO.
func openPath(path string) (int, error) {
	if path == "" {
		return -1, unix.ENOENT // matches open(2)
	}
	return retryFD(func() (int, error) {
		return unix.Openat(unix.AT_FDCWD, path+"/.", unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	})
}

// rootError maps ENOTDIR to ErrNotPlain if the last component caused it.
func rootError(path string, err error) error {
	if errors.Is(err, unix.ENOTDIR) {
		if info, serr := fstatat(unix.AT_FDCWD, path, 0); serr == nil && !info.Mode.IsDir() {
			return ErrNotPlain
		}
	}
	return err
}

func (osFS) Stat(path string) (Info, error) {
	info, err := fstatat(unix.AT_FDCWD, path, 0)
	return info, wrap(OpStat, path, err)
}

// maxSyncs limits concurrent syncs, each of which blocks an OS thread.
const maxSyncs = 32

// SyncAll syncs in no particular order on up to maxSyncs goroutines, including
// the caller's.
func (osFS) SyncAll(targets ...Syncer) error {
	if len(targets) == 0 {
		return nil
	}
	errs := make([]error, len(targets))
	var last atomic.Int64 // index of the last target started
	work := func() {
		for i := last.Add(1); i < int64(len(targets)); i = last.Add(1) {
			errs[i] = targets[i].Sync()
		}
	}
	var wg sync.WaitGroup
	for range min(len(targets), maxSyncs) - 1 {
		wg.Go(work)
	}
	errs[0] = targets[0].Sync()
	work()
	wg.Wait()
	return errors.Join(errs...)
}

// CloseLater closes f, which must have no unsynced data, on a goroutine of wg.
// A file of another FS is closed at once, which keeps simulations deterministic.
func CloseLater(f File, wg *sync.WaitGroup) {
	closeFile := func() { _ = f.Close() } // an error cannot lose data
	if _, ok := f.(*osFile); ok {
		wg.Go(closeFile)
	} else {
		closeFile()
	}
}
