package filestore

import "time"

// CollectOptions configure [Store.Collect]. The zero value works.
type CollectOptions struct {
	// DryRun measures the store and changes nothing. It works on a read-only
	// handle, where Options.ReadLockTimeout applies. Without the lock, it may
	// count the files of a commit in progress as reclaimable.
	DryRun bool

	// StepEntries is the most objects that one hold of the lock deletes or
	// repacks, from 1 to 65536. Zero: 256.
	StepEntries int

	// Progress, if not nil, is called between steps. It may use the store.
	Progress func(CollectReport)
}

// CollectReport describes what Collect did and the space that is still in use.
type CollectReport struct {
	DryRun     bool   `json:"dry_run"`
	Done       bool   `json:"done"`         // it ran to the end
	Deferred   bool   `json:"deferred"`     // it stopped with ErrDeferred
	OutOfSpace bool   `json:"out_of_space"` // it skipped work that did not fit on the disk
	Revision   uint64 `json:"revision"`     // the last one that it read

	// Bytes of allocated blocks, as du counts them. The first three add up to
	// the size of the store when Collect returns. The gain from repacking and
	// compacting is an estimate.
	LiveBytes        int64 `json:"live_bytes"`        // what a collection keeps
	ReclaimableBytes int64 `json:"reclaimable_bytes"` // what a collection can still free
	ReserveBytes     int64 `json:"reserve_bytes"`
	FreedBytes       int64 `json:"freed_bytes"` // net; zero in a dry run

	// Deleted objects and temporary files, and the lengths of their files. A dry
	// run counts those that are unreferenced now.
	Objects   int64 `json:"objects"`
	Bytes     int64 `json:"bytes"`
	Temps     int64 `json:"temps"`
	TempBytes int64 `json:"temp_bytes"`

	LiveObjects int64 `json:"live_objects"` // objects in use
	Repacked    int64 `json:"repacked"`     // payloads moved to new objects
	Compactions int64 `json:"compactions"`  // commits that compacted the index

	// Kept lists what Collect could not safely delete or repack, by reason.
	Kept []CollectKept `json:"kept"`

	Examined int64 `json:"examined"` // entries examined in the current pass
	Total    int64 `json:"total"`    // entries of the current pass

	Holds       int64         `json:"holds"`           // times that it took the lock
	LongestHold time.Duration `json:"longest_hold_ns"` // not counting reading the state
}

// CollectKept counts the entries that were left in place for one reason.
type CollectKept struct {
	Reason string `json:"reason"`
	Count  int64  `json:"count"`
	First  string `json:"first"`           // path of the first, relative to the store
	Error  string `json:"error,omitempty"` // the first error, if any
}

// Values of CollectKept.Reason.
const (
	KeptName       = "not the name of an object"
	KeptKind       = "not a directory containing only object files"
	KeptTemp       = "named like a temporary file, but not a regular file"
	KeptUnreadable = "cannot be read"
	KeptRefused    = "cannot be removed"
	KeptDamaged    = "contains a damaged payload"
)
