//go:build unix

package explore

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"reflect"
	"sync"
	"sync/atomic"
)

// Many crash points produce the same disk and journal. Check depends on nothing
// else, so duplicates are counted but checked only once. The comparison
// includes unsynced changes and ignores inode numbers and ctimes. Seeding
// randomness from [faultfs.Seed] yields more duplicates.

// A fingerprint is equal for equivalent snapshots.
type fingerprint [sha256.Size]byte

// first reports whether w is new at its rank or any lower one. Using ranks
// makes the reported failure independent of goroutine scheduling.
func (e *explorer) first(kind string, w snapshot) bool {
	key := w.fingerprint(kind)
	e.mu.Lock()
	defer e.mu.Unlock()
	if rank, seen := e.seen[key]; seen && rank <= w.rank {
		return false
	}
	e.seen[key] = w.rank
	return true
}

// fingerprint hashes w together with the kind of check.
func (w snapshot) fingerprint(kind string) fingerprint {
	buf := texts.Get().(*[]byte)
	defer texts.Put(buf)
	b := appendText((*buf)[:0], kind)
	for _, entry := range w.journal.Entries() {
		b = appendText(b, string(entry.State))
		b = appendText(b, entry.Key)
		b = appendText(b, entry.dedupKey())
	}
	*buf = w.disk.AppendState(b)
	return sha256.Sum256(*buf)
}

// texts pools the fingerprint buffers.
var texts = sync.Pool{New: func() any { return new([]byte) }}

// A Keyer is a [Journal] value that supplies its own deduplication key. Other
// values are compared by their fmt output. Values that fmt prints as addresses,
// such as closures, are never considered equal.
type Keyer interface{ DedupKey() string }

// uniqueKeys generates unique keys for incomparable values.
var uniqueKeys atomic.Int64

func (e Entry) dedupKey() string {
	if a, ok := e.Value.(Keyer); ok {
		return a.DedupKey()
	}
	if !printed(reflect.ValueOf(e.Value), 0) {
		return fmt.Sprint("unique: ", uniqueKeys.Add(1))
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

func appendText(b []byte, text string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}
