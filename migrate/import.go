//go:build unix

package migrate

import (
	"context"
	"errors"
	"fmt"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	v1 "example.com/holdfast/v1"

	"example.com/holdfast/internal/rules"
)

// Import imports a v1 directory into a queue, or resumes an interrupted import.
// On nil the messages are durable, and the import is closed in both the store
// and the marker.
//
// After an error, an empty Report.Token means that no import was started.
// Otherwise call Import again, or Abandon. Errors come from this package, from
// v1 and from the store, for example queue.ErrFull and queue.ErrImporting. It
// returns queue.ErrInvalid unless Options.SourceStopped or DryRun is set, and
// queue.ErrNeedsOperator, in a *v1.Error, if a marker file is invalid.
//
// s is a store of the file engine, which may be wrapped. For any other, the
// functions of this package return queue.ErrInvalid.
func Import(ctx context.Context, s queue.Store, o Options) (Report, error) {
	store, err := fileStoreOf(s)
	if err != nil {
		return Report{}, err
	}
	rep := Report{Store: store.ID(), Queue: o.Queue, DryRun: o.DryRun}
	if !o.SourceStopped && !o.DryRun {
		return rep, errNotStopped
	}
	if err := rules.CheckQueue(o.Queue); err != nil {
		return rep, err
	}
	m, err := peekMarker(&o)
	switch {
	case err != nil:
		return rep, err
	case m == nil:
		if err := checkPlaces(o.From, o.Failed); err != nil {
			return rep, err
		}
	case m.State == markerOpen && o.Failed == "": // optional when resuming
		o.Failed = m.Failed
	}
	if err := checkDisjoint(store.Dir(), o.From, o.Failed); err != nil {
		return rep, err
	}
	src, err := v1.OpenSource(o.From, o.v1())
	if err != nil {
		return rep, err
	}
	rep.FailedDir = src.FailedDir()
	r := &migration{o: &o, store: store, src: src, rep: &rep}
	err = r.run(ctx)
	return rep, errors.Join(err, src.Close())
}

func (r *migration) run(ctx context.Context) error {
	if !r.o.DryRun {
		if err := r.src.Hold(); err != nil {
			return err
		}
	}
	m, err := readMarker(r.src)
	if err != nil {
		return err
	}
	if m != nil {
		return r.resume(ctx, m)
	}
	m, err = r.plan(ctx)
	if err != nil || r.o.DryRun {
		return err
	}
	r.o.at("checked")
	m.Token = filestore.NewImportToken().String()
	if err := r.mark(m); err != nil {
		return err
	}
	r.o.at("marked")
	return r.transfer(ctx, m)
}

func (r *migration) mark(m *marker) error {
	r.rep.Token = m.Token
	return r.src.SetMarker(m.encode())
}

// resume continues the import that m describes.
func (r *migration) resume(ctx context.Context, m *marker) error {
	why := ""
	if m.Failed == "" && r.src.FailedDir() != "" {
		why = "without a failed directory; docs/guides/from-v1.md explains how to import one later"
	}
	if err := r.checkOpen(ctx, m, why); err != nil {
		return err
	}
	r.rep.Resumed = true
	r.rep.Token = m.Token
	r.count(m)
	for _, e := range m.Entries {
		if e.Skipped {
			r.rep.Skipped = append(r.rep.Skipped, Problem{e.file.File, errSkippedBefore})
		}
	}
	if closed, _, err := findImport(ctx, r.store, m.Token); err != nil {
		return err
	} else if closed {
		return r.markClosed(m)
	}
	if err := r.checkSameFailed(m); err != nil {
		return err
	}
	if _, err := r.checkFailedOwner(m.Token); err != nil {
		return err
	}
	if err := r.compare(m); err != nil || r.o.DryRun {
		return err
	}
	return r.transfer(ctx, m)
}

var errSkippedBefore = errors.New("was skipped when the import began")

// transfer adds the entries of the manifest and closes the import.
func (r *migration) transfer(ctx context.Context, m *marker) error {
	if err := r.markFailed(m); err != nil {
		return err
	}
	token, err := m.token()
	if err != nil {
		return err
	}
	imp, err := r.store.OpenImport(ctx, r.o.Queue, token)
	if err != nil {
		return err
	}
	r.o.at("import open")
	if imp.Closed() {
		return r.markClosed(m)
	}
	if err := r.addAll(ctx, imp, m); err != nil {
		return err
	}
	// Detect changes by a program that was not stopped.
	if err := r.compare(m); err != nil {
		return err
	}
	r.o.at("compared")
	// Commit point: workers can claim the messages after this.
	if err := imp.Close(ctx); err != nil {
		return err
	}
	r.o.at("closed")
	return r.markClosed(m)
}

// markClosed records in the marker that the import is closed.
func (r *migration) markClosed(m *marker) error {
	r.rep.Closed = true
	if r.o.DryRun {
		return nil
	}
	m.State = markerClosed
	if err := r.mark(m); err != nil {
		return err
	}
	r.o.at("noted")
	return nil
}

// compare returns ErrSourceChanged if the directories differ from the manifest.
func (r *migration) compare(m *marker) error {
	v, err := r.src.Survey()
	if err != nil {
		return err
	}
	r.rep.Delivered = v.Delivered
	r.rep.Temps = v.Temps
	r.rep.Strays = v.Strays
	if changed := m.differences(v); changed != nil {
		return &ProblemsError{ErrSourceChanged, changed}
	}
	return nil
}

// findImport looks a token up in the store.
func findImport(ctx context.Context, store filestore.Store, token string) (closed, known bool, err error) {
	all, err := store.Imports(ctx)
	if err != nil {
		return false, false, err
	}
	for _, i := range all {
		if i.Token.String() == token {
			return i.Closed, true, nil
		}
	}
	return false, false, nil
}

// fileStoreOf returns the file store below s.
func fileStoreOf(s queue.Store) (filestore.Store, error) {
	store, ok := filestore.As(s)
	if !ok {
		return nil, fmt.Errorf("%T is not a store of the file engine; import into one, then use transfer.Copy: %w", s, queue.ErrInvalid)
	}
	return store, nil
}
