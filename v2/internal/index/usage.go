package index

// Usage returns the size of the write buffer, and about how many bytes a full
// compaction would free. It reads every block unless nothing is obsolete.
func (t *Tree) Usage() (buffer, obsolete int64, err error) {
	size, _, err := t.encode(0)
	if err != nil || t.Obsolete() == 0 {
		return int64(size), 0, err
	}
	obsolete = t.Stored().Bytes
	for _, b := range t.buffer.Values() {
		if b.deleted() {
			obsolete += int64(b.size())
		}
	}
	stored := cursor{v: t.version, to: "\xff"}
	for {
		e, err := stored.next()
		if err != nil || e.key == "" {
			return int64(size), max(obsolete, 0), err
		}
		if _, replaced := t.buffer.Get(e.key); !replaced {
			obsolete -= int64(e.size())
		}
	}
}
