//go:build unix

package migrate

import (
	"context"
	"errors"

	v1 "example.com/holdfast/v1"
)

// checkOpen returns an error unless m marks an open import into this store and
// queue. If the import is closed, why is added to the error.
func (r *migration) checkOpen(ctx context.Context, m *marker, why string) error {
	store := r.store.ID()
	dir := r.src.Dir()
	switch {
	case m.Store != store && m.State == markerClosed:
		return m.conflict(ErrClosedSource, store, dir, "")
	case m.Store != store:
		return m.conflict(ErrOtherImport, store, dir, "")
	case m.State == markerClosed:
		if err := r.checkClosedInStore(ctx, m); err != nil {
			return err
		}
		if m.Queue != r.o.Queue {
			why = ""
		}
		return m.conflict(ErrClosedSource, store, dir, why)
	case m.Queue != r.o.Queue:
		return m.conflict(ErrOtherImport, store, dir, "resume or abandon that import")
	}
	return nil
}

// checkClosedInStore returns an error if the store does not confirm a closed
// marker. That happens when the store was replaced by an older copy, and the
// operator must decide how to proceed.
func (r *migration) checkClosedInStore(ctx context.Context, m *marker) error {
	closed, known, err := findImport(ctx, r.store, m.Token)
	if err != nil || closed {
		return err
	}
	why := "the directory is marked as imported, but the store has no record of the import; it " +
		"may have been restored from an older backup"
	if known {
		why = "the directory is marked as imported, but the import is unfinished in the store, which " +
			"may have been restored from an older backup"
	}
	failed, err := r.failedOf(m)
	return errors.Join(&MarkerError{
		What: ErrNotClosed, Dir: r.src.Dir(), Store: m.Store, Queue: m.Queue, Token: m.Token, Why: why,
		NotInStore: true, Open: known, FailedDir: failed,
	}, err)
}

// failedOf returns the failed directory that is marked with m's token, or "".
func (r *migration) failedOf(m *marker) (string, error) {
	if f, err := r.failedMarker(); err != nil || f != nil && f.Token == m.Token {
		return r.src.FailedDir(), err
	}
	if m.Failed == "" || m.Failed == r.src.FailedDir() {
		return "", nil
	}
	other, err := v1.OpenSource(m.Failed, nil)
	if errors.Is(err, v1.ErrNoDirectory) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	dir := ""
	text, exists, err := other.Marker()
	if err == nil && exists {
		if f, err := decodeMarker(text, other); err == nil && f.Role == roleFailed && f.Token == m.Token {
			dir = other.Dir()
		}
	}
	return dir, errors.Join(err, other.Close())
}
