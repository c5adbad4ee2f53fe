package tables

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"reflect"
	"strings"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// Tables implements core.Tables. Writes reach the database only in Save. After
// a commit it may serve the next transaction, unless somebody else has
// committed in between.
type Tables struct {
	cache
	Header

	conn     Conn
	schema   Schema
	mark     string   // see Mark
	old, new []column // scratch space for Save
	args     []any
}

// Open reads the header in c's transaction. It returns cached, the tables of an
// earlier transaction, if nobody has committed since. cached may be nil. Tables
// with an earlier version than that of s can be read, but not saved.
func (s Schema) Open(c Conn, cached *Tables) (*Tables, error) {
	header, err := ReadHeader(c)
	if err != nil {
		return nil, err
	}
	if err := s.Supports(header.Version); err != nil {
		return nil, err
	}
	t := cached
	if t == nil || t.Header != header {
		t = &Tables{Header: header, schema: s}
	}
	t.conn = c
	t.source = source{c, &t.Header, header.Version < s.Version()}
	return t, nil
}

// source implements overlaySource.
type source struct {
	conn    Conn
	header  *Header
	earlier bool // the schema is that of an earlier release
}

func (s source) Load(from, to string, limit int, add func(string, any)) (end string, err error) {
	r := rangeFrom(from)
	switch {
	case from < r.start:
		return r.start, nil
	case s.header.Version < r.since:
		return r.end, nil
	case from == copyKey:
		if s.header.copying != "" {
			add(copyKey, s.header.copying)
		}
		return r.end, nil
	case from == createdKey:
		add(createdKey, s.header.created)
		return r.end, nil
	case from == fenceKey:
		if s.header.Fence != 0 {
			add(fenceKey, s.header.Fence)
		}
		return r.end, nil
	}
	query := r.load
	end = r.end
	switch {
	case s.earlier && r.table != nil:
		list, err := r.table.selectList(s.conn)
		if err != nil {
			return "", err
		}
		query = "SELECT " + list + r.loadFrom
	case isUniqueNote(from) && to == from+"\x00":
		// Reading the next row too proves that the keys before it are absent. Among
		// digests, no later read would fall into that gap.
		query = r.lookup
		end = to
	}
	var last string
	var record any
	var invalid error
	row := r.newRow()
	err = s.conn.Query(query, r.bound(from), values(nil, row.columns(nil)), func() bool {
		key := row.key()
		if key != last && record != nil {
			add(last, record)
			record = nil
			limit--
		}
		switch {
		case key < max(from, last):
			invalid = corrupt("record %q is out of order", key)
		case key >= to || limit == 0:
			end = key
			return false
		default:
			last = key
			record = row.record(record)
			invalid = validate(key, record)
			if invalid != nil && key > from {
				// Only a read that needs this record reports it.
				end = key
				record = nil
				invalid = nil
				return false
			}
		}
		return invalid == nil
	})
	if err = cmp.Or(err, invalid); err == nil && record != nil {
		add(last, record)
	}
	return end, err
}

func validate(key string, record any) error {
	if record == nil {
		return corrupt("record %q has conflicting rows or invalid values", key)
	}
	_, err := core.Decode(key, func(p any) error {
		reflect.ValueOf(p).Elem().Set(reflect.ValueOf(record))
		return nil
	})
	if err != nil {
		return corrupt("record %q: %v", key, err)
	}
	return nil
}

// Count counts within one index, which is all that core asks for.
func (s source) Count(from, to string) (int, error) {
	var n int64
	r := rangeFrom(from)
	err := s.conn.Query(r.count, append(r.bound(from), r.bound(to)...), []any{&n}, nil)
	return int(n), err
}

// ReadPayload is the core.Tx function of that name. Offset is the payload_id.
func (t *Tables) ReadPayload(p *core.Payload) (data []byte, damage string, err error) {
	var sum int64
	switch err = t.conn.Query("SELECT crc32, payload FROM holdfast_payloads WHERE payload_id = ?", []any{&p.Offset}, []any{&sum, &data}, nil); {
	case err != nil:
		return nil, "", err
	case int64(len(data)) != p.Size || int64(crc32.ChecksumIEEE(data)) != sum:
		return nil, fmt.Sprintf("row %d of holdfast_payloads is missing or altered", p.Offset), nil
	}
	return data, "", nil
}

// Verify checks the database file, the records and every payload.
func Verify(c Conn, tx *core.Tx) error {
	var result string
	if err := c.Query("PRAGMA integrity_check(1)", nil, []any{&result}, nil); err != nil || result != "ok" {
		return cmp.Or(err, corrupt("integrity check: %s", strings.ReplaceAll(result, "\n", " ")))
	}
	if err := tx.Check(); err != nil {
		return err
	}
	var used, payloads int64
	for m := range tx.Messages {
		for p := range m.Payloads {
			if _, damage, err := tx.ReadPayload(p); err != nil || damage != "" {
				return cmp.Or(err, fmt.Errorf("%s/%s: %s: %w", m.Queue, m.ID, damage, queue.ErrDamaged))
			}
			used++
		}
	}
	if err := c.Query("SELECT count(*) FROM holdfast_payloads", nil, []any{&payloads}, nil); err != nil || payloads != used {
		return cmp.Or(err, corrupt("%d payloads, but the messages refer to %d", payloads, used))
	}
	return nil
}
