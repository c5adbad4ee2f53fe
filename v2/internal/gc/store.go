package gc

import (
	"context"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/index"
)

// Store is what a collection needs from a store. Each method takes the transfer
// lock once, shares it with no other call, and fails if the store needs
// recovery.
type Store interface {
	// Snapshot calls f without the lock. No object is deleted until f returns.
	Snapshot(ctx context.Context, f func(Snapshot) error) error

	// Exclusive calls f under the lock, once the state is known to be durable.
	// It fails if a reader has pinned the objects. A dry run only reads.
	Exclusive(ctx context.Context, f func(State) error) error

	// Commit calls f and durably commits its changes, if there are any. It may
	// use the reserve, and returns queue.ErrFull if that is not enough. It may
	// call f again with a new Step.
	Commit(ctx context.Context, kind core.Kind, f func(*Step) error) error
}

// State is a committed revision and the directories that hold it.
type State struct {
	Tree         *index.Tree
	Dir, Objects fsguard.Dir
}

// Snapshot is a State and the directory listings from just before it was read.
type Snapshot struct {
	State
	Names, ObjectNames []string // in Dir and Objects
	LowSpace           bool     // the disk is full or nearly so
}

// Step is one transaction of a collection.
type Step struct {
	Tx      *core.Tx
	Tree    *index.Tree // behind Tx
	NewName index.NameFunc

	// If Compacted is set, the commit must write Segments and store Tree without
	// reading from it.
	Compacted bool
	Segments  []index.Object
}

// Layout describes the names of a store's files.
type Layout struct {
	ObjectsDir                  string
	ObjectFiles                 []string // that an object directory may contain
	IsObject, IsTemp, IsReserve func(name string) bool
}

// Options configure a collection.
type Options struct {
	Layout
	Index       index.Config
	DryRun      bool
	StepEntries int    // most objects that one step deletes or repacks
	Progress    func() // called after each step that deletes, without the lock
}
