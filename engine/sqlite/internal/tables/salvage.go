package tables

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strconv"
	"strings"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/salvage"
	"example.com/holdfast/queue"
)

// A Salvager reads what it can from a damaged database. Its methods are those of
// salvage.Source. Its Conn must stay usable after an error.
//
// It takes records only from the tables. An index serves to find the rows
// between two damaged pages, and to name those that are lost.
type Salvager struct {
	conn    Conn
	header  Header // zero if it is unreadable
	earlier bool   // the schema may be that of an earlier release

	records  map[string]any
	unknown  [][2]string // key ranges in which a record may be missing
	damage   []string
	unparsed []salvage.Lost
	altered  map[int64]bool // payload IDs
}

// NewSalvager returns a Salvager for a store whose version s supports, or whose
// version is unreadable. It does not upgrade the store.
func (s Schema) NewSalvager(c Conn) (*Salvager, error) {
	if _, err := objectNames(c); err != nil {
		if text := err.Error(); strings.Contains(text, "unable to open database file") || strings.Contains(text, "readonly database") {
			return nil, fmt.Errorf("SQLite needs to create files beside the database; copy it and any -wal file to a writable directory, and salvage the copy: %w", err)
		}
		return nil, fmt.Errorf(`the list of tables is unreadable; try ".recover" in the sqlite3 shell as docs/reference/salvage.md describes, and salvage its result: %w`, err)
	}
	version, err := StoredVersion(c)
	switch {
	case damaged(err):
	case err != nil:
		return nil, err
	case version == 0:
		return nil, queue.ErrNoStore
	case s.Supports(version) != nil:
		return nil, s.Supports(version)
	}
	return &Salvager{conn: c, earlier: version != s.Version(), records: map[string]any{}, altered: map[int64]bool{}}, nil
}

func damaged(err error) bool { return errors.Is(err, queue.ErrCorrupt) }

// A salvagedTable says how to reach the rows of a table.
type salvagedTable struct {
	*table
	prefix string // of its records' keys
	order  string // the columns by which its pages are sorted
	index  string // lists every primary key; empty if there is no such index
}

var salvagedTables = []salvagedTable{
	{queues, "queue", "name", ""},
	{messages, "slot", "queue, id, seq", "holdfast_by_state"},
	{failed, "failed", "namespace, name", "holdfast_failed_by_queue"},
	{notes, "note", "rowid", "sqlite_autoindex_holdfast_notes_1"},
	{groups, "group", "queue, name", ""},
	{periodic, "periodic", "queue, name", "holdfast_periodic_by_time"},
}

func (s *Salvager) Read() (*salvage.Remains, error) {
	header, err := ReadHeader(s.conn)
	switch {
	case damaged(err):
		s.lose(fenceKey, fenceKey+"\x00", "holdfast_store: %v", err)
	case err != nil:
		return nil, err
	case header.copying != "":
		return nil, core.ErrCopying
	default:
		s.header = header
	}
	if s.header.Fence != 0 {
		s.records[fenceKey] = s.header.Fence
	}
	for _, t := range salvagedTables {
		r := tableReader{Salvager: s, salvagedTable: t, seen: map[string]bool{}}
		if err := r.read(); err != nil {
			return nil, err
		}
	}
	if err := s.checkPayloadPages(); err != nil {
		return nil, err
	}
	remains := &salvage.Remains{Damage: s.damage}
	for _, key := range slices.Sorted(maps.Keys(s.records)) {
		remains.Records = append(remains.Records, core.Record{Key: key, Value: s.records[key]})
	}
	remains.Unknown = func(from, to string) bool {
		if to == from+"\x00" && s.records[from] != nil {
			return false
		}
		return slices.ContainsFunc(s.unknown, func(r [2]string) bool { return from < r[1] && r[0] < to })
	}
	return remains, nil
}

// checkPayloadPages reports a damaged page of holdfast_payloads. If that is an
// inner page, it hides payloads that are intact.
func (s *Salvager) checkPayloadPages() error {
	err := s.queryText("SELECT payload_id FROM holdfast_payloads", nil, 1, func([][]byte) {})
	if damaged(err) {
		s.damage = append(s.damage, fmt.Sprintf("holdfast_payloads has lost an unknown number of rows: %v", err))
		return nil
	}
	return err
}

