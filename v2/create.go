//go:build unix

package holdfast

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
)

// Create creates a store in dir, which must be empty or missing. Its parent
// must exist. On nil the store is durable, including dir's own entry.
//
// If two calls race, one returns queue.ErrExists. After another error dir may hold a
// partial store: Open then returns ErrInterruptedInit, and ResumeCreate
// finishes it.
func Create(ctx context.Context, dir string, o *Options) (*Store, error) {
	return create(ctx, dir, o, true, func(s *Store, root fsguard.Dir) error {
		names, err := root.ReadDir()
		if err != nil {
			return err
		}
		if slices.Contains(names, disk.NamespaceDir) {
			if err := disk.CheckComplete(root, dir); err != nil {
				return err
			}
			return fmt.Errorf("%s: %w", dir, queue.ErrExists)
		}
		if len(names) > 0 {
			return fmt.Errorf("%s contains %q: %w", dir, names[0], queue.ErrNotEmpty)
		}
		// Find out whether directory fsync works before creating anything.
		if err := root.Sync(); err != nil {
			return disk.SyncError(err)
		}
		return root.Mkdir(disk.NamespaceDir)
	})
}

// ResumeCreate finishes an interrupted Create, after checking that dir has no
// state or object to lose. It returns queue.ErrExists for a complete store and
// queue.ErrNoStore if there is none.
func ResumeCreate(ctx context.Context, dir string, o *Options) (*Store, error) {
	return create(ctx, dir, o, false, func(s *Store, root fsguard.Dir) error {
		err := disk.CheckComplete(root, dir)
		if err == nil {
			return fmt.Errorf("%s: %w", dir, queue.ErrExists)
		}
		if !errors.Is(err, ErrInterruptedInit) {
			return err
		}
		if err := disk.RemoveIncomplete(root); err != nil {
			return err
		}
		return root.Mkdir(disk.NamespaceDir)
	})
}

// create runs prepare and builds the store under the root's lock. If fresh is
// set, it creates a missing dir.
func create(ctx context.Context, dir string, o *Options, fresh bool, prepare func(*Store, fsguard.Dir) error) (*Store, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	s, err := newStore(dir, o, false)
	if err != nil {
		return nil, err
	}
	made, err := disk.MakeRoot(s.fs, s.dir, fresh)
	if err != nil {
		return nil, err
	}
	root, err := lockRoot(ctx, s)
	if err != nil {
		if made && errors.Is(err, ErrFilesystem) {
			disk.RemoveRoot(s.fs, s.dir) // this filesystem cannot hold a store
		}
		return nil, err
	}
	defer root.Close() // releases the lock
	if err := prepare(s, root); err != nil {
		return nil, err
	}
	if err := s.build(ctx, root); err != nil {
		return nil, disk.SyncError(err)
	}
	if err := s.attach(); err != nil {
		s.session.Close()
		return nil, err
	}
	return s, nil
}

// lockRoot opens the root directory and locks it exclusively.
func lockRoot(ctx context.Context, s *Store) (fsguard.Dir, error) {
	root, err := disk.OpenRoot(s.fs, s.dir, s.opts.AllowUnsafeRoot, false)
	if err != nil {
		return nil, err
	}
	if err := disk.LockWithin(ctx, root, fsguard.Exclusive); err != nil {
		return nil, errors.Join(err, root.Close())
	}
	return root, nil
}

// build fills the namespace. Everything else is durable before state.json
// appears, because other processes may accept messages from then on.
func (s *Store) build(ctx context.Context, root fsguard.Dir) error {
	space, err := disk.OpenDir(root, disk.NamespaceDir)
	if err != nil {
		return err
	}
	defer space.Close()
	if err := root.Sync(); err != nil {
		return err
	}
	for _, name := range []string{disk.ObjectsDir, disk.HoldersDir} {
		if err := space.Mkdir(name); err != nil {
			return err
		}
	}
	err = disk.CreateSynced(space, disk.LockFile, func(f fsguard.File) error {
		_, err := f.WriteAt([]byte(disk.BlankRecord), 0)
		return err
	})
	if err != nil {
		return err
	}
	err = disk.CreateReserve(space, s.opts.seam.MinReserve)
	if err != nil {
		return err
	}
	st := &disk.State{Revision: 1, Tree: index.New(nil), Settings: filestore.Settings{OnDeadOwner: filestore.DeadOwnerPolicy(s.opts.OnDeadOwner)}}
	created := core.CreatedRecord(s.now())
	st.Tree.Set(created.Key, created.Value, false)
	if key, marker := core.FirstMarker(s.opts.ForRestore); marker != "" {
		st.Tree.Set(key, marker, false)
	}
	for _, t := range []*disk.Token{&st.Store, &st.Commit} {
		*t, err = disk.NewToken(s.rand)
		if err != nil {
			return err
		}
	}
	return disk.WriteFirstState(space, st)
}
