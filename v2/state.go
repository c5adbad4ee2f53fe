//go:build unix

package holdfast

import (
	"errors"
	"fmt"

	"github.com/go-json-experiment/json"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/index"
)

// state is one revision of the store. A committed state is never changed; a
// transaction works on the copy that next returns.
type state struct {
	commit     token
	store      token
	revision   uint64
	settings   Settings
	recoveries uint64
	resolved   []outcome
	tree       *index.Tree // the records of package core
}

// outcome records which commit a recovery found on disk, so that Resolve can
// report later whether an uncertain commit happened.
type outcome struct {
	commit   token
	revision uint64
}

// maxResolved is the number of outcomes that a state keeps.
const maxResolved = 64

// next returns a copy of st for the following revision.
func (st *state) next(commit token) *state {
	next := *st
	next.commit, next.revision, next.tree = commit, st.revision+1, st.tree.Clone()
	return &next
}

// view runs a read on a state that no other goroutine uses.
func (st *state) view(f func(*core.Tx) error) error {
	tx := &core.Tx{Tables: st.tree.Clone(), Base: st.revision}
	return indexError(tx.View(f))
}

// indexObjects returns the sizes of the segments and manifests.
func (st *state) indexObjects() (map[token]int64, error) {
	sizes, err := st.tree.Objects()
	objects := make(map[token]int64, len(sizes))
	for name, size := range sizes {
		t, ok := parseToken(name)
		if !ok {
			return nil, invalidObjectName(name)
		}
		objects[t] = size
	}
	return objects, indexError(err)
}

func invalidObjectName(name string) error {
	return &CorruptError{File: stateFile, Offset: -1, Reason: fmt.Sprintf("object name %.64q is not a token", name)}
}

// newIndexReader returns a reader of the index objects in the directory that
// objects returns.
func newIndexReader(objects func() fsguard.Dir) *index.Reader {
	return index.NewReader(func(name string, offset, size int64) ([]byte, error) {
		object, ok := parseToken(name)
		if !ok {
			return nil, invalidObjectName(name)
		}
		return readIndexObject(objects(), object, offset, size)
	}, decodeIndexRecord)
}

func readIndexObject(objects fsguard.Dir, name token, offset, size int64) ([]byte, error) {
	file, err := openObject(objects, name, indexFile)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", indexPath(name.String()), typed(err))
	}
	defer file.Close() // read-only
	return readRange(file, offset, size)
}

func indexPath(object string) string { return objectsDir + "/" + object + "/" + indexFile }

var strictJSON = json.RejectUnknownMembers(true)

func decodeIndexRecord(key string, text []byte) (any, error) {
	record, err := core.Decode(key, func(v any) error { return json.Unmarshal(text, v, strictJSON) })
	for ref := range core.Refs(key, record) {
		if _, ok := parseToken(ref.Payload.Object); !ok {
			return nil, invalidObjectName(ref.Payload.Object)
		}
	}
	return record, err
}

// indexError converts damage that the index or the state machine found into a
// *CorruptError.
func indexError(err error) error {
	if e, ok := errors.AsType[*index.CorruptError](err); ok {
		file := stateFile
		if e.Object != "" {
			file = indexPath(e.Object)
		}
		return &CorruptError{File: file, Offset: e.Offset, Reason: e.Reason}
	}
	if errors.Is(err, core.ErrInconsistent) {
		return &CorruptError{File: stateFile, Offset: -1, Reason: err.Error()}
	}
	return err
}
