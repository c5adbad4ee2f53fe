//go:build unix

package backup

import (
	"errors"
	"fmt"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

type Error = filestore.BackupError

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
