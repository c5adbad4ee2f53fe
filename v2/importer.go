//go:build unix

package holdfast

import (
	"bytes"
	"context"
	"fmt"
	"sync/atomic"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

var importedStates = [...]queue.State{filestore.ImportedPending: queue.Ready, filestore.ImportedClaimed: queue.Processing, filestore.ImportedFailed: queue.Failed}

// An importer implements filestore.Import.
type importer struct {
	s      *Store
	queue  string
	token  disk.Token
	closed atomic.Bool
}

// OpenImport implements filestore.Store.
func (s admin) OpenImport(ctx context.Context, queueName string, t filestore.ImportToken) (filestore.Import, error) {
	if err := rules.CheckQueue(queueName); err != nil {
		return nil, err
	}
	if disk.Token(t).IsZero() {
		return nil, fmt.Errorf("the import token is zero; use NewImportToken: %w", queue.ErrInvalid)
	}
	i := &importer{s: s.Store, queue: queueName, token: disk.Token(t)}
	var closed bool
	err := core.Run(ctx, backend(s), &core.Op{Kind: core.Grow, Apply: func(tx *core.Tx) (err error) {
		closed, err = tx.OpenImport(queueName, t.String())
		return err
	}})
	if err != nil {
		return nil, err
	}
	i.closed.Store(closed)
	return i, nil
}

// Imports implements filestore.Store.
func (s admin) Imports(ctx context.Context) ([]filestore.ImportInfo, error) {
	var out []filestore.ImportInfo
	err := s.read(ctx, func(v *view) error {
		out = nil
		return v.tx.View(func(tx *core.Tx) (err error) {
			tx.Imports(func(text, name string, closed bool) {
				t, ok := disk.ParseToken(text)
				if !ok {
					err = &queue.CorruptError{File: disk.StateFile, Offset: -1, Reason: "invalid import token"}
				}
				out = append(out, filestore.ImportInfo{Token: filestore.ImportToken(t), Queue: name, Closed: closed})
			})
			return err
		})
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (i *importer) Token() filestore.ImportToken { return filestore.ImportToken(i.token) }

func (i *importer) Queue() string { return i.queue }

func (i *importer) Closed() bool { return i.closed.Load() }

func (i *importer) Add(ctx context.Context, messages ...filestore.Imported) (added int, err error) {
	ms, sizes, err := i.s.validateImported(messages)
	if err != nil || len(ms) == 0 {
		return 0, err
	}
	err = core.Run(ctx, backend{i.s}, &core.Op{
		Kind: core.Enqueue, Payloads: sizes,
		Apply: func(tx *core.Tx) (err error) {
			added, err = tx.Import(i.token.String(), ms)
			return err
		},
	})
	if err != nil {
		return 0, err
	}
	return added, nil
}

// validateImported makes the checks that need no state. It returns copies of
// the messages and the sizes of their payloads.
func (s *Store) validateImported(messages []filestore.Imported) (ms []core.Imported, sizes []int, err error) {
	type side struct {
		id    string
		state filestore.ImportedState
	}
	sides := make(map[side]bool, len(messages))
	ms = make([]core.Imported, len(messages))
	var refused []queue.Refusal
	for i, m := range messages {
		err := s.checkImported(m)
		if at := (side{m.ID, m.State}); err == nil && sides[at] {
			err = fmt.Errorf("%s appears twice as %s: %w", m.ID, m.State, queue.ErrInvalid)
		} else {
			sides[at] = true
		}
		if err != nil {
			refused = append(refused, queue.Refusal{Index: i, Err: err})
			continue
		}
		ms[i] = core.Imported{ID: m.ID, Payload: bytes.Clone(m.Payload), State: importedStates[m.State], Time: m.Time}
		sizes = append(sizes, len(m.Payload))
	}
	if refused != nil {
		return nil, nil, &queue.BatchError{Refused: refused}
	}
	return ms, sizes, nil
}

func (s *Store) checkImported(m filestore.Imported) error {
	if err := rules.CheckID(m.ID); err != nil {
		return err
	}
	if m.State < filestore.ImportedPending || m.State > filestore.ImportedFailed {
		return fmt.Errorf("%s: State is %v; use ImportedPending, ImportedClaimed or ImportedFailed: %w", m.ID, m.State, queue.ErrInvalid)
	}
	if millis := m.Time.UnixMilli(); !m.Time.IsZero() && (millis < 0 || millis > core.MaxMillis) {
		return fmt.Errorf("%s: Time must be in the years 1970 to 9999: %w", m.ID, queue.ErrInvalid)
	}
	if err := rules.CheckPayload(m.Payload, s.opts.MaxPayloadBytes, s.opts.MaxPayloadDepth); err != nil {
		return fmt.Errorf("%s: %w", m.ID, err)
	}
	return nil
}

func (i *importer) Close(ctx context.Context) error {
	err := core.Run(ctx, backend{i.s}, &core.Op{Kind: core.Settle, Apply: func(tx *core.Tx) error {
		return tx.CloseImport(i.token.String())
	}})
	if err != nil {
		return err
	}
	i.closed.Store(true)
	return nil
}

func (i *importer) Abandon(ctx context.Context) error {
	var done bool
	err := core.Run(ctx, backend{i.s}, &core.Op{Kind: core.Settle, Apply: func(tx *core.Tx) (err error) {
		done, err = tx.AbandonImport(i.token.String())
		return err
	}})
	if err != nil || done {
		return err
	}
	return core.FinishRemoval(ctx, backend{i.s}, i.queue)
}
