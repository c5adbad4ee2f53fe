package filestore

import (
	"errors"
	"fmt"
	"time"
)

// BackupOptions configures Backup and BackupTar. The zero value works.
type BackupOptions struct {
	// Progress, if set, receives the number of bytes copied so far. It is
	// called without the transfer lock.
	Progress func(done, total int64)
}

// BackupReport describes a finished backup.
type BackupReport struct {
	Store    string    `json:"store"`
	Revision uint64    `json:"revision"`
	Taken    time.Time `json:"taken"`
	Messages int64     `json:"messages"` // pending and processing
	Failed   int64     `json:"failed"`
	Files    int64     `json:"files"` // including the manifest
	Bytes    int64     `json:"bytes"` // total size of the files
}

// Restored describes a restored store.
type Restored struct {
	Store    string `json:"store"`    // the new store's ID
	Revision uint64 `json:"revision"` // CopyRevision + 1

	CopyOf       string `json:"copy_of"` // the original store's ID
	CopyRevision uint64 `json:"copy_revision"`

	Messages     int64 `json:"messages"`
	Failed       int64 `json:"failed"`
	Returned     int64 `json:"returned"` // were processing, and are pending again
	OpenImports  int64 `json:"open_imports"`
	Objects      int64 `json:"objects"`
	PayloadBytes int64 `json:"payload_bytes"`
}

// ErrBackup is exported and documented by package v2.
var ErrBackup = errors.New("not a complete backup")

// BackupError reports a missing, damaged or unexpected file in a backup. It matches
// ErrBackup and Err.
type BackupError struct {
	Entry  string // path within the backup
	Reason string
	Err    error // the cause; may be nil
}

func (e *BackupError) Error() string {
	return fmt.Sprintf("%.256q in the backup: %s", e.Entry, e.Reason)
}

func (e *BackupError) Unwrap() []error {
	if e.Err == nil {
		return []error{ErrBackup}
	}
	return []error{ErrBackup, e.Err}
}
