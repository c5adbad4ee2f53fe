//go:build unix

package holdfast

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"example.com/holdfast/internal/fsguard"
)

// A transfer is one transition of one entry under its transfer lock.
type transfer struct {
	names
	s *Store
	q fsguard.Dir
}

// transfer runs f under the transfer lock of id. ctx cancels only the wait for
// the lock.
func (s *Store) transfer(ctx context.Context, id string, f func(t *transfer) error) error {
	return s.transferSince(ctx, id, s.opts.now(), f)
}

// transferSince is like transfer but counts the lock timeout from began.
func (s *Store) transferSince(ctx context.Context, id string, began time.Time, f func(t *transfer) error) error {
	if err := checkID(id); err != nil {
		return err
	}
	k := key{s.queue.id, id}
	if err := busy.acquire(ctx, k); err != nil {
		return err
	}
	defer busy.release(k)
	q, err := s.openForWrite()
	if err != nil {
		return err
	}
	defer q.Close()
	t := &transfer{names: namesOf(id), s: s, q: q}
	lock, err := s.acquire(ctx, q, t.names, began)
	if err != nil {
		return err
	}
	return errors.Join(f(t), lock.release())
}

// openForWrite reopens the queue directory, unless it has been imported.
func (s *Store) openForWrite() (fsguard.Dir, error) {
	q, err := s.queue.reopen()
	if err != nil {
		return nil, err
	}
	if err := s.checkNotImported(q); err != nil {
		return nil, errors.Join(err, q.Close())
	}
	return q, nil
}

func (s *Store) checkNotImported(q fsguard.Dir) error {
	if s.source {
		return nil
	}
	_, exists, err := lstat(q, markerFile)
	if err != nil {
		return err
	}
	if exists {
		return &Error{File: filepath.Join(s.queue.path, markerFile), What: ErrImported,
			Why: "use the v2 store, or see docs/guides/from-v1.md to undo the import"}
	}
	return nil
}

func (t *transfer) sync() error { return syncDir(t.q, t.s.queue.path) }

// syncDir syncs dir. A failure is ErrUncertain because the changes are already
// visible. The caller must then abandon the transition and the descriptor.
func syncDir(dir fsguard.Dir, path string) error {
	if err := dir.Sync(); err != nil {
		return &Error{File: path, What: ErrUncertain, Err: err}
	}
	return nil
}

// place links or renames from/old to to/name, depending on the route. It
// returns fs.ErrExist rather than replace a file.
func (t *transfer) place(from fsguard.Dir, old string, to fsguard.Dir, name string) error {
	if t.s.opts.ClaimBy == RenameNoReplace {
		err := from.MoveNew(old, to, name)
		return routeError(err, RenameNoReplace, old, name)
	}
	if err := t.s.link.check(t.s.opts.TempPrefix, t.q); err != nil {
		return err
	}
	if err := from.Link(old, to, name); err != nil {
		if errors.Is(err, fs.ErrPermission) {
			// The probe could link, so the target may simply be unwritable.
			if denied := tryCreate(t.s.opts.TempPrefix, to); denied != nil {
				return denied
			}
		}
		return routeError(err, HardLink, old, name)
	}
	return checkRealLink(to, old, name)
}

var (
	// noLinkErrnos mean that hard links are unavailable: Android policy
	// (EACCES), shared storage (EPERM and others) or another filesystem (EXDEV).
	noLinkErrnos = []syscall.Errno{syscall.EACCES, syscall.EPERM, syscall.EXDEV, syscall.ENOTSUP, syscall.EOPNOTSUPP, syscall.ENOSYS}

	// noRenameErrnos mean that RENAME_NOREPLACE is unavailable. Filesystems
	// without the flag return EINVAL (renameat2(2)).
	noRenameErrnos = []syscall.Errno{syscall.EINVAL, syscall.EXDEV, syscall.ENOTSUP, syscall.EOPNOTSUPP, syscall.ENOSYS}
)

// routeError converts err to a LinkError if it means that r is unsupported.
func routeError(err error, r Route, from, to string) error {
	var errno syscall.Errno
	if !errors.As(err, &errno) {
		if errors.Is(err, errors.ErrUnsupported) {
			return &LinkError{Route: r, From: from, To: to, Errno: syscall.ENOSYS}
		}
		return err
	}
	refusals := noLinkErrnos
	if r == RenameNoReplace {
		refusals = noRenameErrnos
	}
	if !slices.Contains(refusals, errno) {
		return err
	}
	return &LinkError{Route: r, From: from, To: to, Errno: errno}
}
