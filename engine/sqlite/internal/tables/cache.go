package tables

import "strings"

// A cache implements core.Tables with one overlay for each of the ranges. A
// table that grows quickly therefore evicts only its own records, and an index
// that nobody reads is never sorted.
type cache struct {
	source   overlaySource
	overlays []*overlay // by rangeIndex; nil until first used

	// uniques has the current notes of recently used unique keys, or nil for those
	// that have none. They are small, have no useful order, and are read again
	// when their message ends, by which time the overlay has evicted them.
	uniques map[string]any
}

func isUniqueNote(key string) bool {
	return strings.HasPrefix(key, "note ") && strings.Contains(key, " unique:")
}

func (c *cache) rememberUnique(key string, record any) {
	if c.uniques == nil || len(c.uniques) >= 4*maxCached {
		c.uniques = map[string]any{}
	}
	c.uniques[key] = record
}

// overlayOf returns the overlay that holds key, and the end of its keys.
func (c *cache) overlayOf(key string) (_ *overlay, end string) {
	if c.overlays == nil {
		c.overlays = make([]*overlay, len(ranges)+1)
	}
	i := rangeIndex(key)
	if c.overlays[i] == nil {
		c.overlays[i] = new(overlay)
	}
	c.overlays[i].Source = c.source
	return c.overlays[i], rangeAt(i).end
}

// Get implements core.Tables.
func (c *cache) Get(key string) (any, error) {
	o, _ := c.overlayOf(key)
	if !isUniqueNote(key) {
		return o.Get(key)
	}
	record, known := c.uniques[key]
	if known {
		return record, nil
	}
	record, err := o.getOnce(key)
	if err != nil {
		return nil, err
	}
	c.rememberUnique(key, record)
	return record, nil
}

// Set implements core.Tables.
func (c *cache) Set(key string, record any, exists bool) {
	o, _ := c.overlayOf(key)
	var old any
	if isUniqueNote(key) {
		old = c.uniques[key]
		c.rememberUnique(key, record)
	}
	if exists && old == nil {
		old = unread{}
	}
	o.replace(key, old, record)
}

// Scan implements core.Tables.
func (c *cache) Scan(from, to string, yield func(string, any) bool) error {
	more := true
	for more && from < min(to, lastRange.end) {
		o, end := c.overlayOf(from)
		err := o.Scan(from, min(to, end), func(key string, record any) bool {
			more = yield(key, record)
			return more
		})
		if err != nil {
			return err
		}
		from = end
	}
	return nil
}

// Count implements core.Tables within one index, which is all that core asks for.
func (c *cache) Count(from, to string) (int, error) {
	o, _ := c.overlayOf(from)
	return o.Count(from, to)
}

// CountUpTo implements core.LimitCounter within one index.
func (c *cache) CountUpTo(from, to string, limit int) (int, error) {
	o, end := c.overlayOf(from)
	return o.CountUpTo(from, min(to, end), limit)
}

// Flush returns the changes to the keys that wanted selects. From then on the
// cache assumes that the source has all the changes.
func (c *cache) Flush(wanted func(key string) bool) (all []overlayChange, _ error) {
	for _, o := range c.overlays {
		if o == nil || len(o.changes) == 0 {
			continue
		}
		changes, err := o.Flush(wanted)
		if err != nil {
			return nil, err
		}
		all = append(all, changes...)
	}
	return all, nil
}
