//go:build unix

package holdfast

import (
	"time"

	"example.com/holdfast/v2/internal/seam"
)

// Options configures a store handle. Nil and the zero value select the
// defaults. No option turns fsync off.
type Options struct {
	// MaxPayloadBytes bounds one payload. Zero: 16 MiB. A payload that was accepted
	// under a higher bound is still delivered.
	MaxPayloadBytes int

	// MaxPayloadDepth bounds how deeply arrays and objects may nest in a payload
	// that is enqueued. Zero: 512.
	MaxPayloadDepth int

	// MinFreeBytes is the free space below which an enqueue returns
	// queue.ErrFull. An Update that also acks a message is exempt, so that
	// workers with follow-ups can drain. Zero: 8 MiB. Negative: no limit.
	MinFreeBytes int64

	// AllowUnsafeRoot accepts a directory that belongs to another user or that
	// others can write, such as a volume with Kubernetes' fsGroup. All of them can
	// then change messages. New files have mode 0600, which may lock the owner out.
	// Zero: such a directory is queue.ErrUnsafe. OpenReadOnly checks only the mode.
	AllowUnsafeRoot bool

	// OnDeadOwner set to [AutoRecover] gives consent to recover after a process
	// died inside a commit. It applies to this handle, and lets OpenOrCreate
	// finish an interrupted creation. Create also saves it in the store, for every
	// program; afterwards only "holdfast set" changes that. Empty or [Stop]: recover
	// only if the store has such consent. OpenReadOnly never recovers.
	OnDeadOwner DeadOwnerPolicy

	// ReadLockTimeout applies to OpenReadOnly. A read that has waited this long for
	// the lock returns the last committed state, marked as unconfirmed. Further
	// reads do not wait again until that writer commits or unlocks. Zero:
	// wait until the context ends.
	ReadLockTimeout time.Duration

	// ForRestore makes a store that this call creates refuse everything but a
	// restore, copy or salvage, from its first commit. A crash before that begins
	// then leaves no empty store that looks restored.
	ForRestore bool

	seam seam.Options // set only by tests
}

// A DeadOwnerPolicy says what a process does when the last owner of the transfer
// lock died inside a commit.
type DeadOwnerPolicy string

// Values of Options.OnDeadOwner.
const (
	// Stop returns ErrStaleLock until an operator calls Recover.
	Stop DeadOwnerPolicy = "stop"

	// AutoRecover recovers and continues. The kernel's release of the lock is the
	// proof that the owner is dead.
	AutoRecover DeadOwnerPolicy = "recover"
)
