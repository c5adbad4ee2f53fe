package index

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"iter"
	"slices"
	"strings"
)

// A Survey is what can be read of a damaged tree. Unlike every other reader it
// continues after damage, so it says which records that damage puts in doubt.
type Survey struct {
	Proven   []Record // nothing unreadable is newer than these
	Doubtful []Record // newest first
	Faults   []Fault

	// Objects has the segments and manifests that valid checksums lead to.
	Objects map[string]bool

	decode  DecodeFunc
	wanted  func(key string) bool
	holes   []hole          // of the levels so far
	decided map[string]bool // false: its newest readable entry is under a hole
	lines   map[string]bool // that AddLoose has seen
}

// Record is a key and its decoded value.
type Record struct {
	Key   string
	Value any
}

// Fault is a part of an object that could not be read.
type Fault struct {
	Object string // empty for the write buffer
	Reason string
}

// hole is a range of keys [from, to) for which a level may have unreadable entries.
type hole struct {
	from, to string
	filter   filter // may be empty
}

var everything = hole{"", "\xff", nil}

// LoadFunc returns what is left of an object, or nil if it is missing.
type LoadFunc func(object string) ([]byte, error)

// NewSurvey reads the wanted keys of a tree that has just been opened. A nil tree
// stands for one whose root is lost, so that nothing is proven.
func NewSurvey(t *Tree, r *Reader, load LoadFunc, wanted func(key string) bool) (*Survey, error) {
	s := &Survey{Objects: map[string]bool{}, decode: r.decode, wanted: wanted, decided: map[string]bool{}, lines: map[string]bool{}}
	if t == nil {
		s.holes = []hole{everything}
		return s, nil
	}
	for _, b := range t.buffer.Values() {
		s.add("", b.entry)
	}
	for _, l := range t.Levels() {
		if err := s.addLevel(r, load, l); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// within returns a ReadFunc for the content of one object.
func within(data []byte) ReadFunc {
	return func(_ string, offset, size int64) ([]byte, error) {
		if size > int64(len(data))-offset {
			return nil, io.EOF
		}
		return data[offset : offset+size], nil
	}
}

func (s *Survey) addLevel(r *Reader, load LoadFunc, l Level) error {
	segments := l.Segments
	if m := l.Manifest; m != nil {
		data, err := load(m.Object)
		if err != nil {
			return err
		}
		s.Objects[m.Object] = true
		segments, err = r.manifests.load(within(data), m.Object, m.Extent)
		if err != nil {
			s.addHole(m.Object, data, err, everything)
		}
	}
	for _, segment := range segments {
		data, err := load(segment.Object)
		if err != nil {
			return err
		}
		s.Objects[segment.Object] = true
		s.addSegment(r, segment, data)
	}
	return nil
}

// addSegment adds the entries and holes of a segment. The holes of a level never
// cover its readable entries, so the order does not matter.
func (s *Survey) addSegment(r *Reader, segment Segment, data []byte) {
	blocks, err := r.lists.load(within(data), segment.Object, segment.Blocks)
	if err != nil {
		s.addHole(segment.Object, data, err, hole{segment.First, after(segment.Last), nil})
		s.AddLoose(data)
		return
	}
	from := segment.First
	for _, b := range blocks {
		entries, err := r.blocks.load(within(data), segment.Object, b.Extent)
		if err != nil {
			s.addHole(segment.Object, data, err, hole{from, after(b.Last), b.Filter})
			text, _ := within(data)("", b.Offset, b.Size)
			s.AddLoose(FlipBack(text, b.Sum))
		}
		for _, e := range entries {
			s.add(segment.Object, e)
		}
		from = after(b.Last)
	}
}

func (s *Survey) addHole(object string, data []byte, cause error, h hole) {
	reason := cause.Error()
	if corrupt, ok := errors.AsType[*CorruptError](cause); ok {
		reason = corrupt.Reason
	}
	if data == nil {
		reason = "missing"
	}
	if h.to == everything.to {
		reason += "; it could hold any record"
	} else {
		reason += fmt.Sprintf("; it held records from %q to %q", strings.TrimSuffix(h.from, "\x00"), strings.TrimSuffix(h.to, "\x00"))
	}
	s.Faults = append(s.Faults, Fault{object, reason})
	s.holes = append(s.holes, h)
}

// add adds an entry that valid checksums lead to.
func (s *Survey) add(object string, e entry) {
	if _, seen := s.decided[e.key]; seen || !s.wanted(e.key) {
		return
	}
	key := strings.Clone(e.key)
	proven := !s.Unknown(key, after(key))
	s.decided[key] = proven
	if e.deleted() {
		return
	}
	value, err := s.decode(key, []byte(e.value))
	switch {
	case err != nil:
		s.decided[key] = false
		s.addHole(object, []byte{}, err, hole{key, after(key), nil})
	case proven:
		s.Proven = append(s.Proven, Record{key, value})
	default:
		s.Doubtful = append(s.Doubtful, Record{key, value})
	}
}

// Complete reports whether every record is proven.
func (s *Survey) Complete() bool { return len(s.holes) == 0 }

// Unknown reports whether a key in [from, to) may have an unreadable newest entry.
func (s *Survey) Unknown(from, to string) bool {
	single := to == after(from)
	if single && s.decided[from] {
		return false
	}
	return slices.ContainsFunc(s.holes, func(h hole) bool {
		return from < h.to && h.from < to && !(single && h.filter.excludes(from))
	})
}

// AddLoose adds the entries in text that no checksum vouches for, as doubtful
// records. It skips keys that are not unknown, and lines that it cannot decode.
func (s *Survey) AddLoose(text []byte) {
	for line := range looseLines(string(text)) {
		e, err := parseLine(line)
		if err != nil || e.deleted() || !s.wanted(e.key) || s.lines[e.line] || !s.Unknown(e.key, after(e.key)) {
			continue
		}
		s.lines[strings.Clone(e.line)] = true
		if value, err := s.decode(e.key, []byte(e.value)); err == nil {
			s.Doubtful = append(s.Doubtful, Record{strings.Clone(e.key), value})
		}
	}
}

// looseLines splits text at line feeds, and at the zeros that may have replaced one.
func looseLines(text string) iter.Seq[string] {
	return strings.FieldsFuncSeq(text, func(r rune) bool { return r == '\n' || r == 0 })
}

// FlipBack returns text with one bit changed, if that gives it the checksum sum, and
// otherwise text. The result proves nothing, because larger damage can look the same.
// It only keeps a doubtful message from getting a name with a wrong letter.
func FlipBack(text []byte, sum uint32) []byte {
	// A CRC is linear: each flipped bit changes it by a value that depends only on
	// the distance of that bit from the end.
	difference := crc32.Checksum(text, castagnoli) ^ sum
	change := uint32(1)
	for bit := 8*len(text) - 1; bit >= 0; bit-- {
		change = change>>1 ^ change&1*crc32.Castagnoli
		if change == difference {
			text = slices.Clone(text)
			text[bit/8] ^= 1 << (bit % 8)
			break
		}
	}
	return text
}
