package tables

import (
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
)

// A keyRange is one of core's tables or indexes: the keys in [start, end), and
// the SQL that reads them in key order. core/keys.go defines the keys.
type keyRange struct {
	start, end  string
	fields      []field
	table       *table // nil for an index
	value       string // the column that an index entry points to
	load, count string
	loadFrom    string // load without its SELECT list
	lookup      string // like load, for exactly one key
	since       int64  // the schema version that added it; in earlier ones it is empty
}

// These records are columns of the header.
const (
	copyKey    = "copy"
	createdKey = "created"
	fenceKey   = "fence"
)

// ranges is sorted by key. INDEXED BY keeps the plans independent of statistics.
var ranges = []keyRange{
	byState("blocked", "blocked", 0),
	{start: copyKey, end: copyKey + "\x00"},
	{start: createdKey, end: createdKey + "\x00"},
	index("delay", "holdfast_messages INDEXED BY holdfast_by_delay WHERE state = 'scheduled' AND delayed_at <> 0 AND", number("delayed_at"), word("queue"), number("seq")),
	byTime("drained", "holdfast_groups INDEXED BY holdfast_groups_by_time WHERE ready = 0 AND expires <> 0 AND", "expires"),
	index("due", "holdfast_messages INDEXED BY holdfast_by_time WHERE state = 'scheduled' AND", word("queue"), number("not_before"), number("seq")),
	byOutcome("ended", "holdfast_finished_by_queue", word("queue"), word("state"), number("time_rank"), number("seq_rank")),
	byTime("expiry", "holdfast_notes INDEXED BY holdfast_notes_by_time WHERE expires <> 0 AND", "expires"),
	primary("failed", failed, word("namespace"), word("name")),
	{start: fenceKey, end: fenceKey + "\x00"},
	primary("group", groups, word("queue"), text("name")),
	byState("grouped", "ready", 1),
	index("head", "holdfast_messages INDEXED BY holdfast_by_ready_key WHERE key_head = 1 AND", word("queue"), text("key")),
	groupIndex("hold", "holdfast_groups_by_hold WHERE ready > 0 AND held_until NOT IN (0, 253402300800000)", number("held_until")),
	index("key", "holdfast_messages INDEXED BY holdfast_by_key WHERE key <> '' AND", word("queue"), text("key"), digit("key_rank"), number("seq")),
	index("lease", "holdfast_messages INDEXED BY holdfast_by_lease WHERE state = 'processing' AND", word("queue"), text("holder"), text("boot_id"), number("lease_end"), number("seq")),
	index("member", "holdfast_messages INDEXED BY holdfast_by_group WHERE grouped = 1 AND", word("queue"), text("group_name"), number("priority_rank"), number("seq")),
	index("notafter", "holdfast_messages INDEXED BY holdfast_by_not_after WHERE not_after <> 0 AND", number("not_after"), word("queue"), number("seq")),
	primary("note", notes, word("queue"), word("name")),
	index("origin", "holdfast_failed INDEXED BY holdfast_failed_by_queue WHERE", word("queue"), word("namespace"), word("name")),
	pausedGroups(),
	primary("periodic", periodic, word("queue"), word("name")),
	byTime("plan", "holdfast_periodic INDEXED BY holdfast_periodic_by_plan WHERE planned_at <> 0 AND", "planned_at"),
	index("priority", "holdfast_messages INDEXED BY holdfast_by_priority WHERE prioritized = 1 AND", word("queue"), number("priority_rank"), number("seq")),
	byState("processing", "processing", 0),
	primary("queue", queues, word("name")),
	byState("ready", "ready", 0),
	byOutcome("recent", "holdfast_finished", word("state"), number("time_rank"), number("seq_rank"), word("queue")),
	byState("scheduled", "scheduled", 0),
	primary("slot", messages, word("queue"), word("id")),
	byTime("tick", "holdfast_periodic INDEXED BY holdfast_periodic_by_time WHERE", "next_tick"),
	groupIndex("turn", "holdfast_groups_by_turn WHERE ready > 0 AND held_until = 0"),
	index("unhandled", "holdfast_messages INDEXED BY holdfast_unhandled WHERE returned = 'unhandled' AND", word("queue"), number("seq")),
}

// lastRange is an empty range after every key.
var lastRange = keyRange{start: "\xff", end: "\xff"}

// rangeFrom returns the range that contains key, or else the next one.
func rangeFrom(key string) *keyRange { return rangeAt(rangeIndex(key)) }

func rangeIndex(key string) int {
	return sort.Search(len(ranges), func(i int) bool { return key < ranges[i].end })
}

func rangeAt(i int) *keyRange {
	if i == len(ranges) {
		return &lastRange
	}
	return &ranges[i]
}

func byState(name, state string, grouped int) keyRange {
	source := fmt.Sprintf("holdfast_messages INDEXED BY holdfast_by_state WHERE state = '%s' AND grouped = %d AND", state, grouped)
	return index(name, source, word("queue"), number("seq"))
}

func index(name, source string, fields ...field) keyRange {
	return newRange(name, source, "id", nil, fields)
}

