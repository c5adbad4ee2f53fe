//go:build unix

package migrate

import (
	"context"

	"example.com/holdfast/internal/filestore"
	v1 "example.com/holdfast/v1"

	"example.com/holdfast/queue"
)

// pageSize is the number of messages listed per call.
const pageSize = 1000

// checkConflicts returns an error if the queue has an open import or messages
// with the same IDs. The store would refuse these too, but only batch by batch,
// after the import has started.
func (r *migration) checkConflicts(ctx context.Context, m *marker) error {
	all, err := r.store.Imports(ctx)
	if err != nil {
		return err
	}
	for _, i := range all {
		if i.Queue == r.o.Queue && !i.Closed {
			return &filestore.ImportingError{Queue: i.Queue, Token: i.Token}
		}
	}
	taken := map[entryKey]bool{}
	err = eachListed(func(o queue.ListOptions) (queue.Page, error) {
		o.State = queue.Live
		return r.store.List(ctx, r.o.Queue, o)
	}, func(e queue.Entry) {
		state := v1.EntryPending
		if e.State == queue.Processing || e.Returned != "" {
			state = v1.EntryClaimed
		}
		taken[entryKey{e.ID, state}] = true
	})
	if err != nil {
		return err
	}
	if r.rep.Failed > 0 {
		st, err := r.store.Status(ctx, queue.StatusOptions{Queues: []string{r.o.Queue}})
		if err != nil {
			return err
		}
		err = eachListed(func(o queue.ListOptions) (queue.Page, error) {
			o.Namespace = new(st.Queues[r.o.Queue].FailedNamespace)
			return r.store.List(ctx, "", o)
		}, func(e queue.Entry) {
			taken[entryKey{e.FailedName, v1.EntryFailed}] = true
		})
		if err != nil {
			return err
		}
	}
	var problems []Problem
	for _, e := range m.Entries {
		if e.Skipped || !taken[entryKey{e.ID, e.file.State}] {
			continue
		}
		err := queue.ErrDuplicate
		if e.file.State == v1.EntryFailed {
			err = queue.ErrFailedExists
		}
		problems = append(problems, Problem{e.file.File, err})
	}
	if problems != nil {
		return &ProblemsError{errTaken, problems}
	}
	return nil
}

// eachListed calls see for every entry of a paged list.
func eachListed(get func(queue.ListOptions) (queue.Page, error), see func(queue.Entry)) error {
	for o := (queue.ListOptions{Limit: pageSize}); ; {
		page, err := get(o)
		if err != nil {
			return err
		}
		for _, e := range page.Entries {
			see(e)
		}
		o.After = page.Next
		if o.After == "" {
			return nil
		}
	}
}
