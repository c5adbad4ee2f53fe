package tables

import (
	"github.com/tidwall/btree"
)

// An overlay buffers a transaction's writes on top of ordered records that it
// loads on demand. It knows nothing about SQL or queues.
//
// A read can therefore write and roll back without the database's write lock,
// and a batch saves each record once. The overlay remembers which key ranges it
// has loaded, so a scan never passes over the same deleted records twice.

// overlaySource reads the stored records.
type overlaySource interface {
	// Load calls add for every record in [from, end), for an end > from of its
	// choice. It adds at most limit records, and none at or after to.
	Load(from, to string, limit int, add func(key string, record any)) (end string, err error)

	// Count returns the number of records in [from, to).
	Count(from, to string) (int, error)
}

// overlayChange is the net effect of the writes to one key. Nil means no record.
type overlayChange struct {
	Key      string
	Old, New any
}

// maxCached is about how many unchanged records and ranges an overlay keeps.
var maxCached = 1 << 12

// readAhead is how many records are loaded at least when a read continues where
// an earlier one ended. Claims do that, because generated IDs sort by time.
const readAhead = 32

// overlay holds the records of one range of keys. It may serve one transaction
// after another as long as nobody else changes the source.
//
// While no range is loaded, records is empty and a write only adds to changes.
type overlay struct {
	Source overlaySource

	records btree.Map[string, any]    // loaded or written
	loaded  btree.Map[string, string] // start → end of the disjoint ranges where records is complete
	changes []overlayChange           // in the order of their first write
	changed map[string]int            // key → index in changes
}

// Get returns the record under key, or nil.
func (o *overlay) Get(key string) (record any, err error) {
	if i, ok := o.changed[key]; ok {
		return o.changes[i].New, nil
	}
	record, _ = o.records.Get(key)
	if record == nil {
		_, err = o.cover(key, key+"\x00", 1)
		record, _ = o.records.Get(key)
	}
	return record, err
}

// getOnce is like Get, but does not keep what it loads.
func (o *overlay) getOnce(key string) (record any, err error) {
	if i, ok := o.changed[key]; ok {
		return o.changes[i].New, nil
	}
	_, err = o.Source.Load(key, key+"\x00", 1, func(_ string, r any) { record = r })
	return record, err
}

// replace writes record over old, which is nil, the current record or unread.
func (o *overlay) replace(key string, old, record any) {
	var cached any
	switch {
	case o.loaded.Len() == 0:
	case record == nil:
		cached, _ = o.records.Delete(key)
	default:
		cached, _ = o.records.Set(key, record)
	}
	if i, ok := o.changed[key]; ok {
		o.changes[i].New = record
		return
	}
	if cached != nil {
		old = cached
	}
	if o.changed == nil {
		o.changed = map[string]int{}
	}
	o.changed[key] = len(o.changes)
	o.changes = append(o.changes, overlayChange{key, old, record})
}

// unread stands for a replaced record that was not in the cache.
type unread struct{}

// Flush returns the changes to the keys that wanted selects. From then on the
// overlay assumes that the source has all the changes.
func (o *overlay) Flush(wanted func(key string) bool) (changes []overlayChange, err error) {
	for _, c := range o.changes {
		if c.Old == c.New || !wanted(c.Key) {
			continue
		}
		if c.Old == (unread{}) {
			c.Old, err = (&overlay{Source: o.Source}).getOnce(c.Key)
			if err != nil {
				return nil, err
			}
		}
		changes = append(changes, c)
	}
	clear(o.changes)
	clear(o.changed)
	o.changes = o.changes[:0]
	if cap(o.changes) > maxCached/4 {
		// Clearing a large map is slow.
		o.changes = nil
		o.changed = nil
	}
	o.evict()
	return changes, nil
}

// Scan is as in core.Tables.
func (o *overlay) Scan(from, to string, yield func(string, any) bool) error {
	for n := 0; from < to; n++ {
		end, err := o.cover(from, to, min(4+2*n, 256))
		if err != nil {
			return err
		}
		// Seek again for every record, because yield may load or evict others.
		key := end
		record := any(nil)
		o.records.Ascend(from, func(k string, r any) bool {
			key = k
			record = r
			return false
		})
		switch {
		case key >= end:
			from = end
		case !yield(key, record):
			return nil
		default:
			from = key + "\x00"
		}
	}
	return nil
}

// Count is as in core.Tables.
func (o *overlay) Count(from, to string) (int, error) {
	n, err := o.Source.Count(from, to)
	for _, c := range o.changes {
		switch {
		case c.Key < from || c.Key >= to:
		case c.Old == nil && c.New != nil:
			n++
		case c.Old != nil && c.New == nil:
			n--
		}
	}
	return n, err
}

// CountUpTo is as in core.LimitCounter.
func (o *overlay) CountUpTo(from, to string, limit int) (n int, _ error) {
	for from < to && n < limit {
		end, err := o.cover(from, to, limit)
		if err != nil {
			return 0, err
		}
		o.records.Ascend(from, func(key string, _ any) bool {
			if key >= end {
				return false
			}
			n++
			return n < limit
		})
		from = end
	}
	return n, nil
}

// cover returns an end in (from, to] such that records is complete for
// [from, end). It loads up to limit records if it has to.
func (o *overlay) cover(from, to string, limit int) (end string, err error) {
	_, end = o.rangeAtOrBefore(from)
	if end > from {
		return min(end, to), nil
	}
	loadTo := to
	if end == from && from != "" {
		limit = max(limit, readAhead)
		if to == from+"\x00" {
			loadTo = o.nextRangeStart(from)
		}
	}
	o.evict()
	end, err = o.Source.Load(from, loadTo, limit, func(key string, record any) {
		_, changed := o.changed[key]
		if _, cached := o.records.Get(key); !changed && !cached {
			o.records.Set(key, record)
		}
	})
	if err != nil {
		o.forget()
		return "", err
	}
	if o.loaded.Len() == 0 {
		for _, c := range o.changes {
			if c.New != nil {
				o.records.Set(c.Key, c.New)
			}
		}
	}
	// Merge the new range with those that it touches.
	for {
		first, last := o.rangeAtOrBefore(end)
		if last == "" || last < from {
			break
		}
		o.loaded.Delete(first)
		from = min(from, first)
		end = max(end, last)
	}
	o.loaded.Set(from, end)
	return min(end, to), nil
}

// rangeAtOrBefore returns the last loaded range that does not start after key.
func (o *overlay) rangeAtOrBefore(key string) (start, end string) {
	o.loaded.Descend(key, func(s, e string) bool {
		start = s
		end = e
		return false
	})
	return start, end
}

// nextRangeStart returns the start of the first loaded range after key, or a key
// after all others.
func (o *overlay) nextRangeStart(key string) string {
	start := "\xff"
	o.loaded.Ascend(key, func(s, _ string) bool {
		start = s
		return false
	})
	return start
}

// evict drops everything but the changes once the cache is too large.
func (o *overlay) evict() {
	if o.records.Len()+o.loaded.Len() > maxCached+3*len(o.changes) {
		o.forget()
	}
}

func (o *overlay) forget() {
	o.records.Clear()
	o.loaded.Clear()
}
