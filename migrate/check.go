//go:build unix

package migrate

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	v1 "example.com/holdfast/v1"

	"example.com/holdfast/internal/rules"
)

// check reads every entry and returns the manifest. Invalid entries cause a
// *ProblemsError unless SkipInvalid is set.
func (r *migration) check(ctx context.Context, found []v1.Entry) ([]entry, error) {
	out := []entry{}
	for i, file := range found {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		e := entryOf(file)
		problem, err := r.checkOne(&e)
		if err != nil {
			return nil, err
		}
		if problem != nil {
			e.Skipped = true
			r.rep.Skipped = append(r.rep.Skipped, Problem{file.File, problem})
		}
		out = append(out, e)
		r.o.progress(Checking, i+1, len(found))
	}
	slices.SortFunc(r.rep.Skipped, func(a, b Problem) int { return cmp.Compare(a.File, b.File) })
	if len(r.rep.Skipped) > 0 && !r.o.SkipInvalid {
		problems := r.rep.Skipped
		r.rep.Skipped = nil
		return nil, &ProblemsError{ErrUnimportable, problems}
	}
	return out, nil
}

// checkOne validates an entry and sets its checksum. It returns problem if the
// entry is invalid, and err if the import must stop.
func (r *migration) checkOne(e *entry) (problem, err error) {
	switch {
	case !e.file.Plain:
		return v1.ErrNotFile, nil
	case e.file.Links > 1 && r.src.FailedDir() == "" && e.file.State == v1.EntryClaimed:
		return fmt.Errorf("%w: the file has %d hard links; if one is in a failed directory, pass that directory as --failed", v1.ErrPathMismatch, e.file.Links), nil
	case e.file.Links > 1:
		return fmt.Errorf("%w: the file has %d hard links; remove the links outside the queue directory", v1.ErrPathMismatch, e.file.Links), nil
	}
	if err := rules.CheckID(e.ID); err != nil {
		return err, nil
	}
	payload, err := r.src.Read(e.file)
	switch {
	case errors.Is(err, v1.ErrTooLarge):
		return err, nil
	case errors.Is(err, v1.ErrNotFound), errors.Is(err, v1.ErrChanged):
		return nil, &ProblemsError{ErrSourceChanged, []Problem{{e.file.File, err}}}
	case errors.Is(err, v1.ErrPathMismatch) && r.unrecovered:
		return nil, nil // recovery will remove the second link
	case err != nil:
		return nil, err
	}
	bytes, depth := r.o.bounds()
	if err := rules.CheckPayload(payload, bytes, depth); err != nil {
		return err, nil
	}
	e.sum = sha256.Sum256(payload)
	e.SHA256 = hex.EncodeToString(e.sum[:])
	return nil, nil
}

// count sets the report's totals from the manifest.
func (r *migration) count(m *marker) {
	r.rep.Claimed = 0
	r.rep.Pending = 0
	r.rep.Failed = 0
	r.rep.Bytes = 0
	for _, e := range m.Entries {
		if e.Skipped {
			continue
		}
		r.rep.Bytes += e.Size
		switch e.file.State {
		case v1.EntryClaimed:
			r.rep.Claimed++
		case v1.EntryPending:
			r.rep.Pending++
		case v1.EntryFailed:
			r.rep.Failed++
		}
	}
}