// lose reports damage that may hide records with keys in [from, to).
func (s *Salvager) lose(from, to, format string, args ...any) {
	s.unknown = append(s.unknown, [2]string{from, to})
	s.damage = append(s.damage, fmt.Sprintf(format, args...))
}

// A tableReader salvages the rows of one table.
type tableReader struct {
	*Salvager
	salvagedTable
	seen     map[string]bool // by primaryKey
	selected string          // what a query selects to get a whole row
}

func (r *tableReader) read() (err error) {
	r.selected = join(r.defaults, "", ", ")
	if r.earlier {
		r.selected, err = r.selectList(r.conn)
		if err != nil {
			return err
		}
	}
	tableErr := r.readRows("ORDER BY " + r.order)
	if damaged(tableErr) {
		err := r.readRows("ORDER BY " + strings.ReplaceAll(r.order, ",", " DESC,") + " DESC")
		if err != nil && !damaged(err) {
			return err
		}
	} else if tableErr != nil {
		return tableErr
	}
	listedAll, err := r.readListedRows()
	switch {
	case err != nil:
		return err
	case tableErr != nil && listedAll:
		r.damage = append(r.damage, fmt.Sprintf("%s: %v", r.name, tableErr))
	case tableErr != nil:
		r.lose(r.prefix+" ", r.prefix+"!", "%s has lost an unknown number of rows: %v", r.name, tableErr)
	}
	return nil
}

// readListedRows looks up the rows that the index lists and the scans have
// missed. It reports whether it has read the whole index.
func (r *tableReader) readListedRows() (listedAll bool, err error) {
	if r.index == "" {
		return false, nil
	}
	keyColumns := r.defaults[:r.keys]
	missed := map[string]row{} // by primaryKey
	err = r.queryText("SELECT "+join(keyColumns, "", ", ")+" FROM "+r.name+" INDEXED BY "+r.index, nil, r.keys, func(texts [][]byte) {
		row := r.newRow()
		if id := primaryKey(texts); !r.seen[id] && setColumns(row.columns(nil), texts) == nil {
			missed[id] = row
		}
	})
	if err != nil && !damaged(err) {
		return false, err
	}
	listedAll = err == nil
	if !listedAll {
		r.damage = append(r.damage, fmt.Sprintf("index %s: %v", r.index, err))
	}
	for _, id := range slices.Sorted(maps.Keys(missed)) {
		row := missed[id]
		if err := r.lookUp(row); err != nil {
			return false, err
		}
		if key := row.key(); !r.seen[id] {
			r.lose(key, key+"\x00", "%s: the row of %q is lost", r.name, key)
		}
	}
	return listedAll, nil
}

// lookUp reads the row with the primary key of want, if it can. It searches from
// both sides, because SQLite reaches a row on an inner page through a leaf beside it.
func (r *tableReader) lookUp(want row) error {
	key := want.columns(nil)[:r.keys]
	for _, side := range []struct{ compare, order string }{{">=", ""}, {"<=", " DESC"}} {
		clause := fmt.Sprintf("WHERE (%s) %s (%s) ORDER BY %s LIMIT 1", join(key, "", ", "), side.compare, placeholders(r.keys), join(key, side.order, ", "))
		if err := r.readRows(clause, values(nil, key)...); err != nil && !damaged(err) {
			return err
		}
	}
	return nil
}

// readRows keeps the selected rows that it has not seen before.
func (r *tableReader) readRows(clause string, args ...any) error {
	query := "SELECT " + r.selected + " FROM " + r.name + " " + clause
	return r.queryText(query, args, len(r.defaults), func(texts [][]byte) {
		if id := primaryKey(texts[:r.keys]); !r.seen[id] {
			r.seen[id] = true
			r.keep(texts)
		}
	})
}

func (r *tableReader) keep(texts [][]byte) {
	row := r.newRow()
	invalid := setColumns(row.columns(nil), texts)
	key := row.key()
	if invalid == nil {
		record := row.record(r.records[key])
		invalid = validate(key, record)
		if invalid == nil {
			r.records[key] = record
			return
		}
	}
	r.lose(key, key+"\x00", "%s: the row of %q is unreadable", r.name, key)
	var data []byte
	for i, c := range r.defaults {
		data = fmt.Appendf(data, "%s = %q\n", c.name, texts[i])
	}
	r.unparsed = append(r.unparsed, salvage.Lost{Kind: salvage.Object, Source: r.name + ": " + key, Reason: invalid.Error(), Data: data})
}

