package index

import (
	"hash/crc32"
	"strings"
)

// A segment object is one JSON document:
//
//	{"records":[
//	["a",1,"x"],           \ block 0
//	["b",-1,null],         /
//	["c",0,"y"]            > block 1
//	],"blocks":[{…},{…}]}  > block list
//
// The reference to a segment has the checksum of the block list, and the block
// list has the checksum of each block.
const (
	segmentPrefix = "{\"records\":[\n"
	segmentMiddle = `],"blocks":`
	segmentSuffix = "}\n"
)

// Extent is a checksummed byte range of an object.
type Extent struct {
	Offset int64  `json:"offset,omitzero"`
	Size   int64  `json:"size"`
	Sum    uint32 `json:"sum"` // CRC-32C
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// extentOf describes data[from:].
func extentOf(data []byte, from int) Extent {
	return Extent{int64(from), int64(len(data) - from), crc32.Checksum(data[from:], castagnoli)}
}

// Totals describes a segment or a set of segments.
type Totals struct {
	Bytes   int64 `json:"bytes,omitzero"`
	Entries int   `json:"entries,omitzero"`
	Live    int   `json:"live,omitzero"` // sum of the deltas
}

func (t *Totals) add(u Totals) {
	t.Bytes += u.Bytes
	t.Entries += u.Entries
	t.Live += u.Live
}

// Segment is a reference to a segment object.
type Segment struct {
	Object string `json:"object"`
	First  string `json:"first"` // smallest key
	Last   string `json:"last"`  // largest key
	Totals
	Blocks Extent `json:"blocks"`
}

// block is an element of a segment's block list.
type block struct {
	Last   string `json:"last"`   // largest key
	Before int    `json:"before"` // sum of the deltas in earlier blocks
	Filter filter `json:"filter"`
	Extent
}

// Level is the stored form of one level. A short list of segments is inline. A
// longer one is a manifest object, so that commits do not rewrite it.
type Level struct {
	Totals
	Segments []Segment `json:"segments,omitempty"`
	Manifest *Manifest `json:"manifest,omitzero"`
	Cursor   string    `json:"cursor,omitzero"` // compaction continues after this key
	Damage   *Damage   `json:"damage,omitzero"`
}

// Manifest is a reference to an object that holds a JSON array of Segments.
type Manifest struct {
	Object string `json:"object"`
	Extent
}

// encodeSegment encodes entries, which must be sorted and not empty. The result
// takes them over.
func encodeSegment(name string, entries []entry, blockBytes int) (*written, []byte) {
	// Clone the keys of references: they point into the text of other segments.
	s := Segment{Object: name, First: strings.Clone(entries[0].key), Last: strings.Clone(entries[len(entries)-1].key)}
	w := &written{entries: entries, starts: []int{0}}
	data := append(make([]byte, 0, sizeOf(entries)*17/16+256), segmentPrefix...)
	start := len(data)
	before := 0
	first := 0
	for i := range entries {
		e := &entries[i]
		last := i == len(entries)-1
		data = e.appendLine(data, last)
		s.Live += e.delta
		if last || len(data)-start >= blockBytes {
			w.blocks = append(w.blocks, block{strings.Clone(e.key), before, newFilter(entries[first : i+1]), extentOf(data, start)})
			start = len(data)
			before = s.Live
			first = i + 1
			w.starts = append(w.starts, first)
		}
	}
	data = append(append(data, segmentMiddle...), mustMarshal(w.blocks)...)
	s.Blocks = extentOf(data, start+len(segmentMiddle))
	data = append(data, segmentSuffix...)
	s.Bytes = int64(len(data))
	s.Entries = len(entries)
	w.Segment = s
	w.text = string(data)
	lines := w.text[len(segmentPrefix):]
	for i := range entries {
		end := strings.IndexByte(lines, '\n')
		entries[i].pointInto(strings.TrimSuffix(lines[:end], ","))
		lines = lines[end+1:]
	}
	return w, data
}

func sizeOf(entries []entry) (size int) {
	for i := range entries {
		size += entries[i].size()
	}
	return size
}
