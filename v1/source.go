//go:build unix

package holdfast

import (
	"context"
	"errors"
	"path/filepath"

	"example.com/holdfast/internal/fsguard"
)

// ErrSourceBusy is returned by Source.Hold when another import is running.
var ErrSourceBusy = errors.New("another import of this directory is running")

// A Source is a v1 directory opened for import by package migrate. It does not
// exclude producers or consumers; the caller must stop them and keep them from
// restarting. See docs/guides/from-v1.md.
type Source struct {
	s    *Store
	held []fsguard.Dir // directories locked by Hold
}

// OpenSource is like Open but also accepts an imported directory. It changes
// nothing on disk. Options.ClaimBy selects the route Recover uses, regardless
// of the route that was interrupted.
func OpenSource(dir string, o *Options) (*Source, error) {
	s, err := open(dir, o)
	if err != nil {
		return nil, about(unopenableDir(dir, o), err)
	}
	s.source = true
	return &Source{s: s}, nil
}

// Close closes the directories and releases the locks taken by Hold.
func (x *Source) Close() error {
	var errs []error
	for _, d := range x.held {
		errs = append(errs, d.Close())
	}
	return errors.Join(append(errs, x.s.Close())...)
}

// Dir returns the absolute path of the queue directory.
func (x *Source) Dir() string { return x.s.queue.path }

// FailedDir returns the absolute path of the failed directory, or "".
func (x *Source) FailedDir() string {
	if x.s.fail == nil {
		return ""
	}
	return x.s.fail.path
}

// Hold excludes other importers until Close or process exit by taking flock on
// both directories. It creates no files, and producers and consumers ignore it.
// It returns ErrSourceBusy if another importer holds a lock. Do not import
// after any error.
func (x *Source) Hold() error {
	for _, d := range []*directory{x.s.queue, x.s.fail} {
		if d == nil {
			continue
		}
		own, err := d.reopen()
		if err != nil {
			return about(d.path, err)
		}
		held, err := own.TryLock(fsguard.Exclusive)
		if err != nil {
			return about(d.path, errors.Join(err, own.Close()))
		}
		if !held {
			return about(d.path, errors.Join(&Error{File: d.path, What: ErrSourceBusy}, own.Close()))
		}
		x.held = append(x.held, own)
	}
	return nil
}

// Recover completes an interrupted claim, retirement or Fail of id under its
// transfer lock. On nil the entry durably has one name. An ambiguous retirement
// record is left unchanged and reported as ErrPathMismatch.
func (x *Source) Recover(ctx context.Context, id string) error {
	return about(x.Dir(), x.s.transfer(ctx, id, func(t *transfer) error {
		if err := t.finishInterrupted(); err != nil {
			return err
		}
		_, durable, err := t.resumeClaim()
		if err != nil || durable {
			return err
		}
		return t.sync()
	}))
}

// RemoveLock is like Store.RemoveLock and also works after an import.
func (x *Source) RemoveLock(file string) (HeldLock, error) { return x.s.RemoveLock(file) }

// Sync makes all names in both directories durable. Retry after ErrUncertain.
func (x *Source) Sync() error {
	for _, d := range []*directory{x.s.queue, x.s.fail} {
		if d == nil {
			continue
		}
		if err := d.within(func(dir fsguard.Dir) error { return syncDir(dir, d.path) }); err != nil {
			return err
		}
	}
	return nil
}

func (x *Source) failedPath(name string) string { return filepath.Join(x.FailedDir(), name) }
