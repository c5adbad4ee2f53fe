//go:build unix

package holdfast

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// An Owner identifies a writer that took the store's transfer lock.
type Owner = struct {
	Token     string    `json:"token"` // empty: the record could not be read
	PID       int       `json:"pid"`   // informational; never used to decide liveness
	Host      string    `json:"host"`
	Boot      string    `json:"boot"` // boot id; empty: unknown
	Since     time.Time `json:"since"`
	Uncertain bool      `json:"uncertain"` // the writer recorded an uncertain commit
}

// Recovery reports what [Store.Recover] found and did.
type Recovery = struct {
	Owner        *Owner // whose unfinished work was found; nil: there was none
	Revision     uint64 // the store's revision afterwards
	TempsRemoved int    // leftover temporary files that were removed

	Recreated []string // names of the missing directories that were created again
}

// Recover clears a stale lock. It commits the state on disk again as a new
// revision. The dead owner's last change is either entirely in that state or
// absent.
//
// On nil the new revision is durable. On an error the lock stays stale, and
// Recover may be called again. Whether or not the lock is stale, it removes
// leftover temporary files and durably creates a missing holders directory. For a
// store that Open refuses with [ErrDirMissing], call [RecoverDir].
func (s *Store) Recover(ctx context.Context) (Recovery, error) {
	var out Recovery
	var recreated []string // by any run of apply
	err := s.submit(ctx, &call{writes: true, recovers: true, apply: func(v *view) error {
		if v.recovery != nil {
			out = *v.recovery
		} else {
			out = Recovery{Revision: v.base.Revision, TempsRemoved: disk.RemoveTemps(v.handles)}
		}
		made, err := disk.RecreateDir(v.handles, disk.HoldersDir)
		if made {
			recreated = []string{disk.HoldersDir}
		}
		return err
	}})
	out.Recreated = recreated
	return out, err
}

// RecoverDir opens the store in dir, calls [Store.Recover] and closes it. It also
// cures [ErrDirMissing] where that prevents Open. If a record needs the contents of
// a missing directory, it changes nothing and returns queue.ErrCorrupt.
//
// On nil the directories and the recovery are durable. After an error the call
// may be repeated.
func RecoverDir(ctx context.Context, dir string, o *Options) (Recovery, error) {
	var made bool
	s, err := Open(ctx, dir, o)
	if errors.Is(err, ErrDirMissing) {
		made, err = recreateObjects(dir, o)
		if err != nil {
			return Recovery{}, err
		}
		s, err = Open(ctx, dir, o)
	}
	if err != nil {
		return Recovery{}, err
	}
	r, err := s.Recover(ctx)
	if made {
		r.Recreated = append(r.Recreated, disk.ObjectsDir)
	}
	return r, errors.Join(err, s.Close())
}

func recreateObjects(dir string, o *Options) (made bool, err error) {
	s, err := newStore(dir, o, false)
	if err != nil {
		return false, err
	}
	return s.session.RecreateObjects(s.now())
}

// RecreateLock creates the lock file of a store for which Open returns
// ErrLockMissing. Stop every program that uses the store first: one that still
// holds the deleted file could commit at the same time as another.
//
// On nil the new lock file is durable and the store needs recovery: open it and
// call [Store.Recover]. The call does nothing to a store that has its lock file,
// and may be repeated. A file that a failed call has left may be missing again
// after a power cut; no message is lost by that.
func RecreateLock(ctx context.Context, dir string, o *Options) error {
	s, err := newStore(dir, o, false)
	if err != nil {
		return err
	}
	root, err := lockRoot(ctx, s)
	if err != nil {
		return err
	}
	defer root.Close() // releases the lock
	if err := disk.CheckComplete(root, s.dir); !errors.Is(err, ErrLockMissing) {
		return err
	}
	return disk.CreateStaleLock(root, s.opts.AllowUnsafeRoot)
}

// Resolve reports whether the uncertain commit u happened, recovering from it
// first if necessary. It returns ErrStaleLock if another owner's record is in
// the lock, and queue.ErrUnresolved after more than 64 later recoveries.
func (s operations) Resolve(ctx context.Context, u *queue.UncertainError) (committed bool, err error) {
	if u == nil {
		return false, fmt.Errorf("no commit to resolve: %w", queue.ErrInvalid)
	}
	token, ours := strings.CutPrefix(u.Commit, s.ID()+":")
	commit, ok := disk.ParseToken(token)
	if !ours || !ok {
		return false, fmt.Errorf("commit %q does not belong to store %s: %w", u.Commit, s.handle.id, queue.ErrInvalid)
	}
	err = s.handle.submit(ctx, &call{writes: true, apply: func(v *view) error {
		committed, ok = v.base.Happened(commit, u.Revision)
		if !ok {
			return fmt.Errorf("revision %d is too old to resolve: %w", u.Revision, queue.ErrUnresolved)
		}
		return nil
	}})
	return committed, err
}
