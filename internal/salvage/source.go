// Package salvage turns what is left of a damaged store into the records of a
// consistent one. An engine supplies a [Source], [Rebuild] decides what becomes of
// each message, and package transfer writes the result. It imports no engine.
package salvage

import (
	"context"
	"errors"

	"example.com/holdfast/internal/core"
)

// ErrInUse is returned when another program uses or changes the source.
var ErrInUse = errors.New("the source is in use")

// A Source reads a store that may be too damaged to open. It never writes to it.
// Its methods are called from one goroutine: StoreID, then Read once, then the rest.
//
// Damage is not an error. An error means that reading might succeed later, and
// ends the salvage.
type Source interface {
	// StoreID returns the store's ID, or "" if that is unreadable. Such a store
	// cannot be opened.
	StoreID(ctx context.Context) (string, error)

	// Read returns the primary records that can still be read. It returns
	// core.ErrCopying for an unfinished copy.
	Read(ctx context.Context) (*Remains, error)

	// Payload returns a payload or checkpoint of a record from Read, or nil if it
	// is damaged. It may be called several times, and is not called if p has Data.
	Payload(ctx context.Context, p *core.Payload) ([]byte, error)

	// Leftovers calls found for each payload that is not in used, and for
	// everything that could not be parsed. The order depends only on the store.
	Leftovers(ctx context.Context, used []*core.Payload, found func(Lost) error) error

	// Unchanged returns ErrInUse if the store has changed since Read began.
	Unchanged(ctx context.Context) error

	Close() error
}

// Remains is what a Source has found.
type Remains struct {
	Path string // of the directory or database; empty if there is none

	// Records holds the current value of each key that can be read, in any order,
	// as core.Decode returns it. Derived tables may be left out. Counts, and
	// references between the records, need not be right.
	Records []core.Record

	// Doubtful holds values that may be out of date or altered. A key may occur
	// several times, with the most credible value first.
	Doubtful []core.Record

	// Unknown reports whether a key in [from, to) may have a value that is not in
	// Records. Nil: none has.
	Unknown func(from, to string) bool

	// Damage describes each defect that Read has met, in one line.
	Damage []string
}

// Lost is one line of the lost-and-found file.
type Lost struct {
	Kind   Kind
	Source string // the file or key that it comes from
	Offset int64  // of a payload in that file
	Reason string
	Data   []byte // JSON, except in an Object

	Count     int    // of the elements of Payloads
	Queue, ID string // of a Message or Schedule
}

// Kind is the type of a Lost.
type Kind string

const (
	Payload  Kind = "payload"  // it belongs to no salvaged message
	Payloads Kind = "payloads" // an array: several payloads, or one that is an array
	Object   Kind = "object"   // a damaged file or value, whole
	Message  Kind = "message"  // the record of a message whose payload is damaged
	Schedule Kind = "schedule" // a periodic record that may have been changed or deleted
)
