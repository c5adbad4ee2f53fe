package tables

import (
	"fmt"
	"hash/crc32"
	"iter"
	"slices"
	"strings"

	"example.com/holdfast/internal/core"
)

// Save writes the buffered changes and the header as the next revision. After
// an error, or if the commit fails, t must not be used again.
func (t *Tables) Save() error {
	if err := t.schema.Require(t.Version); err != nil {
		return err
	}
	changes, err := t.Flush(func(key string) bool {
		r := rangeFrom(key)
		return r.table != nil || key <= r.start // not an index entry
	})
	if err != nil {
		return err
	}
	if err := t.savePayloads(changes); err != nil {
		return err
	}
	for _, c := range changes {
		if err := t.saveRecord(c); err != nil {
			return err
		}
	}
	t.Revision++
	n, err := t.exec("UPDATE holdfast_store SET created = ?, revision = ?, fence = ?, payloads = ?, copying = ?, writers = ? WHERE 1",
		&t.created, &t.Revision, &t.Fence, &t.lastPayload, &t.copying, &t.Writers)
	if err == nil && n != 1 {
		return corrupt("a write to holdfast_store changed %d rows", n)
	}
	return err
}

// Mark ties Save to the current transaction. It lists name among the header's
// writers until Save replaces that list. Each statement of Save then changes
// nothing if a rollback has removed the name, and Save returns queue.ErrCorrupt.
// A name that is committed by accident is harmless.
func (t *Tables) Mark(name string) error {
	if err := t.schema.Require(t.Version); err != nil {
		return err
	}
	t.mark = name
	_, err := t.conn.Exec("UPDATE holdfast_store SET writers = writers || ' ' || ? || '@' || (revision + 1)", &t.mark)
	return err
}

// exec runs a write that ends in a WHERE clause or in the result of newRow.
func (t *Tables) exec(query string, args ...any) (changed int64, err error) {
	if t.mark != "" {
		query += " AND (SELECT instr(writers, ?) FROM holdfast_store)"
		args = append(args, &t.mark)
	}
	return t.conn.Exec(query, args...)
}

// newRow returns the end of an INSERT with n parameters.
func (t *Tables) newRow(n int) string {
	if t.mark != "" {
		return "SELECT " + placeholders(n) + " WHERE 1"
	}
	return "VALUES (" + placeholders(n) + ")"
}

// savePayloads inserts the new payloads and deletes those that lost their message.
func (t *Tables) savePayloads(changes []overlayChange) error {
	kept := map[int64]bool{}
	for _, c := range changes {
		for p := range payloadsOf(c.Key, c.New) {
			if p.Data == nil {
				kept[p.Offset] = true
				continue
			}
			// IDs are not reused. Otherwise a message that lost its payload
			// could deliver, and then delete, that of a later message.
			t.lastPayload++
			_, err := t.exec("INSERT INTO holdfast_payloads "+t.newRow(3), &t.lastPayload, new(int64(crc32.ChecksumIEEE(p.Data))), new(string(p.Data)))
			if err != nil {
				return err
			}
			p.Offset = t.lastPayload
			p.Data = nil
		}
	}
	for _, c := range changes {
		for p := range payloadsOf(c.Key, c.Old) {
			if kept[p.Offset] {
				continue
			}
			if _, err := t.exec("DELETE FROM holdfast_payloads WHERE payload_id = ?", &p.Offset); err != nil {
				return err
			}
		}
	}
	return nil
}

// payloadsOf yields the payloads and checkpoints of a record's messages.
func payloadsOf(key string, record any) iter.Seq[*core.Payload] {
	return func(yield func(*core.Payload) bool) {
		for m := range core.Refs(key, record) {
			for p := range m.Payloads {
				if !yield(p) {
					return
				}
			}
		}
	}
}

func (t *Tables) saveRecord(c overlayChange) error {
	r := rangeFrom(c.Key)
	switch {
	case c.Key == fenceKey:
		t.Fence, _ = c.New.(uint64)
		return nil
	case c.Key == createdKey:
		t.created, _ = c.New.(int64)
		return nil
	case c.Key == copyKey:
		t.copying, _ = c.New.(string)
		return nil
	case c.Key < r.start:
		return fmt.Errorf("the schema has no table for record %q", c.Key)
	}
	table := r.table
	added := rowsOf(make([]row, 0, 2), c.Key, c.New)
	for _, old := range rowsOf(make([]row, 0, 2), c.Key, c.Old) {
		t.old = old.columns(t.old[:0])
		key := t.old[:table.keys]
		i := slices.IndexFunc(added, func(r row) bool {
			t.new = r.columns(t.new[:0])
			return slices.EqualFunc(key, t.new[:table.keys], equal)
		})
		var err error
		if i < 0 {
			err = t.write(table, nil, key)
		} else {
			encodeMeta(old, added[i])
			added = slices.Delete(added, i, i+1)
			if set := changed(t.old, t.new); len(set) > 0 {
				err = t.write(table, set, key)
			}
		}
		if err != nil {
			return err
		}
	}
	for _, r := range added {
		encodeMeta(nil, r)
		t.new = r.columns(t.new[:0])
		if err := t.write(table, changed(table.defaults, t.new), nil); err != nil {
			return err
		}
	}
	return nil
}

// write inserts a row if where is nil, deletes one if set is nil, and otherwise
// updates one. SQLite leaves the indexes on other columns than set alone.
func (t *Tables) write(table *table, set, where []column) error {
	var query string
	switch {
	case where == nil:
		query = "INSERT OR FAIL INTO " + table.name + " (" + join(set, "", ", ") + ") " + t.newRow(len(set))
	case set == nil:
		query = "DELETE FROM " + table.name + " WHERE " + join(where, " = ?", " AND ")
	default:
		query = "UPDATE OR FAIL " + table.name + " SET " + join(set, " = ?", ", ") + " WHERE " + join(where, " = ?", " AND ")
	}
	t.args = values(values(t.args[:0], set), where)
	n, err := t.exec(query, t.args...)
	if err == nil && n != 1 {
		return corrupt("a write to %s changed %d rows", table.name, n)
	}
	return err
}

// changed removes from now the columns that have the same value in before.
func changed(before, now []column) []column {
	list := now[:0]
	for i, c := range now {
		if !equal(before[i], c) {
			list = append(list, c)
		}
	}
	return list
}

func equal(a, b column) bool {
	switch v := a.value.(type) {
	case *string:
		return *v == *b.value.(*string)
	case *int64:
		return *v == *b.value.(*int64)
	case *uint64:
		return *v == *b.value.(*uint64)
	}
	return *a.value.(*bool) == *b.value.(*bool)
}

func values(list []any, columns []column) []any {
	list = slices.Grow(list, len(columns))
	for _, c := range columns {
		list = append(list, c.value)
	}
	return list
}

// join lists the names of columns, each followed by suffix.
func join(columns []column, suffix, separator string) string {
	b := make([]byte, 0, 512)
	for _, c := range columns {
		b = append(append(append(b, separator...), c.name...), suffix...)
	}
	return string(b[len(separator):])
}

func placeholders(n int) string { return strings.Repeat(", ?", n)[2:] }
