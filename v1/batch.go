//go:build unix

package holdfast

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"example.com/holdfast/internal/fsguard"
)

// BatchOptions configures LoadPending. The zero value is valid.
type BatchOptions struct {
	// Migrate is as in LoadOptions.
	Migrate func(ctx context.Context, id string, payload []byte) ([]byte, error)

	// After loads only IDs that sort after this one. Zero: all.
	After string

	// Limit is the maximum number of claims to return. Each holds a file
	// descriptor. Zero means no limit.
	Limit int

	// TempMaxAge is the age, by modification time, at which *.tmp files are
	// removed. Zero keeps them.
	TempMaxAge time.Duration
}

// A Batch is the result of LoadPending.
type Batch struct {
	Claims  []*Claim  // sorted by ID
	Skipped []Skipped // sorted by ID
}

// Skipped describes an entry that LoadPending left in the queue because it has
// another hard link, its ID is too long, or it is unreadable.
type Skipped struct {
	ID  string
	Err error
}

// LoadPending claims and reads all pending and claimed entries in ID order. The
// returned claims are durable. It also removes delivered markers left by
// interrupted acks.
//
// Invalid entries are reported in Batch.Skipped. Failed transitions and
// migrations are joined in the error; the batch still holds every entry that
// loaded. Locked IDs are tried last and share one wait of at most 45 s, which
// ctx can cancel.
func (s *Store) LoadPending(ctx context.Context, o *BatchOptions) (Batch, error) {
	if o == nil {
		o = &BatchOptions{}
	}
	q, err := s.openForWrite()
	if err != nil {
		return Batch{}, err
	}
	defer q.Close()
	listed, err := q.ReadDir()
	if err != nil {
		return Batch{}, err
	}
	l := &batchLoader{s: s, o: o, errs: s.sweep(ctx, q, listed, o.TempMaxAge)}
	l.skipLongIDs(listed)
	ids := entryIDs(listed)
	first, _ := slices.BinarySearch(ids, o.After+"\x00")
	held := l.pass(ctx, ids[first:], s.opts.now().Add(-lockTimeout), nil)
	held = l.pass(ctx, slices.Sorted(maps.Keys(held)), s.opts.now(), held)
	for _, id := range slices.Sorted(maps.Keys(held)) {
		l.errs = append(l.errs, held[id])
	}
	l.sort()
	return l.batch, errors.Join(append(l.errs, ctx.Err())...)
}

// batchLoader holds the state of one LoadPending call.
type batchLoader struct {
	s     *Store
	o     *BatchOptions
	batch Batch
	errs  []error
}

// pass loads ids and returns the lock timeouts by ID. The timeout counts from
// began. IDs that pass does not reach keep their error from before.
func (l *batchLoader) pass(ctx context.Context, ids []string, began time.Time, before map[string]error) map[string]error {
	held := map[string]error{}
	for i, id := range ids {
		if l.o.Limit > 0 && len(l.batch.Claims) == l.o.Limit || ctx.Err() != nil {
			for _, id := range ids[i:] {
				if err := before[id]; err != nil {
					held[id] = err
				}
			}
			break
		}
		c, skipped, err := l.s.loadOne(ctx, id, began, &LoadOptions{Migrate: l.o.Migrate})
		if err != nil {
			err = &Error{File: id + pendingSuffix, What: errLoad, Err: err}
		}
		switch {
		case errors.Is(err, ErrLockTimeout):
			held[id] = err
		case err != nil:
			l.errs = append(l.errs, err)
		case skipped != nil:
			l.batch.Skipped = append(l.batch.Skipped, Skipped{id, skipped})
		case c != nil:
			l.batch.Claims = append(l.batch.Claims, c)
		}
	}
	return held
}

