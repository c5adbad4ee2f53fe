package index

import (
	"slices"
	"strings"
)

// Config holds the thresholds for flushing and compacting. They are not part of
// the format: writers with different values can share an index.
type Config struct {
	// The buffer is flushed at MaxBufferBytes, or when BufferBytes of it have
	// been unchanged for more than MinAge commits. Younger records are often
	// deleted soon, and flushing them would be wasted.
	MinAge         int
	BufferBytes    int
	MaxBufferBytes int

	BlockBytes   int
	SegmentBytes int // the top level holds half of this
	Fanout       int // size ratio of adjacent levels
	StepSegments int // most segments of the lower level that one step rewrites
}

// DefaultConfig is the configuration for real stores.
var DefaultConfig = Config{
	MinAge: 8, BufferBytes: 12 << 10, MaxBufferBytes: 256 << 10,
	BlockBytes: 8 << 10, SegmentBytes: 256 << 10, Fanout: 8, StepSegments: 12,
}

// TinyConfig makes a handful of records flush and compact, for tests.
var TinyConfig = Config{
	BufferBytes: 600, MaxBufferBytes: 1200,
	BlockBytes: 300, SegmentBytes: 1500, Fanout: 3, StepSegments: 2,
}

const (
	maxInlineSegments = 2

	// compactionRatio limits the bytes that a commit compacts, relative to the
	// bytes it flushes. It exceeds the write amplification of five levels, so
	// compaction keeps up.
	compactionRatio = 48
)

// Object is a new segment or manifest. The caller must store it before it
// reads from the tree again, and sync it before it commits the tree.
type Object struct {
	Name string
	Data []byte
}

// NameFunc returns an unused object name.
type NameFunc func() (string, error)

// Maintain flushes the buffer if it is full, and then compacts the levels that
// are too large. The work is proportional to the size of the buffer. On an
// error the tree is unchanged. A damaged object is not an error; see [Damage].
func (t *Tree) Maintain(cfg Config, name NameFunc) ([]Object, error) {
	size, old, err := t.encode(cfg.MinAge)
	t.commits++
	if err != nil || old < cfg.BufferBytes && size < cfg.MaxBufferBytes {
		return nil, err
	}
	levels := t.recheckedLevels()
	for { // each repetition has fewer levels that it may read
		objects, err := t.newCompaction(cfg, name, levels).flushAndCompact(compactionRatio * size)
		damage := damageIn(err)
		if damage == nil || !t.version.r.mark(levels, damage) {
			return objects, err
		}
	}
}

// flushAndCompact flushes the buffer and compacts about limit bytes at most.
func (c *compaction) flushAndCompact(limit int) ([]Object, error) {
	if err := c.flush(); err != nil {
		return nil, err
	}
	for budget := c.written + limit; c.written < budget; {
		depth := c.fullestLevel()
		if depth < 0 {
			break
		}
		if err := c.step(depth); err != nil {
			return nil, err
		}
	}
	return c.finish()
}

// Compact does one step of a full compaction: it flushes the buffer if flush is
// set, or else moves one segment towards the last level. It skips the levels
// above from, and returns the level that it worked on, or -1 if it is done.
// Passing that result to the next call keeps other writers' flushes from
// prolonging the compaction. On an error the tree is unchanged.
func (t *Tree) Compact(cfg Config, name NameFunc, flush bool, from int) (objects []Object, depth int, err error) {
	if _, _, err := t.encode(0); err != nil {
		return nil, -1, err
	}
	levels := t.recheckedLevels()
	if depth := firstDamaged(levels); depth < len(levels) {
		d := levels[depth].Damage
		return nil, -1, &CorruptError{d.Object, -1, d.Reason}
	}
	c := t.newCompaction(cfg, name, levels)
	for depth = from; depth < len(c.levels) && c.levels[depth].Entries == 0; {
		depth++
	}
	switch {
	case flush && t.buffer.Len() > 0:
		depth = 0
		err = c.flush()
	case depth < len(c.levels)-1:
		err = c.step(depth)
	default:
		return nil, -1, nil
	}
	if err != nil {
		return nil, depth, err
	}
	objects, err = c.finish()
	return objects, depth, err
}

