//go:build unix

package migrate

import (
	"context"
	"errors"
	"fmt"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
)

// Abandon rolls back the open import of Options.From into Options.Queue. It
// removes the imported messages and the markers. On nil that is durable; after
// an error, call it again.
//
// If the v1 directory is lost, leave From empty to abandon the queue's open
// import. The markers then remain, and Import would restart from an open one.
//
// It returns ErrNoImport, ErrOtherImport, ErrClosedSource if the import is
// closed, or ErrNotClosed if only the marker says that it is.
func Abandon(ctx context.Context, s queue.Store, o Options) (Report, error) {
	store, err := fileStoreOf(s)
	if err != nil {
		return Report{}, err
	}
	rep := Report{Store: store.ID(), Queue: o.Queue}
	if o.DryRun {
		return rep, errDryRun
	}
	if o.From == "" {
		return abandonOpen(ctx, store, rep)
	}
	m, err := peekMarker(&o)
	if err != nil {
		return rep, err
	}
	src, _, err := openMarked(&o, m) // also opens the failed directory
	if err != nil {
		return rep, err
	}
	r := &migration{o: &o, store: store, src: src, rep: &rep}
	err = r.abandon(ctx)
	return rep, errors.Join(err, src.Close())
}

func (r *migration) abandon(ctx context.Context) error {
	if err := r.src.Hold(); err != nil {
		return err
	}
	m, err := readMarker(r.src)
	switch {
	case err != nil:
		return err
	case m == nil:
		return fmt.Errorf("%s: %w", r.src.Dir(), ErrNoImport)
	}
	if err := r.checkOpen(ctx, m, stays); err != nil {
		return err
	}
	if r.src.FailedDir() != "" {
		if err := r.checkSameFailed(m); err != nil {
			return err
		}
	}
	r.rep.Token = m.Token
	r.count(m)
	closed, known, err := findImport(ctx, r.store, m.Token)
	switch {
	case err != nil:
		return err
	case closed:
		return m.conflict(ErrClosedSource, r.store.ID(), r.src.Dir(), stays)
	case known:
		if err := abandonMarked(ctx, r.store, r.o.Queue, m); err != nil {
			return err
		}
	}
	// Remove the markers last, so that a retry can still find the import.
	r.o.at("abandoned")
	if err := r.unmarkFailed(m); err != nil {
		return err
	}
	r.o.at("failed unmarked")
	return r.src.RemoveMarker()
}

const stays = "its messages stay in the store"

func abandonMarked(ctx context.Context, store filestore.Store, queue string, m *marker) error {
	token, err := m.token()
	if err != nil {
		return err
	}
	imp, err := store.OpenImport(ctx, queue, token)
	if err != nil {
		return err
	}
	return imp.Abandon(ctx)
}

// abandonOpen abandons a queue's open import without using a marker.
func abandonOpen(ctx context.Context, store filestore.Store, rep Report) (Report, error) {
	all, err := store.Imports(ctx)
	if err != nil {
		return rep, err
	}
	for _, i := range all {
		if i.Queue != rep.Queue || i.Closed {
			continue
		}
		rep.Token = i.Token.String()
		imp, err := store.OpenImport(ctx, i.Queue, i.Token)
		if err != nil {
			return rep, err
		}
		return rep, imp.Abandon(ctx)
	}
	return rep, fmt.Errorf("queue %s: %w", rep.Queue, ErrNoImport)
}
