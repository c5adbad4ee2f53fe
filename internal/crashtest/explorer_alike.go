//go:build unix

package crashtest

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"

	"example.com/holdfast/internal/fsguard"
)

// Many crash points produce the same disk and journal. Check depends on nothing
// else, so duplicates are counted but checked only once. The comparison
// includes unsynced changes and ignores inode numbers and ctimes. Seeding
// randomness from [Moment] yields more duplicates.

// A fingerprint is equal for equivalent worlds.
type fingerprint [sha256.Size]byte

// first reports whether w is new at its rank or any lower one. Using ranks
// makes the reported failure independent of goroutine scheduling.
func (e *explorer) first(kind string, w world) bool {
	key := w.fingerprint(kind)
	e.mu.Lock()
	defer e.mu.Unlock()
	if rank, met := e.met[key]; met && rank <= w.rank {
		return false
	}
	e.met[key] = w.rank
	return true
}

// fingerprint hashes w together with the kind of check.
func (w world) fingerprint(kind string) fingerprint {
	buf := texts.Get().(*[]byte)
	defer texts.Put(buf)
	b := appendText((*buf)[:0], kind)
	for _, entry := range w.journal.Entries() {
		b = appendText(b, string(entry.State))
		b = appendText(b, entry.Key)
		b = appendText(b, entry.alike())
	}
	w.disk.mu.Lock()
	defer w.disk.mu.Unlock()
	*buf = w.disk.appendTo(b)
	return sha256.Sum256(*buf)
}

// texts pools the fingerprint buffers.
var texts = sync.Pool{New: func() any { return new([]byte) }}

// An Aliker is a [Journal] value that supplies its own deduplication key. Other
// values are compared by their fmt output. Values that fmt prints as addresses,
// such as closures, are never considered equal.
type Aliker interface{ Alike() string }

// unlike generates unique keys for incomparable values.
var unlike atomic.Int64

func (e Entry) alike() string {
	if a, ok := e.Value.(Aliker); ok {
		return a.Alike()
	}
	if !printed(reflect.ValueOf(e.Value), 0) {
		return fmt.Sprint("unlike any other: ", unlike.Add(1))
	}
	return fmt.Sprint(e.Value)
}

// printed reports whether fmt prints v, nested at depth, without addresses.
func printed(v reflect.Value, depth int) bool {
	if v.IsValid() && v.CanInterface() {
		switch v.Interface().(type) {
		case error, fmt.Stringer, fmt.Formatter:
			return true
		}
	}
	switch v.Kind() {
	case reflect.Func, reflect.Chan, reflect.UnsafePointer:
		return v.IsNil()
	case reflect.Interface:
		return printed(v.Elem(), depth+1)
	case reflect.Pointer:
		if v.IsNil() {
			return true
		}
		switch v.Elem().Kind() {
		case reflect.Struct, reflect.Array, reflect.Slice, reflect.Map:
			return depth == 0 && printed(v.Elem(), 1)
		}
		return false
	case reflect.Struct:
		for i := range v.NumField() {
			if !printed(v.Field(i), depth+1) {
				return false
			}
		}
	case reflect.Array, reflect.Slice:
		if v.Type().Elem().Kind() <= reflect.Complex128 { // numbers
			return true
		}
		for i := range v.Len() {
			if !printed(v.Index(i), depth+1) {
				return false
			}
		}
	case reflect.Map:
		for at := v.MapRange(); at.Next(); {
			if !printed(at.Key(), depth+1) || !printed(at.Value(), depth+1) {
				return false
			}
		}
	}
	return true
}

// appendTo appends an encoding of the disk's observable state to b.
func (d *Disk) appendTo(b []byte) []byte {
	b = appendText(b, fmt.Sprint(d.conf))
	nodes := d.reachable()
	for _, n := range d.linked { // removed directories may still hold dependencies
		if !slices.Contains(nodes, n) {
			nodes = append(nodes, n)
		}
	}
	number := make(map[*inode]int, len(nodes))
	ops := map[*nameOp]int{} // 0 for operations already folded
	for i, n := range nodes {
		number[n] = i
		for _, o := range n.ops {
			ops[o] = len(ops) + 1
		}
	}
	names := func(m map[string]*inode) {
		b = appendNumbers(b, len(m))
		for _, name := range slices.Sorted(maps.Keys(m)) {
			b = appendText(b, name)
			b = appendNumbers(b, number[m[name]])
		}
	}
	for _, n := range nodes {
		b = appendNumbers(b, int(n.mode), int(n.uid), int(n.mtime), n.links, len(n.writes), len(n.ops))
		b = appendText(b, n.target)
		b = appendContent(b, n.data)
		if len(n.writes) > 0 {
			b = appendContent(b, n.base)
		}
		for _, w := range n.writes {
			b = appendNumbers(b, w.off, int(w.syncState))
			b = appendContent(b, w.data)
		}
		names(n.names)
		if len(n.ops) > 0 {
			names(n.baseNames)
		}
		for _, o := range n.ops {
			b = appendNumbers(b, number[o.node], int(o.syncState), len(o.keep))
			for _, text := range slices.Concat([]string{string(o.kind), o.name, o.to, o.guard}, o.keep) {
				b = appendText(b, text)
			}
			for _, list := range [][]*nameOp{o.deps, o.pathDeps} {
				b = appendNumbers(b, len(list))
				for _, other := range list {
					b = appendNumbers(b, ops[other])
				}
			}
		}
	}
	return b
}

func appendText(b []byte, text string) []byte {
	return append(appendNumbers(b, len(text)), text...)
}

// appendContent encodes data without its trailing zeros.
func appendContent(b, data []byte) []byte {
	text := data
	for len(text) >= len(zeros) && bytes.Equal(text[len(text)-len(zeros):], zeros[:]) {
		text = text[:len(text)-len(zeros)]
	}
	text = bytes.TrimRight(text, "\x00")
	return append(appendNumbers(b, len(data), len(text)), text...)
}

// zeros lets appendContent compare a block at a time.
var zeros [512]byte

func appendNumbers(b []byte, numbers ...int) []byte {
	for _, n := range numbers {
		b = binary.LittleEndian.AppendUint64(b, uint64(n))
	}
	return b
}

// Moment returns a reproducible random seed for a process on fs. It differs
// between calls and from the seeds of earlier processes that changed the disk.
// ok is false unless fs is a Wrapper around a simulated process.
func Moment(fs fsguard.FS) (moment [2]uint64, ok bool) {
	w, ok := fs.(*Wrapper)
	if !ok {
		return moment, false
	}
	p, ok := w.inner.(*Process)
	if !ok {
		return moment, false
	}
	w.mu.Lock()
	w.moments++
	moment[1] = w.moments
	w.mu.Unlock()
	p.d.mu.Lock()
	defer p.d.mu.Unlock()
	moment[0] = uint64(p.d.clock)
	return moment, true
}
