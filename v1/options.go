//go:build unix

package holdfast

import (
	"context"
	"fmt"
	"time"

	"example.com/holdfast/internal/fsguard"
)

// DefaultMaxEntryBytes is the default entry size limit, as in the npm package.
const DefaultMaxEntryBytes = 16 << 20

// Options configures a Store. Nil and the zero value select the defaults.
// Syncing cannot be disabled.
type Options struct {
	// FailedDir is where Fail moves entries. It must be on the queue's
	// filesystem. If empty, Fail returns ErrOptions.
	FailedDir string

	// ClaimBy selects the system call that claims and fails entries. There is no
	// automatic fallback. The default is HardLink, as in the npm package.
	ClaimBy Route

	// Mechanism selects how file names are resolved. The default is Auto.
	Mechanism Mechanism

	// MaxEntryBytes limits the size of an entry as formatted on disk. The
	// default is 16 MiB, which is also the npm package's default read limit.
	MaxEntryBytes int64

	// TempPrefix is the prefix of temporary files. The default is "holdfast".
	TempPrefix string

	fs    fsguard.FS                                 // nil: the operating system, by Mechanism
	now   func() time.Time                           // nil: the system's clock
	sleep func(context.Context, time.Duration) error // nil: on a timer
}

// A Route is the system call that makes a claim.
type Route int

const (
	// HardLink links the entry to its new name and then removes the old one, as
	// the npm package does. Android denies hard links to apps.
	HardLink Route = iota

	// RenameNoReplace uses renameat2 with RENAME_NOREPLACE and never creates a
	// link. It can share a directory with HardLink and JavaScript consumers.
	// Where it is unsupported, calls return ErrHelperUnavailable.
	RenameNoReplace
)

func (r Route) String() string {
	if r == RenameNoReplace {
		return "rename-no-replace"
	}
	return "hard-link"
}

// A Mechanism selects how file names are resolved. All mechanisms return the
// same results and errors.
type Mechanism string

const (
	// Auto uses descriptor-relative calls if available, and paths otherwise.
	Auto Mechanism = "auto"

	// Off uses paths, checking on each call that the directory has not moved.
	Off Mechanism = "off"

	// Require uses descriptor-relative calls. Open returns ErrHelperUnavailable
	// if they are unavailable.
	Require Mechanism = "require"
)

// checked validates o and fills in the defaults.
func (o *Options) checked() (Options, error) {
	var out Options
	if o != nil {
		out = *o
	}
	if out.ClaimBy != HardLink && out.ClaimBy != RenameNoReplace {
		return out, fmt.Errorf("ClaimBy is %d, must be HardLink or RenameNoReplace: %w", int(out.ClaimBy), ErrOptions)
	}
	switch out.Mechanism {
	case "":
		out.Mechanism = Auto
	case Auto, Off, Require:
	default:
		return out, fmt.Errorf("Mechanism is %q, must be off, auto or require: %w", string(out.Mechanism), ErrOptions)
	}
	switch {
	case out.MaxEntryBytes < 0:
		return out, fmt.Errorf("MaxEntryBytes is %d, must not be negative: %w", out.MaxEntryBytes, ErrOptions)
	case out.MaxEntryBytes == 0:
		out.MaxEntryBytes = DefaultMaxEntryBytes
	}
	if out.TempPrefix == "" {
		out.TempPrefix = "holdfast"
	}
	if len(out.TempPrefix) > maxTempPrefix || !plainName(out.TempPrefix) {
		return out, fmt.Errorf("TempPrefix is %q, must be at most %d letters, digits, dots, underscores or hyphens: %w", out.TempPrefix, maxTempPrefix, ErrOptions)
	}
	if out.now == nil {
		out.now = time.Now
	}
	if out.sleep == nil {
		out.sleep = sleep
	}
	if out.fs == nil {
		fs, err := out.Mechanism.open()
		if err != nil {
			return out, err
		}
		out.fs = fs
	}
	return out, nil
}

func (m Mechanism) open() (fsguard.FS, error) {
	if m == Off {
		return fsguard.Paths(), nil
	}
	err := fsguard.CheckRelative()
	switch {
	case err == nil:
		return fsguard.OS(), nil
	case m == Require:
		return nil, &Error{File: "mechanism " + string(m), What: ErrHelperUnavailable, Err: err}
	}
	return fsguard.Paths(), nil
}