func primaryKey(texts [][]byte) string { return fmt.Sprintf("%q", texts) }

// queryText reads every column as text, so that a value of the wrong type does
// not end the scan.
func (s *Salvager) queryText(query string, args []any, columns int, each func(texts [][]byte)) error {
	texts := make([][]byte, columns)
	dest := make([]any, columns)
	for i := range texts {
		dest[i] = &texts[i]
	}
	return s.conn.Query(query, args, dest, func() bool {
		each(texts)
		return true
	})
}

// setColumns parses texts into the first columns.
func setColumns(columns []column, texts [][]byte) error {
	for i, text := range texts {
		var err error
		switch v := columns[i].value.(type) {
		case *string:
			*v = string(text)
		case *int64:
			*v, err = strconv.ParseInt(string(text), 10, 64)
		case *uint64:
			*v, err = strconv.ParseUint(string(text), 10, 64)
		case *bool:
			*v, err = strconv.ParseBool(string(text))
		}
		if err != nil {
			return fmt.Errorf("column %s has an invalid value", columns[i].name)
		}
	}
	return nil
}

// readPayload returns a row of holdfast_payloads, or nil if that is unreadable.
func (s *Salvager) readPayload(id int64) (data []byte, intact bool, err error) {
	err = s.queryText("SELECT crc32, payload FROM holdfast_payloads WHERE payload_id = ?", []any{&id}, 2, func(texts [][]byte) {
		data = texts[1]
		intact = string(texts[0]) == fmt.Sprint(crc32.ChecksumIEEE(data)) && json.Valid(data)
	})
	if damaged(err) {
		return nil, false, nil
	}
	return data, intact, err
}

func (s *Salvager) Payload(p *core.Payload) ([]byte, error) {
	data, intact, err := s.readPayload(p.Offset)
	if !intact || int64(len(data)) != p.Size {
		s.altered[p.Offset] = true
		return nil, err
	}
	return data, err
}

func (s *Salvager) Leftovers(used []*core.Payload, found func(salvage.Lost) error) error {
	for _, lost := range s.unparsed {
		if err := found(lost); err != nil {
			return err
		}
	}
	ids, err := s.payloadIDs()
	if err != nil {
		return err
	}
	for _, p := range used {
		if !s.altered[p.Offset] {
			delete(ids, p.Offset)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(ids)) {
		data, intact, err := s.readPayload(id)
		if err != nil {
			return err
		}
		lost := salvage.Lost{Kind: salvage.Payload, Source: fmt.Sprint("holdfast_payloads: ", id), Data: data}
		if !intact {
			lost.Kind = salvage.Object
			lost.Reason = "the payload is unreadable or does not match its checksum"
		}
		if err := found(lost); err != nil {
			return err
		}
	}
	return nil
}

// payloadIDs returns the IDs on the readable pages of holdfast_payloads. It passes
// a damaged page in growing steps, and reads back from where it lands.
func (s *Salvager) payloadIDs() (map[int64]bool, error) {
	const (
		forwards  = "SELECT payload_id FROM holdfast_payloads WHERE payload_id >= ? ORDER BY 1"
		backwards = "SELECT payload_id FROM holdfast_payloads WHERE payload_id < ? ORDER BY 1 DESC"
	)
	ids := map[int64]bool{}
	var id int64
	for from, step := int64(0), int64(1); from <= core.MaxNumber; from += step {
		err := s.conn.Query(backwards, []any{&from}, []any{&id}, func() bool {
			known := ids[id]
			ids[id] = true
			return !known
		})
		if err != nil && !damaged(err) {
			return nil, err
		}
		step *= 2
		err = s.conn.Query(forwards, []any{new(from)}, []any{&id}, func() bool {
			ids[id] = true
			if id > from && id <= core.MaxNumber {
				from = id
				step = 1
			}
			return true
		})
		if !damaged(err) {
			return ids, err
		}
	}
	return ids, nil
}

// Header returns the current header, or zero if it is damaged. Then no program can
// commit.
func (s *Salvager) Header() (Header, error) {
	header, err := ReadHeader(s.conn)
	if damaged(err) {
		return Header{}, nil
	}
	return header, err
}

func (s *Salvager) Unchanged() error {
	header, err := s.Header()
	if err != nil {
		return err
	}
	if header != s.header {
		return salvage.ErrInUse
	}
	return nil
}
