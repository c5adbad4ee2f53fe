package index

import (
	"bytes"
	"fmt"
	"iter"
	"reflect"
	"slices"
	"unicode/utf8"

	"github.com/tidwall/btree"
)

// Tree is one revision of the index. Keys are non-empty UTF-8 strings. Values
// are anything that encodes to JSON other than null.
type Tree struct {
	buffer  *btree.Map[string, *buffered]
	version *version
	commits int         // calls of Maintain since Open
	undo    []undoEntry // one per Set since the tree was last encoded
	gaps    gaps
}

// undoEntry records what a Set replaced in the write buffer.
type undoEntry struct {
	key string
	old *buffered // nil if the key was not buffered
}

// buffered is an entry of the write buffer. It is immutable once encoded.
type buffered struct {
	entry     // value is empty until encode is called
	setIn int // number of the commit that set it; 0 if it was read from disk
}

// New returns an empty tree.
func New(r *Reader) *Tree {
	return &Tree{buffer: btree.NewMap[string, *buffered](16), version: &version{r: r}}
}

// Open returns the tree described by the results of [Tree.Levels] and
// [Tree.AppendBuffer]. It reads no object.
func Open(r *Reader, levels []Level, buffer string) (*Tree, error) {
	entries, err := parseLines(buffer)
	if err != nil {
		return nil, &CorruptError{Offset: -1, Reason: err.Error()}
	}
	t := New(r)
	t.version.levels = levels
	items := make([]buffered, len(entries))
	for i, e := range entries {
		items[i].entry = e
		t.buffer.Load(e.key, &items[i])
	}
	return t, nil
}

// Inherit reuses what an earlier revision has loaded, if both have the same
// segments and Reader.
func (t *Tree) Inherit(earlier *Tree) {
	if v := earlier.version; v.r == t.version.r && reflect.DeepEqual(v.levels, t.version.levels) {
		t.version = v
	}
}

// Clone returns a copy in constant time. Changes to one do not affect the other.
func (t *Tree) Clone() *Tree {
	clone := &Tree{buffer: t.buffer.Copy(), version: t.version, commits: t.commits}
	if len(t.undo) == 0 {
		clone.undo = t.undo // reuse its memory
		t.undo = nil
	}
	return clone
}

// CloneWith returns a copy that reads through r, for use by another goroutine.
// The tree must have no changes since it was opened or encoded.
func (t *Tree) CloneWith(r *Reader) *Tree {
	return &Tree{buffer: t.buffer.Copy(), version: &version{r: r, levels: t.version.levels}, commits: t.commits}
}

// Get returns the value of key, or nil if there is none. Other calls may return
// the same value, so the caller must not modify it.
func (t *Tree) Get(key string) (any, error) {
	if b, ok := t.buffer.Get(key); ok {
		return t.valueOf(b)
	}
	e, err := t.version.get(key)
	if err != nil {
		return nil, err
	}
	value, err := t.decode(e)
	if value != nil {
		e.decoded = value // for as long as its block is cached
	}
	return value, err
}

func (t *Tree) valueOf(b *buffered) (any, error) {
	if b.value == "" {
		return b.decoded, nil
	}
	return t.decode(located{entry: &b.entry})
}

func (t *Tree) decode(e located) (any, error) {
	if e.decoded != nil || e.deleted() {
		return e.decoded, nil
	}
	value, err := t.version.r.decode(e.key, []byte(e.value))
	if err != nil {
		return nil, &CorruptError{e.object, -1, fmt.Sprintf("record %q: %v", e.key, err)}
	}
	return value, nil
}

// Set stores value under key, or deletes the key if value is nil. It reads no
// segment, so the caller must say correctly whether the key exists.
func (t *Tree) Set(key string, value any, exists bool) {
	if key == "" || !utf8.ValidString(key) {
		panic(fmt.Sprintf("invalid index key %q", key))
	}
	delta := 0
	if exists {
		delta--
	}
	var old *buffered
	if value == nil {
		old = t.delete(key, delta)
	} else {
		old = t.put(key, value, delta+1)
	}
	t.undo = append(t.undo, undoEntry{key, old})
}

// put buffers a value and returns the entry that it replaces, or nil.
func (t *Tree) put(key string, value any, delta int) *buffered {
	b := &buffered{entry{key: key, delta: delta, decoded: value}, t.commits + 1}
	old, ok := t.buffer.Set(key, b)
	if ok {
		b.delta += old.delta
	}
	t.gaps.insert(key)
	return old
}

// delete is like put for a tombstone. Most keys never reach a segment, and need
// none.
func (t *Tree) delete(key string, delta int) *buffered {
	old, ok := t.buffer.Delete(key)
	if ok {
		delta += old.delta
	}
	if delta != 0 {
		t.buffer.Set(key, &buffered{entry{key: key, delta: delta}, t.commits + 1})
	}
	return old
}

// Undo reverts the last n calls of Set and leaves nothing of them in the write
// buffer. The tree must not have been encoded since those calls.
func (t *Tree) Undo(n int) {
	keep := len(t.undo) - n
	for _, u := range slices.Backward(t.undo[keep:]) {
		if u.old == nil {
			t.buffer.Delete(u.key)
		} else {
			t.buffer.Set(u.key, u.old)
		}
		t.gaps.insert(u.key)
	}
	t.undo = t.undo[:keep]
}

