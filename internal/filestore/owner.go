package filestore

import (
	"fmt"
	"time"

	"example.com/holdfast/queue"
)

// An Owner identifies the writer that holds the store's lock. Package v2
// declares the identical type, so that its documentation shows the fields.
type Owner = struct {
	Token     string    `json:"token"` // empty: the record could not be read
	PID       int       `json:"pid"`   // informational; never used to decide liveness
	Host      string    `json:"host"`
	Boot      string    `json:"boot"` // boot id; empty: unknown
	Since     time.Time `json:"since"`
	Uncertain bool      `json:"uncertain"` // the writer recorded an uncertain commit
}

// A DeadOwnerPolicy is a value of Settings.OnDeadOwner.
type DeadOwnerPolicy string

// The policies. Package v2 documents them.
const (
	Stop        DeadOwnerPolicy = "stop"
	AutoRecover DeadOwnerPolicy = "recover"
)

// Settings are kept in the store, so that every process agrees on them.
type Settings struct {
	// OnDeadOwner is what a process does when the last owner of the transfer
	// lock died inside a commit.
	OnDeadOwner DeadOwnerPolicy `json:"on_dead_owner"`
}

// Check returns queue.ErrInvalid for an unknown value.
func (s Settings) Check() error {
	switch s.OnDeadOwner {
	case Stop, AutoRecover:
		return nil
	}
	return fmt.Errorf("on_dead_owner %q is not stop or recover: %w", s.OnDeadOwner, queue.ErrInvalid)
}

// Recovery reports what Recover found and did. Package v2 declares the
// identical type.
type Recovery = struct {
	Owner        *Owner // whose unfinished work was found; nil: there was none
	Revision     uint64 // the store's revision afterwards
	TempsRemoved int    // leftover temporary files that were removed

	Recreated []string // names of the missing directories that were created again
}

// RecoverySpaceError reports a recovery that did not fit on the disk.
type RecoverySpaceError struct {
	Bytes int64 // the least space to free
	Err   error
}

func (e *RecoverySpaceError) Error() string {
	return fmt.Sprintf("recovering: %v; the reserve is used up, so free one inode and at least %d bytes on this filesystem", e.Err, e.Bytes)
}

func (e *RecoverySpaceError) Unwrap() error { return e.Err }
