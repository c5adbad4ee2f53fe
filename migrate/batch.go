//go:build unix

package migrate

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"

	"example.com/holdfast/internal/filestore"
	v1 "example.com/holdfast/v1"

	"example.com/holdfast/queue"
)

// Limits for one commit. A larger message gets a commit of its own.
const (
	batchMessages = 500
	batchBytes    = 4 << 20
)

func (r *migration) addAll(ctx context.Context, imp filestore.Import, m *marker) error {
	var batch []filestore.Imported
	var files []string
	bytes := 0
	most := cmp.Or(r.o.batch, batchMessages)
	add := func() error {
		if len(batch) == 0 {
			return nil
		}
		added, err := imp.Add(ctx, batch...)
		if err != nil {
			return refused(err, files)
		}
		r.rep.Added += added
		batch = batch[:0]
		files = files[:0]
		bytes = 0
		r.o.at("added")
		return nil
	}
	for i, e := range m.Entries {
		if e.Skipped {
			continue
		}
		payload, err := r.src.Read(e.file)
		if err == nil && sha256.Sum256(payload) != e.sum {
			err = errOther
		}
		if errors.Is(err, v1.ErrChanged) || errors.Is(err, v1.ErrNotFound) || errors.Is(err, errOther) {
			return &ProblemsError{ErrSourceChanged, []Problem{{e.file.File, err}}}
		}
		if err != nil {
			return err
		}
		if len(batch) == most || bytes+len(payload) > batchBytes {
			if err := add(); err != nil {
				return err
			}
		}
		batch = append(batch, importedOf(e, payload))
		files = append(files, e.file.File)
		bytes += len(payload)
		r.o.progress(Importing, i+1, len(m.Entries))
	}
	return add()
}

func importedOf(e entry, payload []byte) filestore.Imported {
	x := filestore.Imported{ID: e.ID, Payload: payload}
	switch e.file.State {
	case v1.EntryClaimed:
		x.State = filestore.ImportedClaimed
	case v1.EntryFailed:
		x.State = filestore.ImportedFailed
	}
	// If the store cannot represent the time, it uses the time of the import.
	if year := e.file.Modified.UTC().Year(); year >= 1970 && year <= 9999 {
		x.Time = e.file.Modified
	}
	return x
}

// refused converts a batch error to a list of the refused files. ErrFull is
// returned unchanged, because no file is at fault.
func refused(err error, files []string) error {
	var batch *queue.BatchError
	if !errors.As(err, &batch) || errors.Is(err, queue.ErrFull) {
		return err
	}
	e := &ProblemsError{What: ErrUnimportable}
	for _, x := range batch.Refused {
		if errors.Is(x.Err, queue.ErrDuplicate) || errors.Is(x.Err, queue.ErrFailedExists) {
			e.What = errTaken
		}
		e.Problems = append(e.Problems, Problem{files[x.Index], x.Err})
	}
	return e
}
