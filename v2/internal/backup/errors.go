//go:build unix

package backup

import (
	"errors"
	"fmt"

	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// Error reports a missing, damaged or unexpected file in a backup. It matches
// disk.ErrBackup and Err.
type Error struct {
	Entry  string // path within the backup
	Reason string
	Err    error // the cause; may be nil
}

func (e *Error) Error() string { return fmt.Sprintf("%.256q in the backup: %s", e.Entry, e.Reason) }

func (e *Error) Unwrap() []error {
	if e.Err == nil {
		return []error{disk.ErrBackup}
	}
	return []error{disk.ErrBackup, e.Err}
}

func badEntry(path, format string, args ...any) error {
	return &Error{Entry: path, Reason: fmt.Sprintf(format, args...)}
}

func missing(path string) error { return badEntry(path, "is missing: this is not a complete backup") }

// asBackupError attributes corruption that a restore found to the backup.
func asBackupError(err error) error {
	corrupt, ok := errors.AsType[*disk.CorruptError](disk.IndexError(err))
	if !ok {
		return err
	}
	e := &Error{Entry: corrupt.File, Reason: corrupt.Reason, Err: corrupt}
	if errors.Is(err, queue.ErrVersion) {
		e.Reason = "must be restored by the version that wrote it: " + e.Reason
	}
	return e
}
