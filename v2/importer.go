//go:build unix

package holdfast

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"sync/atomic"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// ImportToken identifies an import. Its text is 26 characters of a-z and 2-7.
// Save it before you open the import: resuming requires the same token.
type ImportToken [16]byte

// NewImportToken returns a random token.
func NewImportToken() (t ImportToken) {
	_, _ = rand.Read(t[:]) // never returns an error
	return t
}

// ParseImportToken parses the result of [ImportToken.String]. Any other text is
// queue.ErrInvalid.
func ParseImportToken(s string) (ImportToken, error) {
	t, ok := disk.ParseToken(s)
	if !ok || t.IsZero() {
		return ImportToken{}, fmt.Errorf("%q is not an import token: %w", s, queue.ErrInvalid)
	}
	return ImportToken(t), nil
}

func (t ImportToken) String() string { return disk.Token(t).String() }

// ImportedState is the state that a message had in its original store.
type ImportedState int

const (
	ImportedPending ImportedState = iota // becomes pending
	ImportedClaimed                      // becomes pending, as if claimed once and released
	ImportedFailed                       // becomes failed, with one attempt
)

var importedStates = [...]queue.State{ImportedPending: queue.Ready, ImportedClaimed: queue.Processing, ImportedFailed: queue.Failed}

func (x ImportedState) String() string {
	switch x {
	case ImportedPending:
		return "pending"
	case ImportedClaimed:
		return "claimed"
	case ImportedFailed:
		return "failed"
	}
	return fmt.Sprintf("ImportedState(%d)", int(x))
}

// Imported is a message to import. An ID may appear once per state. If it is
// both claimed and pending, the claimed message is delivered first.
type Imported struct {
	// ID is required, because Add uses it to recognize repeats. It also becomes
	// the name of a failed message. See [rules.CheckID].
	ID string

	Payload []byte // one JSON value, validated as by Enqueue
	State   ImportedState

	// Time becomes the enqueue time and, for a failed message, the failure
	// time. It is truncated to milliseconds and must be in the years 1970 to
	// 9999. Zero: the time of the Add.
	Time time.Time
}

// ImportInfo describes an open or closed import.
type ImportInfo struct {
	Token  ImportToken
	Queue  string
	Closed bool
}

// Import adds messages from another store to one queue, and may span many calls
// and processes. Until Close, every other change to the queue fails with
// ErrImporting and the queue does not count as complete. No worker can
// therefore claim a message that Abandon would remove.
//
// All methods are idempotent and safe for concurrent use. Repeat a call after a
// crash or any error, including queue.ErrUncertain.
type Import struct {
	s      *Store
	queue  string
	token  disk.Token
	closed atomic.Bool
}

// OpenImport starts or resumes the import t, and creates the queue if needed.
// On nil the import is durably recorded. If it was already closed, nothing
// changes and the result reports Closed.
//
// Besides the errors of any commit, it returns ErrImporting if the queue has
// another open import, queue.ErrInvalid if t belongs to another queue, and
// queue.ErrFull if the disk is full.
func (s *Store) OpenImport(ctx context.Context, queueName string, t ImportToken) (*Import, error) {
	if err := rules.CheckQueue(queueName); err != nil {
		return nil, err
	}
	if disk.Token(t).IsZero() {
		return nil, fmt.Errorf("the import token is zero; use NewImportToken: %w", queue.ErrInvalid)
	}
	i := &Import{s: s, queue: queueName, token: disk.Token(t)}
	var closed bool
	err := core.Run(ctx, backend{s}, &core.Op{Kind: core.Grow, Apply: func(tx *core.Tx) (err error) {
		closed, err = tx.OpenImport(queueName, t.String())
		return err
	}})
	if err != nil {
		return nil, err
	}
	i.closed.Store(closed)
	return i, nil
}

// Imports returns the open and closed imports, sorted by token.
func (s *Store) Imports(ctx context.Context) ([]ImportInfo, error) {
	var out []ImportInfo
	err := s.read(ctx, func(v *view) error {
		out = nil
		return v.tx.View(func(tx *core.Tx) (err error) {
			tx.Imports(func(text, name string, closed bool) {
				t, ok := disk.ParseToken(text)
				if !ok {
					err = &CorruptError{File: disk.StateFile, Offset: -1, Reason: "invalid import token"}
				}
				out = append(out, ImportInfo{ImportToken(t), name, closed})
			})
			return err
		})
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// Token returns the import's token.
func (i *Import) Token() ImportToken { return ImportToken(i.token) }

// Queue returns the name of the destination queue.
func (i *Import) Queue() string { return i.queue }

// Closed reports whether OpenImport found the import closed, or Close has
// succeeded on i. It does not read the store.
func (i *Import) Closed() bool { return i.closed.Load() }

// Add imports messages in order, in one commit, and returns how many were new.
// It skips those whose ID and state this import has already added. On nil all
// of them are durable.
//
// If any message is refused, nothing changes and the error is a
// *queue.BatchError. Apart from invalid input, the reasons are
// queue.ErrDuplicate and queue.ErrFailedExists, for a conflict with a message
// from outside this import. Add returns ErrNotImporting after Close or Abandon.
// Its other errors are those of Enqueue.
func (i *Import) Add(ctx context.Context, messages ...Imported) (added int, err error) {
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
func (s *Store) validateImported(messages []Imported) (ms []core.Imported, sizes []int, err error) {
	type side struct {
		id    string
		state ImportedState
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

func (s *Store) checkImported(m Imported) error {
	if err := rules.CheckID(m.ID); err != nil {
		return err
	}
	if m.State < ImportedPending || m.State > ImportedFailed {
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

// Close finishes the import and makes its messages available. On nil that is
// durable. It works on a full disk, and returns ErrNotImporting if the import
// was abandoned.
func (i *Import) Close(ctx context.Context) error {
	err := core.Run(ctx, backend{i.s}, &core.Op{Kind: core.Settle, Apply: func(tx *core.Tx) error {
		return tx.CloseImport(i.token.String())
	}})
	if err == nil {
		i.closed.Store(true)
	}
	return err
}

// Abandon removes the import and its messages, which are counted as cleared or
// purged. On nil that is durable. A large import takes several commits; if they
// are interrupted, the next change to the queue finishes the removal. Abandon
// works on a full disk, and returns ErrNotImporting if the import is closed.
func (i *Import) Abandon(ctx context.Context) error {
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
