//go:build unix

package holdfast

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io/fs"
	"math"
	"time"

	"example.com/holdfast/internal/fsguard"
)

// Transfer lock timing. The values match the npm package.
const (
	lockTries     = 180
	lockMinDelay  = 25 * time.Millisecond
	lockMaxDelay  = 250 * time.Millisecond
	lockFactor    = 1.1
	lockTimeout   = 45 * time.Second
	lockStaleness = 30 * time.Second
)

// A Lock describes a transfer lock.
type Lock struct {
	File    string        // its name in the queue directory
	Owner   string        // owner token; empty if unreadable
	Created time.Time     // from the lock's content, or else its modification time
	Age     time.Duration // time since Created, by the local clock
}

// Stale reports whether the lock is older than 30 s. Its holder may still be
// running.
func (l Lock) Stale() bool { return l.Age > lockStaleness }

// A transferLock is held by this process.
type transferLock struct {
	dir  fsguard.Dir
	name string
	text []byte
	file fsguard.File // kept open so that release needs no new descriptor
	id   fsguard.Identity
}

// acquire creates the lock file of n, retrying until lockTimeout after began.
// It never removes another process's lock.
func (s *Store) acquire(ctx context.Context, dir fsguard.Dir, n names, began time.Time) (*transferLock, error) {
	for try := 0; ; try++ {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		lock, err := s.tryAcquire(dir, n)
		if lock != nil || err != nil && !errors.Is(err, errBusy) {
			return lock, err
		}
		waited := s.opts.now().Sub(began)
		if try >= lockTries || waited >= lockTimeout {
			return nil, s.lockTimeoutError(dir, n, nil)
		}
		if err := s.opts.sleep(ctx, min(lockDelay(try), lockTimeout-waited)); err != nil {
			return nil, s.lockTimeoutError(dir, n, err)
		}
	}
}

// lockTimeoutError builds the error for an abandoned wait. why is the context's
// error, if any.
func (s *Store) lockTimeoutError(dir fsguard.Dir, n names, why error) error {
	held, err := s.blockingLock(dir, n)
	if err != nil {
		return errors.Join(why, err)
	}
	return &LockError{What: ErrLockTimeout, Dir: s.queue.path, Lock: held, Err: why}
}

// blockingLock describes what blocks the lock of n. A .reclaim marker takes
// precedence, since it blocks every caller.
func (s *Store) blockingLock(dir fsguard.Dir, n names) (Lock, error) {
	info, reclaimed, err := lstat(dir, n.lock+reclaimSuffix)
	if err != nil {
		return Lock{}, err
	}
	held, err := s.lockAt(dir, n.lock)
	if errors.Is(err, fs.ErrNotExist) {
		held = Lock{File: n.lock} // just released, or never created
		err = nil
		if reclaimed {
			held = s.reclaim(n.lock, info)
		}
	}
	if reclaimed {
		held.File = n.lock + reclaimSuffix
	}
	return held, err
}

// lockDelay is the pause after the try-th failure.
func lockDelay(try int) time.Duration {
	ms := math.Round(float64(lockMinDelay.Milliseconds()) * math.Pow(lockFactor, float64(try)))
	return min(lockMaxDelay, time.Duration(ms)*time.Millisecond)
}

func sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// errBusy means that the lock is held and not stale.
var errBusy = errors.New("busy")

// tryAcquire creates the lock file, or returns errBusy or ErrLockStale.
func (s *Store) tryAcquire(dir fsguard.Dir, n names) (*transferLock, error) {
	if _, exists, err := lstat(dir, n.lock+reclaimSuffix); err != nil || exists {
		return nil, cmp.Or(err, errBusy)
	}
	now := s.opts.now()
	file, err := dir.Create(n.lock)
	if errors.Is(err, fs.ErrExist) {
		return nil, s.contentionError(dir, n)
	}
	if err != nil {
		return nil, err
	}
	lock := &transferLock{dir: dir, name: n.lock, file: file}
	lock.text, _ = newRecord(now)
	if _, err := file.WriteAt(lock.text, 0); err != nil {
		// Remove the partly written lock, which would otherwise go stale.
		return nil, errors.Join(err, removeIf(dir, n.lock, file), file.Close())
	}
	info, err := file.Info()
	if err != nil {
		return nil, errors.Join(err, removeIf(dir, n.lock, file), file.Close())
	}
	lock.id = info.Identity
	if info.Links == 0 {
		return nil, errors.Join(errBusy, file.Close()) // already removed by another program
	}
	return lock, nil
}

// contentionError classifies an existing lock as busy, stale or invalid.
func (s *Store) contentionError(dir fsguard.Dir, n names) error {
	first, err := s.lockAt(dir, n.lock)
	if errors.Is(err, fs.ErrNotExist) {
		return errBusy // just released
	}
	if err != nil {
		return err
	}
	if !first.Stale() {
		return errBusy
	}
	// Read again in case the stale lock has been replaced.
	again, err := s.lockAt(dir, n.lock)
	if errors.Is(err, fs.ErrNotExist) || err == nil && (again.Owner != first.Owner || !again.Created.Equal(first.Created)) {
		return errBusy
	}
	if err != nil {
		return err
	}
	return &LockError{What: ErrLockStale, Dir: s.queue.path, Lock: again}
}

// lockAt reads the lock at name.
func (s *Store) lockAt(dir fsguard.Dir, name string) (Lock, error) {
	text, info, err := readLock(dir, name)
	if err != nil {
		return Lock{}, err
	}
	l := Lock{File: name}
	l.Owner, l.Created = parseRecord(text)
	if l.Created.IsZero() {
		l.Created = time.Unix(0, info.MtimeNanos)
	}
	return s.aged(l), nil
}

func (s *Store) aged(l Lock) Lock {
	l.Age = s.opts.now().Sub(l.Created)
	return l
}

func readLock(dir fsguard.Dir, name string) ([]byte, fsguard.Info, error) {
	file, err := dir.Open(name)
	if err != nil {
		if notPlain(err) {
			err = &Error{File: name, What: ErrNotFile, Why: "a transfer lock must be a regular file", Err: err}
		}
		return nil, fsguard.Info{}, err
	}
	defer file.Close()
	info, err := file.Info()
	if err != nil {
		return nil, info, err
	}
	text, err := fsguard.ReadAll(file, maxRecordBytes)
	if errors.Is(err, fsguard.ErrTooLong) {
		return nil, info, nil // invalid content; the caller falls back to mtime
	}
	return text, info, err
}

// release removes the lock file. If the lock was removed or replaced it returns
// ErrPathMismatch, since another transition may have run concurrently.
func (l *transferLock) release() (err error) {
	defer func() { err = errors.Join(err, l.file.Close()) }()
	exists, ok, err := lstat(l.dir, l.name)
	if err != nil {
		return err
	}
	text := []byte(nil)
	if ok && exists.Identity == l.id {
		text, err = fsguard.ReadAll(l.file, maxRecordBytes)
		if err != nil && !errors.Is(err, fsguard.ErrTooLong) {
			return err
		}
	}
	if !bytes.Equal(text, l.text) {
		return &Error{File: l.name, What: ErrPathMismatch, Why: "the transfer lock was removed while it was held"}
	}
	return l.dir.Remove(l.name)
}

// removeIf removes name if it still refers to file.
func removeIf(dir fsguard.Dir, name string, file fsguard.File) error {
	ours, err := file.Info()
	if err != nil {
		return err
	}
	exists, ok, err := lstat(dir, name)
	if err != nil || !ok || exists.Identity != ours.Identity {
		return err
	}
	return dir.Remove(name)
}
