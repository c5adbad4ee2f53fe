//go:build unix

package holdfast

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
)

// Create makes a store in dir, which is made too if it is missing (its parent is not)
// and must else be empty. On nil everything is durable, dir's own entry included. Of two racing
// Creates one wins and the other answers ErrExists. On an error dir may hold a part
// of a store: Open then answers ErrInterruptedInit, and ResumeCreate finishes it.
func Create(ctx context.Context, dir string, o *Options) (*Store, error) {
	return create(ctx, dir, o, true, func(s *Store, root fsguard.Dir) error {
		names, err := root.ReadDir()
		if err != nil {
			return err
		}
		if slices.Contains(names, disk.NamespaceDir) { // whatever else is there
			if err := disk.CheckComplete(root, dir); err != nil {
				return err
			}
			return fmt.Errorf("%s: %w", dir, ErrExists)
		}
		if slices.Contains(names, disk.RestoringDir) {
			return disk.NoStore(root, dir)
		}
		if len(names) > 0 {
			return fmt.Errorf("%s holds %q: %w", dir, names[0], ErrNotEmpty)
		}
		// A directory sync that does not work here is met before anything is made.
		if err := root.Sync(); err != nil {
			return disk.SyncError(err)
		}
		return root.Mkdir(disk.NamespaceDir)
	})
}

// ResumeCreate finishes a Create that was cut off. It first proves, under the same
// lock, that there is no state and no object to lose. It answers ErrExists when the
// store is whole, ErrNoStore when there is none.
func ResumeCreate(ctx context.Context, dir string, o *Options) (*Store, error) {
	return create(ctx, dir, o, false, func(s *Store, root fsguard.Dir) error {
		err := disk.CheckComplete(root, dir)
		if err == nil {
			return fmt.Errorf("%s: %w", dir, ErrExists)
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

// create runs the steps that both ways of creating share. The root's own lock keeps
// two of them apart. fresh says that dir is made if it is missing.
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
			disk.RemoveRoot(s.fs, s.dir) // no store will ever stand here
		}
		return nil, err
	}
	defer root.Close() // and with it the lock
	if err := prepare(s, root); err != nil {
		return nil, err
	}
	if err := s.build(root); err != nil {
		return nil, disk.SyncError(err)
	}
	if err := s.admit(); err != nil {
		s.drop()
		return nil, err
	}
	return s, nil
}

// lockRoot pins the root under its own exclusive lock.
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

// build fills the namespace. Everything is durable before state.json appears, the
// root's edge first: from then on the store counts as created, and a crash later on
// cannot leave accepted messages in a directory that is not there.
func (s *Store) build(root fsguard.Dir) error {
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
	err = createReserve(space, s.opts.minReserve)
	if err != nil {
		return err
	}
	st := &disk.State{Revision: 1, Tree: index.New(s.index), Settings: Settings{OnDeadOwner: s.opts.OnDeadOwner}}
	for _, t := range []*disk.Token{&st.Store, &st.Commit} {
		if *t, err = disk.NewToken(s.rand); err != nil {
			return err
		}
	}
	return disk.WriteFirstState(space, st)
}