// skipLongIDs reports entries whose claim name would exceed the file name
// limit. The npm package can write such entries, but nothing can claim them.
func (l *batchLoader) skipLongIDs(listed []string) {
	for _, name := range listed {
		if id, ok := cutName(name, pendingSuffix); ok && len(id) > maxIDBytes && id > l.o.After {
			l.batch.Skipped = append(l.batch.Skipped, Skipped{id, checkID(id)})
		}
	}
}

func (l *batchLoader) sort() {
	slices.SortFunc(l.batch.Claims, func(a, b *Claim) int { return strings.Compare(a.ID, b.ID) })
	slices.SortFunc(l.batch.Skipped, func(a, b Skipped) int { return strings.Compare(a.ID, b.ID) })
}

var errLoad = errors.New("could not be loaded")

// entryIDs returns the sorted IDs of pending and claimed entries.
func entryIDs(listed []string) []string {
	ids := map[string]bool{}
	for _, name := range listed {
		for _, suffix := range []string{pendingSuffix, processingSuffix} {
			if id, ok := cutID(name, suffix); ok {
				ids[id] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(ids))
}

// loadOne is like Load but separates reasons to skip an entry from failures.
func (s *Store) loadOne(ctx context.Context, id string, began time.Time, o *LoadOptions) (c *Claim, skipped, err error) {
	c, claimed, err := s.claimAndRead(ctx, id, began, func(t *transfer) (claimed bool, err error) {
		claimed, err = t.claim()
		if errors.Is(err, errUnowned) || errors.Is(err, ErrNotFile) {
			skipped = err
			err = nil
		}
		return claimed, err
	})
	if !claimed {
		return nil, skipped, err
	}
	if errors.Is(err, ErrNotFound) {
		return nil, nil, nil // another consumer just settled it
	}
	if entryError(err) {
		return nil, err, nil
	}
	if err != nil {
		return nil, nil, err
	}
	if err := s.migrate(ctx, c, o); err != nil {
		return nil, nil, errors.Join(err, c.Close())
	}
	return c, nil, nil
}

// entryError reports whether err is caused by an invalid or replaced entry
// rather than a system failure.
func entryError(err error) bool {
	for _, what := range []error{ErrInvalidJSON, ErrTooLarge, ErrNotFile, ErrPathMismatch, ErrChanged} {
		if errors.Is(err, what) {
			return true
		}
	}
	return false
}

// sweep removes delivered markers and old temporary files.
func (s *Store) sweep(ctx context.Context, q fsguard.Dir, listed []string, maxAge time.Duration) (errs []error) {
	for _, name := range listed {
		if ctx.Err() != nil {
			return errs
		}
		if id, ok := cutID(name, deliveredSuffix); ok {
			if err := s.removeDelivered(ctx, id); err != nil {
				errs = append(errs, err)
			}
		} else if maxAge > 0 && isTemp(name) {
			if err := s.removeOld(q, name, maxAge); err != nil {
				errs = append(errs, err)
			}
		}
	}
	return errs
}

// removeDelivered removes the delivered marker of id, unless id is locked.
func (s *Store) removeDelivered(ctx context.Context, id string) error {
	err := s.transferSince(ctx, id, s.opts.now().Add(-lockTimeout), func(t *transfer) error {
		marker, exists, err := lstat(t.q, t.delivered)
		if err != nil || !exists || !marker.Mode.IsRegular() {
			return err
		}
		if err := t.q.Remove(t.delivered); err != nil {
			return err
		}
		return t.sync()
	})
	if errors.Is(err, ErrLockTimeout) {
		return nil
	}
	return err
}

// removeOld removes a temporary file that is at least maxAge old. A newer one
// may still be in use.
func (s *Store) removeOld(q fsguard.Dir, name string, maxAge time.Duration) error {
	info, exists, err := lstat(q, name)
	if err != nil || !exists || !info.Mode.IsRegular() || s.opts.now().Sub(time.Unix(0, info.MtimeNanos)) < maxAge {
		return err
	}
	if err := q.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
