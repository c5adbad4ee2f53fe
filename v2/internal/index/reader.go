package index

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"

	"github.com/go-json-experiment/json"
	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// CorruptError reports a damaged or missing part of the index.
type CorruptError struct {
	Object string // empty for the write buffer and the list of levels
	Offset int64
	Reason string
}

func (e *CorruptError) Error() string {
	return fmt.Sprintf("index object %q at byte %d: %s", e.Object, e.Offset, e.Reason)
}

// ReadFunc reads a range of an object. It returns fs.ErrNotExist if the object
// is missing and io.EOF if it is too short. The next call may overwrite the
// result.
type ReadFunc func(object string, offset, size int64) ([]byte, error)

// DecodeFunc converts the JSON value of a record to a Go value.
type DecodeFunc func(key string, value []byte) (any, error)

// Reader reads index objects through a cache of at most about 50 MiB. Objects
// are immutable, so the cache stays valid across revisions. A Reader and the
// trees that use it must be used by one goroutine at a time.
type Reader struct {
	read      ReadFunc
	decode    DecodeFunc
	manifests cache[Segment]
	lists     cache[block]
	blocks    cache[entry]
	written   *writtenCache
	merged    []entry // empty; compactions reuse its memory
}

// NewReader returns a Reader with an empty cache.
func NewReader(read ReadFunc, decode DecodeFunc) *Reader {
	return &Reader{
		read: read, decode: decode,
		manifests: newCache(8, parseList[Segment]),
		lists:     newCache(4096, parseList[block]),
		blocks:    newCache(512, func(text []byte) ([]entry, error) { return parseLines(string(text)) }),
		written:   newWrittenCache(),
	}
}

// maxMerged limits the entries whose memory a Reader keeps for the next merge.
const maxMerged = 1 << 15

// keepMerged keeps the memory of list for the next merge, unless it is large.
func (r *Reader) keepMerged(list []entry) {
	r.merged = nil
	if cap(list) <= maxMerged {
		clear(list[:cap(list)])
		r.merged = list[:0]
	}
}

// cache holds parsed extents of one kind.
type cache[T any] struct {
	lru   *simplelru.LRU[location, []T]
	parse func([]byte) ([]T, error)
	bytes *int64 // total size of the extents
}

// maxCacheBytes limits a cache of large extents, such as blocks with results.
const maxCacheBytes = 8 << 20

type location struct {
	object string
	Extent
}

func newCache[T any](size int, parse func([]byte) ([]T, error)) cache[T] {
	total := new(int64)
	lru, _ := simplelru.NewLRU(size, func(at location, _ []T) { *total -= at.Size }) // fails only for a size below 1
	return cache[T]{lru, parse, total}
}

// add stores an extent that is not in the cache.
func (c cache[T]) add(object string, x Extent, list []T) {
	c.lru.Add(location{object, x}, list)
	for *c.bytes += x.Size; *c.bytes > maxCacheBytes && c.lru.Len() > 1; {
		c.lru.RemoveOldest()
	}
}

func (c cache[T]) get(read ReadFunc, object string, x Extent) ([]T, error) {
	if list, ok := c.lru.Get(location{object, x}); ok {
		return list, nil
	}
	list, err := c.load(read, object, x)
	if err != nil {
		return nil, err
	}
	c.add(object, x, list)
	return list, nil
}

// load reads, verifies and parses an extent without using the cache.
func (c cache[T]) load(read ReadFunc, object string, x Extent) ([]T, error) {
	text, err := readRange(read, object, x.Offset, x.Size)
	if err != nil {
		return nil, err
	}
	if sum := crc32.Checksum(text, castagnoli); sum != x.Sum {
		return nil, &CorruptError{object, x.Offset, fmt.Sprintf("checksum is %d, want %d", sum, x.Sum)}
	}
	list, err := c.parse(text)
	if err != nil {
		return nil, &CorruptError{object, x.Offset, err.Error()}
	}
	return list, nil
}

func readRange(read ReadFunc, object string, offset, size int64) ([]byte, error) {
	if offset < 0 || size <= 0 {
		return nil, &CorruptError{object, offset, "invalid byte range"}
	}
	text, err := read(object, offset, size)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, &CorruptError{object, -1, "missing"}
	case errors.Is(err, io.EOF):
		return nil, &CorruptError{object, offset, "truncated"}
	}
	return text, err
}

func parseList[T any](text []byte) (list []T, err error) {
	if err = json.Unmarshal(text, &list, json.RejectUnknownMembers(true)); err == nil && len(list) == 0 {
		err = errors.New("empty list")
	}
	return list, err
}

func (r *Reader) segments(l Level) ([]Segment, error) {
	if l.Manifest == nil {
		return l.Segments, nil
	}
	return r.manifests.get(r.read, l.Manifest.Object, l.Manifest.Extent)
}

// readSegment reads a whole segment with one call and checks every byte of it.
// It bypasses the cache.
func (r *Reader) readSegment(s Segment) ([]entry, error) {
	data, err := readRange(r.read, s.Object, 0, s.Bytes)
	if err != nil {
		return nil, err
	}
	return r.parseSegment(s, data)
}

// parseSegment checks and parses the content of a segment.
func (r *Reader) parseSegment(s Segment, data []byte) ([]entry, error) {
	var covered int64
	fromData := func(_ string, offset, size int64) ([]byte, error) {
		if size > s.Bytes-offset {
			return nil, io.EOF
		}
		covered += size
		return data[offset : offset+size], nil
	}
	blocks, err := r.lists.load(fromData, s.Object, s.Blocks)
	if err != nil {
		return nil, err
	}
	all := make([]entry, 0, max(0, min(s.Entries, len(data))))
	live := 0
	for _, b := range blocks {
		entries, err := r.blocks.load(fromData, s.Object, b.Extent)
		if err != nil {
			return nil, err
		}
		if b.Before != live || b.Last != entries[len(entries)-1].key || len(all) > 0 && all[len(all)-1].key >= entries[0].key {
			return nil, &CorruptError{s.Object, b.Offset, "block does not match the block list"}
		}
		all = append(all, entries...)
		live += sumDeltas(entries)
	}
	if !framed(data, s, covered) || !describes(s, all, live) {
		return nil, &CorruptError{s.Object, -1, "segment does not match its reference"}
	}
	return all, nil
}

// framed reports whether data is the fixed text of a segment around covered bytes
// of blocks.
func framed(data []byte, s Segment, covered int64) bool {
	if covered+int64(len(segmentPrefix+segmentMiddle+segmentSuffix)) != s.Bytes {
		return false
	}
	return bytes.HasPrefix(data, []byte(segmentPrefix)) &&
		bytes.HasSuffix(data, []byte(segmentSuffix)) &&
		bytes.HasSuffix(data[:s.Blocks.Offset], []byte(segmentMiddle))
}

// describes reports whether the bounds and counts in s are those of entries.
func describes(s Segment, entries []entry, live int) bool {
	return s.First == entries[0].key && s.Last == entries[len(entries)-1].key && s.Entries == len(entries) && s.Live == live
}

func sumDeltas(entries []entry) (sum int) {
	for _, e := range entries {
		sum += e.delta
	}
	return sum
}
