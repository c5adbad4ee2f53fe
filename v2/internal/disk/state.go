//go:build unix

package disk

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/go-json-experiment/json"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/index"
)

// State is one revision of the store. A committed state is never changed; a
// transaction works on the copy that next returns.
type State struct {
	Commit     Token
	Store      Token
	Revision   uint64
	Settings   filestore.Settings
	Recoveries uint64
	Resolved   []Outcome
	Tree       *index.Tree // the records of package core

	// earlierLayout is the layout of a state that an earlier release wrote, or 0.
	earlierLayout int64
}

// layout returns the version of the layout that the state's file has.
func (st *State) layout() int64 { return cmp.Or(st.earlierLayout, currentLayout) }

var (
	_ core.Undoer    = (*index.Tree)(nil)
	_ index.Appender = core.Slot{}
)

// Outcome records which commit a recovery found on disk, so that Resolve can
// report later whether an uncertain commit happened.
type Outcome struct {
	Commit   Token  `json:"commit"`
	Revision uint64 `json:"revision,string"`
}

// MaxResolved is the number of outcomes that a state keeps.
const MaxResolved = 64

// Next returns a copy of st for the following revision. That has the current
// layout, so the first commit upgrades the store of an earlier release.
func (st *State) Next(commit Token) *State {
	next := *st
	next.earlierLayout = 0
	next.Commit = commit
	next.Revision = st.Revision + 1
	next.Tree = st.Tree.Clone()
	return &next
}

// View runs a read on a state that no other goroutine uses.
func (st *State) View(f func(*core.Tx) error) error {
	tx := &core.Tx{Tables: st.Tree.Clone(), Base: st.Revision}
	return IndexError(tx.View(f))
}

// IndexObjects returns the sizes of the segments and manifests.
func (st *State) IndexObjects() (map[Token]int64, error) {
	sizes, err := st.Tree.Objects()
	objects := make(map[Token]int64, len(sizes))
	for name, size := range sizes {
		t, ok := ParseToken(name)
		if !ok {
			return nil, invalidObjectName(name)
		}
		objects[t] = size
	}
	return objects, IndexError(err)
}

func invalidObjectName(name string) error {
	return &CorruptError{File: StateFile, Offset: -1, Reason: fmt.Sprintf("object name %.64q is not a token", name)}
}

// NewIndexReader returns a reader of the index objects in the directory that
// objects returns.
func NewIndexReader(objects func() fsguard.Dir) *index.Reader {
	var buffer []byte
	return index.NewReader(func(name string, offset, size int64) ([]byte, error) {
		object, ok := ParseToken(name)
		if !ok {
			return nil, invalidObjectName(name)
		}
		file, err := openObject(objects(), object, IndexFile)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", IndexPath(name), AsUnsafe(err))
		}
		defer file.Close() // read-only
		if size > maxIndexBuffer {
			return ReadRange(file, offset, size)
		}
		buffer = slices.Grow(buffer[:0], int(size))
		n, err := ReadFull(file, buffer[:size], offset)
		return buffer[:n], err
	}, decodeIndexRecord)
}

// maxIndexBuffer is the largest read for which an index reader reuses its buffer.
const maxIndexBuffer = 512 << 10

// IndexPath returns the path of an index object within the namespace.
func IndexPath(object string) string { return ObjectsDir + "/" + object + "/" + IndexFile }

var strictJSON = json.RejectUnknownMembers(true)

func decodeIndexRecord(key string, text []byte) (any, error) {
	record, err := core.Decode(key, func(v any) error { return json.Unmarshal(text, v, strictJSON) })
	for ref := range core.Refs(key, record) {
		for p := range ref.Payloads {
			if _, ok := ParseToken(p.Object); !ok {
				return nil, invalidObjectName(p.Object)
			}
		}
	}
	return record, err
}

// IndexError converts damage that the index or the state machine found into a
// *CorruptError.
func IndexError(err error) error {
	if e, ok := errors.AsType[*index.CorruptError](err); ok {
		file := StateFile
		if e.Object != "" {
			file = IndexPath(e.Object)
		}
		return &CorruptError{File: file, Offset: e.Offset, Reason: e.Reason}
	}
	if errors.Is(err, core.ErrInconsistent) {
		return &CorruptError{File: StateFile, Offset: -1, Reason: err.Error()}
	}
	return err
}

// HasLease returns a function that reports whether a holder may still have a lease.
// If the leases cannot be read, every holder may.
func (st *State) HasLease() func(Token) bool {
	var holders map[string]bool
	err := st.View(func(tx *core.Tx) error {
		holders = tx.Holders()
		return nil
	})
	return func(h Token) bool { return err != nil || holders[h.String()] }
}

// Happened reports whether the commit that would have produced revision is in
// this state's history. known is false if the state no longer records enough to
// decide.
func (st *State) Happened(commit Token, revision uint64) (yes, known bool) {
	switch {
	case st.Commit == commit:
		return true, true
	case st.Revision <= revision: // its revision was taken by another, or never came
		return false, true
	}
	known = false
	for _, o := range st.Resolved {
		switch {
		case o.Commit == commit:
			return true, true
		case o.Revision == revision, o.Revision+1 == revision:
			// A recovery found another commit at that revision, or the one before it
			// and published its own over it.
			known = true
		}
	}
	return false, known
}
