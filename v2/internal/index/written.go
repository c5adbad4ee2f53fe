package index

import "github.com/hashicorp/golang-lru/v2/simplelru"

// written is a segment that this process has encoded, in parsed form. Records
// are usually read soon after they were flushed, and segments are usually merged
// again soon, so keeping it saves most parsing and decoding.
type written struct {
	Segment
	text    string  // content of the object; the entries point into it
	entries []entry // with the decoded values that they had before
	blocks  []block
	starts  []int // index of each block's first entry; has one extra element
}

// maxWrittenBytes limits the text of the segments in a writtenCache. Their
// entries and decoded values take about twice as much again.
const maxWrittenBytes = 4 << 20

// writtenCache holds the segments that were written or used last. It is filled
// before the commit. If that fails, no state refers to the new segments, and
// nothing looks them up.
type writtenCache struct {
	lru   *simplelru.LRU[string, *written]
	bytes int64
}

func newWrittenCache() *writtenCache {
	c := &writtenCache{}
	c.lru, _ = simplelru.NewLRU(256, func(_ string, w *written) { c.bytes -= w.Bytes }) // fails only for a size below 1
	return c
}

func (c *writtenCache) add(w *written) {
	c.lru.Remove(w.Object)
	c.lru.Add(w.Object, w)
	c.bytes += w.Bytes
	for c.bytes > maxWrittenBytes {
		c.lru.RemoveOldest()
	}
}

// get returns the segment with the name and checksum of s, or nil.
func (c *writtenCache) get(s *Segment) *written {
	if w, ok := c.lru.Get(s.Object); ok && w.Blocks == s.Blocks {
		return w
	}
	return nil
}

// block returns the entries of b, which is block i of s.
func (r *Reader) block(s *Segment, i int, b *block) ([]entry, error) {
	if w := r.written.get(s); w != nil {
		return w.entries[w.starts[i]:w.starts[i+1]], nil
	}
	return r.blocks.get(r.read, s.Object, b.Extent)
}

// takeSegment is like readSegment for a segment that is being replaced. It reads
// the object even if it is cached, so that a compaction finds any damage. The
// written form leaves the cache, so that reads then report that damage too.
func (r *Reader) takeSegment(s Segment) ([]entry, error) {
	w := r.written.get(&s)
	r.written.lru.Remove(s.Object)
	r.lists.lru.Remove(location{s.Object, s.Blocks})
	data, err := readRange(r.read, s.Object, 0, s.Bytes)
	if err != nil {
		return nil, err
	}
	if w != nil && w.text == string(data) {
		return w.entries, nil
	}
	return r.parseSegment(s, data)
}
