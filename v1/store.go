//go:build unix

package holdfast

import (
	"errors"
	"fmt"
)

// A Store is an open queue directory with an optional failed directory. It is
// safe for concurrent use, and other processes may share the directories.
type Store struct {
	opts   Options
	queue  *directory
	fail   *directory // nil: none
	link   probe
	source bool // opened by OpenSource; ignore the import marker
}

// Open opens an existing queue without changing anything on disk. It returns
// ErrNoDirectory if dir or Options.FailedDir is missing, and ErrImported if the
// queue was imported into a v2 store.
func Open(dir string, o *Options) (*Store, error) {
	s, err := open(dir, o)
	if err != nil {
		return nil, err
	}
	if err := s.checkNotImported(s.queue.dir); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// OpenOrCreate is like Open but first creates missing directories and their
// parents with mode 0700. On nil they are durable.
func OpenOrCreate(dir string, o *Options) (*Store, error) {
	opts, err := o.checked()
	if err != nil {
		return nil, err
	}
	for _, d := range []string{dir, opts.FailedDir} {
		if d == "" {
			continue
		}
		if err := makeDirectory(opts.fs, d); err != nil {
			return nil, err
		}
	}
	return Open(dir, &opts)
}

func open(dir string, o *Options) (*Store, error) {
	opts, err := o.checked()
	if err != nil {
		return nil, err
	}
	s := &Store{opts: opts}
	s.queue, err = openDirectory(opts.fs, dir)
	if err != nil {
		return nil, err
	}
	if opts.FailedDir == "" {
		return s, nil
	}
	s.fail, err = openDirectory(opts.fs, opts.FailedDir)
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	if s.fail.id == s.queue.id {
		err = fmt.Errorf("FailedDir %s is the queue directory: %w", opts.FailedDir, ErrOptions)
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// Close closes the directories. Claimed entries stay claimed. Calls in progress
// may fail.
func (s *Store) Close() error {
	var errs []error
	for _, d := range []*directory{s.queue, s.fail} {
		if d != nil {
			errs = append(errs, d.dir.Close())
		}
	}
	return errors.Join(errs...)
}
