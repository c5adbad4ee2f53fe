//go:build unix

package migrate

import (
	"context"
	"errors"
	"fmt"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	v1 "example.com/holdfast/v1"
)

// Removal describes the result of RemoveSource.
type Removal struct {
	Store, Queue, Token string

	Removed int       // files that this call deleted
	Gone    int       // files that were already missing
	Kept    []Problem // files that changed after the import
	Left    []string  // all remaining files except the markers

	FailedGone string // the failed directory if it is missing; its files count as Gone
}

// RemoveSource deletes the v1 files that were imported and have not changed
// since. It keeps all other files, including the markers. On nil the deletion
// is durable; after an error or a crash, call it again.
//
// Only Options.From is required: Queue and Failed default to the marker's
// values. A missing failed directory is reported and is not an error.
//
// It returns ErrNoImport, ErrNotClosed, or ErrOtherImport if the directory was
// imported into another store or queue.
func RemoveSource(ctx context.Context, s queue.Store, o Options) (Removal, error) {
	store, err := fileStoreOf(s)
	if err != nil {
		return Removal{}, err
	}
	var out Removal
	if o.DryRun {
		return out, errDryRun
	}
	m, err := peekMarker(&o)
	if err != nil {
		return out, err
	}
	if m == nil {
		return out, fmt.Errorf("%s: %w", o.From, ErrNoImport)
	}
	out.Store = m.Store
	out.Queue = m.Queue
	out.Token = m.Token
	src, gone, err := openMarked(&o, m)
	out.FailedGone = gone
	if err != nil {
		return out, err
	}
	err = removeFrom(ctx, store, &o, src, &out)
	return out, errors.Join(err, src.Close())
}

// peekMarker returns the marker, or nil, without opening a failed directory.
func peekMarker(o *Options) (*marker, error) {
	alone := *o
	alone.Failed = ""
	src, err := v1.OpenSource(o.From, alone.v1())
	if err != nil {
		return nil, err
	}
	m, err := readMarker(src)
	return m, errors.Join(err, src.Close())
}

// openMarked opens the source. The failed directory defaults to that of m,
// which may be nil. If m's failed directory no longer exists, openMarked omits
// it and returns its path as gone.
func openMarked(o *Options, m *marker) (src *v1.Source, gone string, err error) {
	if m != nil && o.Failed == "" {
		o.Failed = m.Failed
	}
	src, err = v1.OpenSource(o.From, o.v1())
	if errors.Is(err, v1.ErrNoDirectory) && m != nil && m.Failed != "" && o.Failed == m.Failed {
		gone = m.Failed
		o.Failed = ""
		src, err = v1.OpenSource(o.From, o.v1())
	}
	return src, gone, err
}

func removeFrom(ctx context.Context, store filestore.Store, o *Options, src *v1.Source, out *Removal) error {
	if err := src.Hold(); err != nil {
		return err
	}
	m, err := readMarker(src)
	switch {
	case err != nil:
		return err
	case m == nil:
		return fmt.Errorf("%s: %w", src.Dir(), ErrNoImport)
	case m.Store != store.ID() || o.Queue != "" && m.Queue != o.Queue:
		return m.conflict(ErrOtherImport, store.ID(), src.Dir(), "")
	case m.State != markerClosed:
		return m.conflict(ErrNotClosed, store.ID(), src.Dir(), "run the import again until it completes")
	}
	r := &migration{o: o, store: store, src: src}
	if err := r.checkClosedInStore(ctx, m); err != nil {
		return err
	}
	if out.FailedGone == "" {
		if err := r.checkSameFailed(m); err != nil {
			return err
		}
	}
	if err := removeAll(ctx, o, src, m, out); err != nil {
		return errors.Join(err, src.Sync())
	}
	if err := src.Sync(); err != nil {
		return err
	}
	v, err := src.Survey()
	if err != nil {
		return err
	}
	for _, e := range v.Entries {
		out.Left = append(out.Left, e.File)
	}
	for _, l := range v.Locks {
		out.Left = append(out.Left, l.File)
	}
	for _, r := range v.Records {
		out.Left = append(out.Left, r.File)
	}
	for _, more := range [][]string{v.Delivered, v.Temps, v.Strays} {
		out.Left = append(out.Left, more...)
	}
	return nil
}

func removeAll(ctx context.Context, o *Options, src *v1.Source, m *marker, out *Removal) error {
	for i, e := range m.Entries {
		if err := ctx.Err(); err != nil {
			return err
		}
		if e.Skipped {
			continue
		}
		if out.FailedGone != "" && e.file.State == v1.EntryFailed {
			out.Gone++
			continue
		}
		removed, err := src.Remove(e.file, e.sum)
		switch {
		case errors.Is(err, v1.ErrChanged), errors.Is(err, v1.ErrPathMismatch), errors.Is(err, v1.ErrNotFile), errors.Is(err, v1.ErrTooLarge):
			out.Kept = append(out.Kept, Problem{e.file.File, err})
		case err != nil:
			return err
		case removed:
			out.Removed++
		default:
			out.Gone++
		}
		o.at("removed")
		o.progress(Removing, i+1, len(m.Entries))
	}
	return nil
}
