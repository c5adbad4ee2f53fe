//go:build unix

package migrate

import (
	"cmp"
	"fmt"

	v1 "example.com/holdfast/v1"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// Options describes the source and destination of an import.
type Options struct {
	// From is the v1 queue directory.
	From string

	// Failed is the v1 failed directory. If it is empty, a new import omits
	// failed entries and a resumed one uses its original directory. A shared
	// failed directory can be imported only once; see ErrOtherImport.
	Failed string

	// Queue is the destination queue.
	Queue string

	// SourceStopped confirms that every program using the v1 directories has
	// stopped and cannot restart. Import requires it unless DryRun is set.
	SourceStopped bool

	// RemoveLocks lists the file names of transfer locks to remove. List a lock
	// only if you know that its owner is dead. Any other lock stops the import.
	// Names that do not exist appear in Report.LocksMissing.
	RemoveLocks []string

	// DryRun makes Import validate and report without changing anything.
	// Abandon and RemoveSource refuse it with queue.ErrInvalid.
	DryRun bool

	// SkipInvalid leaves invalid entries in the v1 directory, where
	// RemoveSource also keeps them. By default an invalid entry prevents the
	// import.
	SkipInvalid bool

	// V1 holds the options for opening the v1 directory. FailedDir is ignored,
	// and ClaimBy selects how interrupted transitions are finished. Nil:
	// RenameNoReplace, which works where hard links are forbidden.
	V1 *v1.Options

	// MaxPayloadBytes and MaxPayloadDepth should match the store's options, so
	// that invalid entries are found before the import starts. Zero: the
	// store's defaults.
	MaxPayloadBytes, MaxPayloadDepth int

	// Progress, if set, is called about every 64 entries.
	Progress func(Progress)

	step  func(string) // test hook, called after each step
	batch int          // messages per commit; zero: batchMessages
}

var errDryRun = fmt.Errorf("only Import supports DryRun: %w", queue.ErrInvalid)

// Phase names a long-running step.
type Phase string

const (
	Checking  Phase = "checking"
	Importing Phase = "importing"
	Removing  Phase = "removing"
)

// Progress reports how much of a phase is done.
type Progress struct {
	Phase       Phase
	Done, Total int // entries
}

func (o *Options) v1() *v1.Options {
	out := v1.Options{ClaimBy: v1.RenameNoReplace}
	if o.V1 != nil {
		out = *o.V1
	}
	out.FailedDir = o.Failed
	return &out
}

func (o *Options) bounds() (bytes, depth int) {
	return cmp.Or(o.MaxPayloadBytes, rules.DefaultMaxPayloadBytes), cmp.Or(o.MaxPayloadDepth, rules.DefaultMaxPayloadDepth)
}

func (o *Options) at(step string) {
	if o.step != nil {
		o.step(step)
	}
}

func (o *Options) progress(p Phase, done, total int) {
	if o.Progress != nil && (done%64 == 0 || done == total) {
		o.Progress(Progress{p, done, total})
	}
}

// Report describes what an import did, or what a dry run would do. After an
// error it covers the steps that were completed.
type Report struct {
	Store, Queue string
	FailedDir    string // empty if failed entries are not imported
	Token        string // empty if no import was started
	DryRun       bool
	Resumed      bool // an earlier call started the import
	Closed       bool // the import is durably closed

	Claimed, Pending, Failed int   // entries in the whole import
	Bytes                    int64 // their total size
	Added                    int   // messages added by this call

	Recovered    []string      // IDs whose interrupted transition was finished
	LocksRemoved []v1.HeldLock // from Options.RemoveLocks
	LocksMissing []string      // in Options.RemoveLocks, but not found
	Skipped      []Problem     // invalid entries, with SkipInvalid
	Delivered    []string      // markers of finished work; not imported
	Temps        []string      // temporary files; not imported
	Strays       []string      // other files; not imported
}

// Problem is an error that concerns one file.
type Problem struct {
	File string // a name in the queue directory, or a path in the failed one
	Err  error
}