// compaction builds the next version of a tree. A level that it has changed
// has all its segments inline until finish.
type compaction struct {
	Config
	tree    *Tree
	name    NameFunc
	levels  []Level
	created map[string][]entry // new segments; finish encodes those that remain
	written int                // bytes
	flushed bool
}

func (t *Tree) newCompaction(cfg Config, name NameFunc, levels []Level) *compaction {
	return &compaction{Config: cfg, tree: t, name: name, levels: slices.Clone(levels), created: map[string][]entry{}}
}

// fullestLevel returns the level that most exceeds its size limit, or -1.
func (c *compaction) fullestLevel() int {
	fullest := -1
	worst := 1.0
	limit := float64(c.SegmentBytes) / 2
	for depth, l := range c.levels[:firstDamaged(c.levels)] {
		if ratio := float64(l.Bytes) / limit; ratio > worst {
			fullest = depth
			worst = ratio
		}
		limit *= float64(c.Fanout)
	}
	return fullest
}

// level returns a copy of a level's segment list. If there is no such level, or
// it is damaged, it inserts an empty one.
func (c *compaction) level(depth int) ([]Segment, error) {
	if depth == firstDamaged(c.levels) {
		c.levels = slices.Insert(c.levels, depth, Level{})
	}
	l := c.levels[depth]
	segments, err := c.tree.version.r.segments(l)
	if err != nil {
		return nil, &inputError{l.Manifest.Object, err}
	}
	return slices.Clone(segments), nil
}

func (c *compaction) setLevel(depth int, segments []Segment) {
	l := Level{Segments: segments, Damage: c.levels[depth].Damage}
	for _, s := range segments {
		l.add(s.Totals)
		l.Cursor = c.levels[depth].Cursor
	}
	c.levels[depth] = l
}

func (c *compaction) flush() error {
	entries := make([]entry, 0, c.tree.buffer.Len())
	for _, b := range c.tree.buffer.Values() {
		entries = append(entries, b.entry)
	}
	top, err := c.level(0)
	if err != nil {
		return err
	}
	top, _, err = c.mergeInto(top, entries, len(top)+1)
	c.setLevel(0, top)
	c.flushed = true
	return err
}

// step moves one segment, or a part of it, down a level. Successive steps sweep
// the level's keys in order and then start again.
func (c *compaction) step(depth int) error {
	upper, err := c.level(depth)
	if err != nil {
		return err
	}
	lower, err := c.level(depth + 1)
	if err != nil {
		return err
	}
	if len(upper) == 0 {
		return &CorruptError{Offset: -1, Reason: "a level has totals but no segments"}
	}
	from := after(c.levels[depth].Cursor)
	i := findSegment(upper, from)
	if i == len(upper) {
		from = ""
		i = 0
	}
	s := upper[i]
	c.levels[depth].Cursor = strings.Clone(s.Last)

	var remainder []Segment
	if j := findSegment(lower, s.First); !c.small(s) && (j == len(lower) || lower[j].First > s.Last) {
		lower = slices.Insert(lower, j, s) // it fits into a gap unchanged
	} else {
		entries, err := c.consume(s)
		if err != nil {
			return err
		}
		// Leave the entries behind the cursor for the next sweep. They are few and
		// far apart, so moving them would use up the step without advancing.
		behind := search(entries, from)
		var rest []entry
		lower, rest, err = c.mergeInto(lower, entries[behind:], c.StepSegments)
		if err != nil {
			return err
		}
		remainder, err = c.write(slices.Concat(entries[:behind], rest))
		if err != nil {
			return err
		}
		c.levels[depth].Cursor = strings.Clone(entries[len(entries)-len(rest)-1].key)
	}
	c.setLevel(depth, slices.Replace(upper, i, i+1, remainder...))
	c.setLevel(depth+1, lower)
	return nil
}

