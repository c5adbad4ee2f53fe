//go:build unix

package holdfast

import (
	"time"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/liveness"
)

// Bounds that hold when Options say nothing else.
const (
	DefaultMaxPayloadBytes = queue.DefaultMaxPayloadBytes
	DefaultMaxPayloadDepth = queue.DefaultMaxPayloadDepth
	DefaultMinFreeBytes    = 8 << 20
)

// Options shape how a store is created or opened. A nil *Options is the zero
// value, and the zero value works. There is no option that turns syncing off.
type Options struct {
	// MaxPayloadBytes bounds one payload. Zero: 16 MiB. A payload that was accepted
	// under a higher bound is still delivered.
	MaxPayloadBytes int

	// MaxPayloadDepth bounds how deeply arrays and objects may nest in a payload
	// that is enqueued. Zero: 512.
	MaxPayloadDepth int

	// MinFreeBytes is the free space below which an enqueue is refused with
	// queue.ErrFull. Zero: 8 MiB. Negative: no floor.
	MinFreeBytes int64

	// AllowUnsafeRoot accepts a directory that belongs to another user or can be
	// written by others. Files that this process makes are its own, mode 0600: the
	// directory's owner may then be locked out of the store. Zero: it is refused with
	// ErrUnsafe. A look (OpenReadOnly) asks only that others cannot write it.
	AllowUnsafeRoot bool

	// OnDeadOwner set to AutoRecover gives consent to recover after a process
	// died inside a commit. It applies to this handle whatever the store's
	// Settings say, and lets OpenOrCreate finish an interrupted creation. Create
	// also saves it in Settings, for every program; Open never changes them.
	// Zero or Stop: recover only if Settings consent. OpenReadOnly never recovers.
	OnDeadOwner OnDeadOwner

	// LookAfter is for OpenReadOnly: how long a look waits for the lock before it
	// shows the last committed state, marked as unsettled. Zero: it waits for as
	// long as the context lets it.
	LookAfter time.Duration

	fs    fsguard.FS // nil: the operating system
	clock clock      // nil: the system's
	rand  randReader // nil: the system's

	index   index.Config // zero: index.DefaultConfig
	pollOff bool         // whoever waits is woken by events, commits and due times alone

	minReserve int64 // smallest size of a reserve file; zero: minReserveFile

	gather time.Duration // of gatherIdle's; negative: no commit waits for company

	holders *liveness.Registry // nil: this process's; tests play several processes in one
}

// OnDeadOwner says what a process does when the last owner of the transfer lock
// died inside a commit. It is a string: "stop" or "recover".
type OnDeadOwner = disk.OnDeadOwner

const (
	// Stop returns ErrStaleLock until an operator calls Recover.
	Stop = disk.Stop

	// AutoRecover recovers and continues. The kernel's release of the lock is the
	// proof that the owner is dead.
	AutoRecover = disk.AutoRecover
)

// Settings are kept in the store, so that every process agrees on them. The
// only field is OnDeadOwner.
type Settings = disk.Settings
