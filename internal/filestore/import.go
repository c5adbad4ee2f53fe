package filestore

import (
	"context"
	"crypto/rand"
	"encoding/base32"
	"fmt"
	"time"

	"example.com/holdfast/queue"
)

// ImportToken identifies an import. Its text is 26 characters of a-z and 2-7.
// Save it before you open the import: resuming requires the same token.
type ImportToken [16]byte

var tokenText = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// NewImportToken returns a random token.
func NewImportToken() (t ImportToken) {
	_, _ = rand.Read(t[:]) // never returns an error
	return t
}

// ParseImportToken parses the result of [ImportToken.String]. Any other text is
// queue.ErrInvalid.
func ParseImportToken(s string) (ImportToken, error) {
	b, err := tokenText.DecodeString(s)
	var t ImportToken
	copy(t[:], b)
	if err != nil || t.String() != s || t == (ImportToken{}) {
		return ImportToken{}, fmt.Errorf("%q is not an import token: %w", s, queue.ErrInvalid)
	}
	return t, nil
}

func (t ImportToken) String() string { return tokenText.EncodeToString(t[:]) }

// ImportedState is the state that a message had in its original store.
type ImportedState int

const (
	ImportedPending ImportedState = iota // becomes pending
	ImportedClaimed                      // becomes pending, as if claimed once and released
	ImportedFailed                       // becomes failed, with one attempt
)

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
	// the name of a failed message.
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
type Import interface {
	// Token returns the import's token.
	Token() ImportToken

	// Queue returns the name of the destination queue.
	Queue() string

	// Closed reports whether OpenImport found the import closed, or Close has
	// succeeded on i. It does not read the store.
	Closed() bool

	// Add imports messages in order, in one commit, and returns how many were new.
	// It skips those whose ID and state this import has already added. On nil all
	// of them are durable.
	//
	// If any message is refused, nothing changes and the error is a
	// *queue.BatchError. Apart from invalid input, the reasons are
	// queue.ErrDuplicate and queue.ErrFailedExists, for a conflict with a message
	// from outside this import. Add returns ErrNotImporting after Close or Abandon.
	// Its other errors are those of Enqueue.
	Add(ctx context.Context, messages ...Imported) (added int, err error)

	// Close finishes the import and makes its messages available. On nil that is
	// durable. It works on a full disk, and returns ErrNotImporting if the import
	// was abandoned.
	Close(ctx context.Context) error

	// Abandon removes the import and its messages, which are counted as cleared or
	// purged. On nil that is durable. A large import takes several commits; if they
	// are interrupted, the next change to the queue finishes the removal. Abandon
	// works on a full disk, and returns ErrNotImporting if the import is closed.
	Abandon(ctx context.Context) error
}

// ImportingError names the open import that locks a queue. It unwraps to
// queue.ErrImporting.
type ImportingError struct {
	Queue string
	Token ImportToken
}

func (e *ImportingError) Error() string {
	return fmt.Sprintf("import %s into queue %s is unfinished; run it again or abandon it", e.Token, e.Queue)
}

func (e *ImportingError) Unwrap() error { return queue.ErrImporting }
