package transfer

import (
	"context"
	"fmt"
	"slices"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
)

// An endpoint is a store at one end of a transfer.
type endpoint struct {
	core.Transfer
	id   string
	file filestore.Store // nil for the other engines
}

// endpointOf returns the engine below s.
func endpointOf(s queue.Store) (endpoint, error) {
	records := core.TransferOf(s)
	if records == nil {
		return endpoint{}, fmt.Errorf("the Unwrap method of %T does not lead to an engine; return the inner store's Unwrap from it: %w", s, queue.ErrInvalid)
	}
	file, _ := filestore.As(s)
	return endpoint{records, s.ID(), file}, nil
}

// storeSource reads the records of a store, which must stay at one revision.
type storeSource struct {
	store    core.Exporter
	revision uint64
	pageSize int
	start    string // cursor of the first page
}

func newStoreSource(ctx context.Context, store core.Exporter, o Options) (storeSource, error) {
	first, err := store.Export(ctx, "", 1)
	if err != nil {
		return storeSource{}, &SourceError{err}
	}
	s := storeSource{store: store, revision: first.Revision, pageSize: o.pageSize}
	if err := s.check(first); err != nil {
		return storeSource{}, &SourceError{err}
	}
	return s, nil
}

func (s storeSource) read(ctx context.Context, yield func(page) error) error {
	for cursor := s.start; ; {
		exported, err := s.export(ctx, cursor, s.pageSize)
		if err != nil {
			return err
		}
		cursor = exported.Next
		if err := yield(page{records: exported.Records, next: cursor}); err != nil {
			return err
		}
		if cursor == "" {
			return nil
		}
	}
}

func (s storeSource) export(ctx context.Context, after string, limit int) (core.Exported, error) {
	exported, err := s.store.Export(ctx, after, limit)
	if err != nil {
		return exported, err
	}
	return exported, s.check(exported)
}

// check returns an error if a page of the store must not be transferred.
func (s storeSource) check(exported core.Exported) error {
	switch {
	case exported.Marker != "":
		return core.ErrCopying
	case exported.Unconfirmed:
		return ErrUnconfirmed
	case exported.Revision != s.revision:
		return fmt.Errorf("%w while it was read, from revision %d to %d", ErrSourceChanged, s.revision, exported.Revision)
	}
	return nil
}

// withoutImports leaves out the records of finished v1 imports, and refuses an
// unfinished one.
type withoutImports struct{ source }

func (w withoutImports) read(ctx context.Context, yield func(page) error) error {
	return w.source.read(ctx, func(p page) error {
		for _, r := range p.records {
			if q, ok := r.Value.(core.Queue); ok && q.Import.Token != "" {
				return fmt.Errorf("%s: %w", r.Key, queue.ErrImporting)
			}
		}
		p.records = slices.DeleteFunc(p.records, core.Record.IsImport)
		return yield(p)
	})
}

// checkCounts returns an error if a store's records left out a message.
func (s summary) checkCounts() error {
	if n := s.Pending + s.Failed; s.counted != n {
		return &SourceError{fmt.Errorf("the source has %d messages, but its queue counts add up to %d: %w", n, s.counted, queue.ErrCorrupt)}
	}
	return nil
}
