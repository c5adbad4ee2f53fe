package transfer

import (
	"errors"
	"fmt"

	"example.com/holdfast/queue"
)

// Errors about the source. They are wrapped in a [SourceError].
var (
	// ErrSourceChanged is returned when the source changed while it was read.
	ErrSourceChanged = errors.New("the source has changed")

	// ErrBackup is returned when the input of Restore is cut off, damaged or no
	// backup. It also matches queue.ErrDamaged if Options.SkipDamaged would get past
	// the damage, and queue.ErrVersion for another version of the format.
	ErrBackup = errors.New("not a complete backup")

	// ErrUnconfirmed is returned when the source's last commit may not be durable.
	// Recover the source first.
	ErrUnconfirmed = errors.New("the source needs recovery")
)

// ErrMismatch is returned when the destination does not read back as written.
// It stays closed.
var ErrMismatch = errors.New("the copy differs from the source")

// SourceError wraps an error that concerns the source, not the destination.
type SourceError struct{ Err error }

func (e *SourceError) Error() string { return e.Err.Error() }
func (e *SourceError) Unwrap() error { return e.Err }

func sameStoreError(id string) error {
	return fmt.Errorf("the source and the destination are the same store, %s: %w", id, queue.ErrInvalid)
}