// Scan calls yield for each record in [from, to) in key order, until it returns
// false. yield must not change the tree.
func (t *Tree) Scan(from, to string, yield func(key string, value any) bool) error {
	start := max(from, t.gaps[from])
	stored := cursor{v: t.version, from: start, to: to}
	next, err := stored.next()
	more := true
	found := false
	tombstones := 0
	// yieldStored yields the stored records before limit.
	yieldStored := func(limit string) {
		for more && err == nil && next.key != "" && next.key < limit {
			var value any
			value, err = t.decode(next)
			if err != nil {
				return
			}
			more = yield(next.key, value)
			found = true
			if more {
				next, err = stored.next()
			}
		}
	}
	t.buffer.Ascend(start, func(key string, b *buffered) bool {
		yieldStored(key)
		if !more || err != nil || key >= to {
			return false
		}
		var value any
		value, err = t.valueOf(b)
		if value != nil {
			more = yield(key, value)
			found = true
		} else {
			tombstones++
			if !found && tombstones%maxTombstones == 0 {
				t.gaps.add(from, key)
			}
		}
		if more && err == nil && next.key == key {
			next, err = stored.next()
		}
		return more && err == nil
	})
	yieldStored(to)
	return err
}

// Count returns the number of records in [from, to). It reads at most two
// blocks per level.
func (t *Tree) Count(from, to string) (int, error) {
	before, err := t.version.rank(from)
	if err != nil {
		return 0, err
	}
	n, err := t.version.rank(to)
	t.buffer.Ascend(from, func(key string, b *buffered) bool {
		if key < to {
			n += b.delta
		}
		return key < to
	})
	return n - before, err
}

// Changed returns the records that were set and are not encoded yet. The caller
// may still modify their values.
func (t *Tree) Changed() iter.Seq2[string, any] {
	return func(yield func(string, any) bool) {
		t.buffer.Scan(func(key string, b *buffered) bool {
			if b.value != "" || b.decoded == nil {
				return true
			}
			return yield(key, b.decoded)
		})
	}
}

// encode encodes the changed values. It returns the size of the buffer, and of
// the entries that have been unchanged for more than minAge commits.
func (t *Tree) encode(minAge int) (size, old int, err error) {
	var text bytes.Buffer
	clear(t.undo)
	t.undo = t.undo[:0]
	t.buffer.Scan(func(_ string, b *buffered) bool {
		if b.value == "" {
			err = b.encode(&text)
		} else if b.setIn == 0 || t.commits-b.setIn >= minAge {
			old += b.size()
		}
		size += b.size()
		return err == nil
	})
	return size, old, err
}

// AppendBuffer appends the write buffer as the elements of a JSON array, one
// per line.
func (t *Tree) AppendBuffer(text []byte) ([]byte, error) {
	if _, _, err := t.encode(0); err != nil {
		return nil, err
	}
	left := t.buffer.Len()
	t.buffer.Scan(func(_ string, b *buffered) bool {
		left--
		text = b.appendLine(text, left == 0)
		return true
	})
	return text, nil
}

// Levels returns the references to the tree's segments, newest level first.
func (t *Tree) Levels() []Level { return t.version.levels }

// Stored returns the totals of all segments.
func (t *Tree) Stored() (sum Totals) {
	for _, l := range t.version.levels {
		sum.add(l.Totals)
	}
	return sum
}

// Obsolete returns the number of entries that a full compaction would drop.
func (t *Tree) Obsolete() int {
	stored := t.Stored()
	n := stored.Entries - stored.Live
	t.buffer.Scan(func(_ string, b *buffered) bool {
		n += 1 - b.delta
		return true
	})
	return n
}

// Objects returns the size in bytes of every segment and manifest, by name.
func (t *Tree) Objects() (map[string]int64, error) {
	sizes := map[string]int64{}
	for _, l := range t.version.levels {
		segments, err := t.version.r.segments(l)
		if err != nil {
			return nil, err
		}
		if l.Manifest != nil {
			sizes[l.Manifest.Object] = l.Manifest.Size
		}
		for _, s := range segments {
			sizes[s.Object] = s.Bytes
		}
	}
	return sizes, nil
}

// Check reads every segment and returns an error for each one that is damaged
// or unreadable, and for each level that does not match its segments.
func (t *Tree) Check() (errs []error) {
	for depth, l := range t.version.levels {
		segments, err := t.version.r.segments(l)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		var sum Totals
		sorted := true
		for i, s := range segments {
			if _, err := t.version.r.readSegment(s); err != nil {
				errs = append(errs, err)
			}
			sum.add(s.Totals)
			sorted = sorted && (i == 0 || segments[i-1].Last < s.First)
		}
		if sum != l.Totals || !sorted {
			errs = append(errs, &CorruptError{Offset: -1, Reason: fmt.Sprintf("level %d does not match its segments", depth)})
		}
	}
	return errs
}