func byTime(name, source, column string) keyRange {
	return newRange(name, source, "name", nil, []field{number(column), word("queue"), word("name")})
}

func byOutcome(name, sqlIndex string, fields ...field) keyRange {
	return newRange(name, "holdfast_notes INDEXED BY "+sqlIndex+" WHERE time_rank <> 0 AND", "name", nil, fields)
}

// groupIndex returns an index of groups in which first precedes their turn.
func groupIndex(name, source string, first ...field) keyRange {
	fields := slices.Concat([]field{word("queue")}, first, []field{number("priority_rank"), number("turn"), text("name")})
	return newRange(name, "holdfast_groups INDEXED BY "+source+" AND", "name", nil, fields)
}

func pausedGroups() keyRange {
	const source = "holdfast_groups INDEXED BY holdfast_groups_by_pause WHERE ready > 0 AND pauses_since <> 0" +
		" AND (paused <> 0 OR paused_until - paused_at > 90000000 OR renewed_until <> 0) AND"
	r := newRange("paused", source, "name", nil, []field{word("queue"), number("pauses_since"), text("name")})
	r.since = 6
	return r
}

func primary(name string, t *table, fields ...field) keyRange {
	return newRange(name, t.name+" WHERE", "", t, fields)
}

func newRange(name, source, value string, t *table, fields []field) keyRange {
	r := keyRange{start: name + " ", end: name + "!", fields: fields, table: t, value: value}
	key := join(newIndexRow(&r).columns(nil)[:len(fields)], "", ", ")
	marks := placeholders(len(fields))
	r.loadFrom = fmt.Sprintf(" FROM %s (%s) >= (%s) ORDER BY %[2]s", source, key, marks)
	selectList := "SELECT " + join(r.newRow().columns(nil), "", ", ")
	r.load = selectList + r.loadFrom
	r.lookup = fmt.Sprintf("%s FROM %s (%s) = (%s)", selectList, source, key, marks)
	r.count = fmt.Sprintf("SELECT count(*) FROM %s (%s) >= (%s) AND (%[2]s) < (%[3]s)", source, key, marks)
	return r
}

func (r *keyRange) newRow() row {
	if r.table != nil {
		return r.table.newRow()
	}
	return newIndexRow(r)
}

// A field is a part of a key.
type field struct {
	column    string
	separator byte // follows the field unless it is the last
	integer   bool
	sized     bool // a letter for the number of digits precedes the integer
}

func word(column string) field   { return field{column, ' ', false, false} }
func text(column string) field   { return field{column, '\t', false, false} }
func digit(column string) field  { return field{column, ' ', true, false} }
func number(column string) field { return field{column, ' ', true, true} }

// bound returns the column values that divide the rows where key divides the
// range. key may be incomplete, or lie between two possible keys.
func (r *keyRange) bound(key string) []any {
	rest := "\xff"
	if key < r.end {
		rest = max(key, r.start)[len(r.start):]
	}
	values := make([]any, len(r.fields))
	for i, f := range r.fields {
		part := rest
		rest = "" // missing fields get their smallest value
		if n := strings.IndexFunc(part, func(c rune) bool { return c <= rune(f.separator) }); n >= 0 && i < len(r.fields)-1 {
			if part[n] == f.separator {
				rest = part[n+1:]
			}
			part = part[:n]
		}
		values[i] = &part
		if f.integer {
			values[i] = new(f.parse(part))
		}
	}
	return values
}

// parse decodes an integer field, and adds one if other characters follow it.
func (f field) parse(s string) (n int64) {
	if f.sized && s != "" {
		if s[0] == 'z' {
			n = never
		}
		s = s[1:]
	}
	for _, c := range []byte(s) {
		if c < '0' || c > '9' {
			return n + 1
		}
		n = 10*n + int64(c-'0')
	}
	return n
}

// indexRow is an entry of an index: the fields of its key, then an ID or name.
type indexRow struct {
	*keyRange
	texts    []string
	integers []int64
	id       string
}

func newIndexRow(r *keyRange) *indexRow {
	return &indexRow{keyRange: r, texts: make([]string, len(r.fields)), integers: make([]int64, len(r.fields))}
}

func (r *indexRow) columns(list []column) []column {
	for i, f := range r.fields {
		c := column{f.column, &r.texts[i]}
		if f.integer {
			c.value = &r.integers[i]
		}
		list = append(list, c)
	}
	return append(list, column{r.value, &r.id})
}

func (r *indexRow) key() string {
	key := append(make([]byte, 0, 128), r.start...)
	for i, f := range r.fields {
		switch n, at := r.integers[i], len(key); {
		case !f.integer:
			key = append(key, r.texts[i]...)
		case !f.sized:
			key = strconv.AppendInt(key, n, 10)
		case n == never:
			key = append(key, 'z')
		default:
			key = strconv.AppendInt(append(key, 0), n, 10)
			key[at] = 'a' + byte(len(key)-at-2)
		}
		key = append(key, f.separator)
	}
	return string(key[:len(key)-1])
}

func (r *indexRow) record(earlier any) any {
	if earlier != nil {
		return nil
	}
	return r.id
}
