package index

import (
	"cmp"
	"sort"
	"strings"
)

// version is the part of a tree that is stored in segments. Its content is
// immutable, and the revisions between two flushes share it.
type version struct {
	r      *Reader
	levels []Level           // newest first
	runs   []run             // the levels that are not empty; loaded on first use
	skips  map[string]string // no key from the map key up to the value is live
}

// run is the segment list of one level.
type run struct {
	segments []Segment
	before   []int // sum of the deltas in earlier segments; has one extra element
}

func (v *version) load() error {
	if v.runs != nil {
		return nil
	}
	var runs []run
	for _, l := range v.levels {
		segments, err := v.r.segments(l)
		if err != nil {
			return err
		}
		before := make([]int, len(segments)+1)
		for i, s := range segments {
			before[i+1] = before[i] + s.Live
		}
		if len(segments) > 0 {
			runs = append(runs, run{segments, before})
		}
	}
	v.runs = runs
	return nil
}

// findSegment returns the index of the first segment that ends at or after key.
func findSegment(segments []Segment, key string) int {
	return sort.Search(len(segments), func(i int) bool { return segments[i].Last >= key })
}

// position is a place in a run.
type position struct {
	segment int
	blocks  []block // the current block and the following ones of the segment
	skipped []entry // entries of the current block before the position
	entries []entry // the rest of the current block; empty at the end of a range
}

// seek returns the position of the first entry at or after from. It reads
// nothing if the run has no segment that overlaps [from, to).
func (v *version) seek(r run, from, to string) (position, error) {
	i := findSegment(r.segments, from)
	if i == len(r.segments) || r.segments[i].First >= to {
		return position{segment: i}, nil
	}
	return v.seekIn(r, i, from, inOneGroup(from, to))
}

// seekIn is like seek within one segment, which must not end before from. If
// only the group of from matters, it may find no entry without reading a block.
func (v *version) seekIn(r run, segment int, from string, oneGroup bool) (p position, err error) {
	p.segment = segment
	s := &r.segments[p.segment]
	blocks, err := v.r.lists.get(v.r.read, s.Object, s.Blocks)
	if err != nil {
		return p, err
	}
	first := sort.Search(len(blocks)-1, func(i int) bool { return blocks[i].Last >= from })
	p.blocks = blocks[first:]
	if oneGroup && p.blocks[0].Filter.excludes(from) {
		return p, nil
	}
	entries, err := v.r.block(s, first, &blocks[first])
	if err != nil {
		return p, err
	}
	i := search(entries, from)
	if i == len(entries) {
		return p, &CorruptError{s.Object, p.blocks[0].Offset, "block ends before its last key"}
	}
	p.skipped = entries[:i]
	p.entries = entries[i:]
	return p, nil
}

// after returns the smallest key that is greater than key.
func after(key string) string { return key + "\x00" }

// located is an entry and the object that it was read from.
type located struct {
	*entry
	object string
}

// These stand for a key that no segment has, and for the end of a cursor.
var absent, endOfRange = entry{value: tombstone}, entry{}

// get returns the newest entry for key, or a tombstone if there is none.
func (v *version) get(key string) (located, error) {
	if err := v.load(); err != nil {
		return located{}, err
	}
	for _, r := range v.runs {
		i := findSegment(r.segments, key)
		if i == len(r.segments) || r.segments[i].First > key {
			continue
		}
		p, err := v.seekIn(r, i, key, true)
		if err != nil {
			return located{}, err
		}
		if len(p.entries) > 0 && p.entries[0].key == key {
			return located{&p.entries[0], r.segments[p.segment].Object}, nil
		}
	}
	return located{entry: &absent}, nil
}

// rank returns the number of live keys that are less than key.
func (v *version) rank(key string) (n int, err error) {
	if err := v.load(); err != nil {
		return 0, err
	}
	for _, r := range v.runs {
		p, err := v.seek(r, key, key)
		if err != nil {
			return 0, err
		}
		n += r.before[p.segment]
		if p.blocks != nil {
			n += p.blocks[0].Before + sumDeltas(p.skipped)
		}
	}
	return n, nil
}

// cursor iterates over the live entries of a version in [from, to).
type cursor struct {
	v         *version
	from, to  string
	positions []position // one per run; nil if the cursor must seek to from
}

const (
	maxTombstones = 128  // that a cursor steps over before it searches
	maxSkips      = 1024 // that a version remembers
)

// next returns the next live entry. Its key is empty at the end.
func (c *cursor) next() (located, error) {
	start := c.from
	first := c.positions == nil
	if first {
		c.from = max(c.from, c.v.skips[start])
	}
	for dead := 0; ; dead++ {
		e, oldest, err := c.step()
		if err != nil {
			return e, err
		}
		if !e.deleted() {
			if first && dead > 0 {
				c.v.remember(start, cmp.Or(e.key, c.to))
			}
			return e, nil
		}
		if dead%maxTombstones == maxTombstones-1 {
			c.from, err = c.v.skip(c.v.runs[oldest], after(e.key), c.to)
			if err != nil {
				return e, err
			}
			c.positions = nil
		}
	}
}

func (v *version) remember(from, to string) {
	if v.skips == nil || len(v.skips) == maxSkips {
		v.skips = map[string]string{}
	}
	v.skips[from] = strings.Clone(to)
}

// step returns the newest entry of the next key, which may be a tombstone, and
// the index of the oldest run that has that key.
func (c *cursor) step() (e located, oldest int, err error) {
	e.entry = &endOfRange
	if c.positions == nil {
		if err := c.v.load(); err != nil || c.from >= c.to {
			return e, 0, err
		}
		c.positions = make([]position, len(c.v.runs))
		for i, r := range c.v.runs {
			c.positions[i], err = c.v.seek(r, c.from, c.to)
			if err != nil {
				return e, 0, err
			}
		}
	}
	least := c.to
	for i := range c.positions {
		if p := &c.positions[i]; len(p.entries) > 0 && p.entries[0].key < least {
			e = located{&p.entries[0], c.v.runs[i].segments[p.segment].Object}
			least = e.key
		}
	}
	for i := range c.positions {
		p := &c.positions[i]
		if len(p.entries) == 0 || p.entries[0].key != e.key {
			continue
		}
		oldest = i
		p.entries = p.entries[1:]
		if len(p.entries) == 0 {
			*p, err = c.v.seek(c.v.runs[i], after(e.key), c.to)
			if err != nil {
				return e, 0, err
			}
		}
	}
	return e, oldest, nil
}

// skip returns a key such that nothing from the key from up to it is live. It
// searches the segment boundaries of r and then the block boundaries. The run r
// holds the records that the tombstones delete.
func (v *version) skip(r run, from, to string) (string, error) {
	base, err := v.rank(from)
	// advance moves from past last if that passes no live key.
	advance := func(last string) bool {
		if err != nil || last >= to {
			return false
		}
		var n int
		n, err = v.rank(after(last))
		if err != nil || n != base {
			return false
		}
		from = max(from, after(last))
		return true
	}
	segments := r.segments[findSegment(r.segments, from):]
	sort.Search(len(segments), func(i int) bool { return !advance(segments[i].Last) })
	if err != nil {
		return "", err
	}
	p, err := v.seek(r, from, to)
	sort.Search(len(p.blocks), func(i int) bool { return !advance(p.blocks[i].Last) })
	return from, err
}