func (c *compaction) small(s Segment) bool { return s.Bytes < int64(c.SegmentBytes/4) }

// mergeInto merges entries into at most limit segments of a level. It returns
// the new level and the entries that are left. Segments that receive no entry
// are not rewritten, which matters because a queue changes only at both ends.
func (c *compaction) mergeInto(level []Segment, entries []entry, limit int) (out []Segment, rest []entry, err error) {
	if len(level) == 0 {
		out, err = c.write(entries)
		return out, nil, err
	}
	r := c.tree.version.r
	merged := r.merged // content of adjacent rewritten segments
	defer func() { r.keepMerged(merged) }()
	for i, s := range level {
		n := len(entries) // how many belong to s
		if i+1 < len(level) {
			n = search(entries, level[i+1].First)
		}
		// Also rewrite a small neighbour, so that small segments do not pile up.
		beforeRewrite := len(entries) > 0 && (i+2 >= len(level) || entries[0].key < level[i+2].First)
		absorb := c.small(s) && (len(merged) > 0 || beforeRewrite && limit > 1)
		if limit > 0 && (n > 0 || absorb) {
			older, err := c.consume(s)
			if err != nil {
				return nil, nil, err
			}
			merged = merge(merged, entries[:n], older)
			entries = entries[n:]
			limit--
			continue
		}
		written, err := c.write(merged)
		if err != nil {
			return nil, nil, err
		}
		out = append(append(out, written...), s)
		merged = merged[:0]
	}
	written, err := c.write(merged)
	return append(out, written...), entries, err
}

// consume returns the entries of a segment that is being replaced.
func (c *compaction) consume(s Segment) ([]entry, error) {
	if created, ok := c.created[s.Object]; ok {
		delete(c.created, s.Object)
		return created, nil
	}
	entries, err := c.tree.version.r.takeSegment(s)
	if err != nil {
		return nil, &inputError{s.Object, err}
	}
	return entries, nil
}

// write splits entries into segments of about equal size.
func (c *compaction) write(entries []entry) (segments []Segment, err error) {
	total := sizeOf(entries)
	target := total / (total/c.SegmentBytes + 1)
	for len(entries) > 0 {
		n, size := 0, 0
		for ; n < len(entries) && size <= target; n++ {
			size += entries[n].size()
		}
		name, err := c.name()
		if err != nil {
			return nil, err
		}
		s := Segment{Object: name, First: entries[0].key, Last: entries[n-1].key, Totals: Totals{Bytes: int64(size), Entries: n}}
		c.created[name] = slices.Clone(entries[:n]) // to be cached without its neighbours
		c.written += size
		segments = append(segments, s)
		entries = entries[n:]
	}
	return segments, nil
}

// finish writes the manifests and installs the new version.
func (c *compaction) finish() (objects []Object, err error) {
	r := c.tree.version.r
	for len(c.levels) > 0 && c.levels[len(c.levels)-1].Entries == 0 {
		c.levels = c.levels[:len(c.levels)-1]
	}
	for depth := range c.levels {
		l := &c.levels[depth]
		for i, s := range l.Segments {
			if entries, ok := c.created[s.Object]; ok {
				w, data := encodeSegment(s.Object, entries, c.BlockBytes)
				l.Segments[i] = w.Segment
				r.written.add(w)
				r.lists.add(w.Object, w.Blocks, w.blocks)
				objects = append(objects, Object{s.Object, data})
			}
		}
		if l.Manifest == nil {
			c.setLevel(depth, l.Segments) // the totals were estimates
		}
		if len(l.Segments) > maxInlineSegments {
			name, err := c.name()
			if err != nil {
				return nil, err
			}
			data := mustMarshal(l.Segments)
			objects = append(objects, Object{name, data})
			l.Manifest = &Manifest{name, extentOf(data, 0)}
			r.manifests.add(name, l.Manifest.Extent, l.Segments)
			l.Segments = nil
		}
	}
	if c.flushed {
		c.tree.buffer = New(r).buffer
	}
	c.tree.version = &version{r: r, levels: c.levels}
	return objects, nil
}
