//go:build unix

package golden

import (
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

func export(t *testing.T, s queue.Store) (records []core.Record) {
	for page, more := (core.Exported{}), true; more; more = page.Next != "" {
		page = must(core.TransferOf(s).Export(t.Context(), page.Next, 1000))
		records = append(records, page.Records...)
	}
	return records
}

// flatSettings is queue.Settings as the expected files spell it.
type flatSettings struct {
	Retention                     time.Duration
	MaxPending, Concurrency, Rate int
	Per                           time.Duration
	GroupConcurrency, GroupRate   int
	GroupPer                      time.Duration
}

// describe returns a value as text. It leaves out zero fields, so that a field of a
// later release does not change the text of an earlier store.
func describe(v reflect.Value) string {
	switch x := v.Interface().(type) {
	case time.Time:
		return fmt.Sprint(x.UnixMilli())
	case []byte, string:
		return fmt.Sprintf("%q", x)
	case queue.Settings:
		return describe(reflect.ValueOf(flatSettings{
			x.Retention, x.MaxPending, x.Concurrency, x.Rate.Count, x.Rate.Per, x.GroupConcurrency, x.GroupRate.Count, x.GroupRate.Per,
		}))
	}
	var parts []string
	switch v.Kind() {
	case reflect.Pointer:
		return describe(v.Elem())
	case reflect.Slice:
		for i := range v.Len() {
			parts = append(parts, describe(v.Index(i)))
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			if value.IsZero() || !field.IsExported() {
				continue
			}
			if text := describe(value); text != "{}" {
				parts = append(parts, field.Name+":"+text)
			}
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			parts = append(parts, describe(key)+":"+describe(value))
		}
		slices.Sort(parts)
	default:
		return fmt.Sprint(v)
	}
	return "{" + strings.Join(parts, " ") + "}"
}

func line(name string, value any) string {
	return fmt.Sprintf("%s = %s\n", name, describe(reflect.ValueOf(value)))
}

// recordsOf returns all records and payloads, each after edit.
func recordsOf(t *testing.T, s queue.Store, edit func(any) any) string {
	var lines []string
	for _, r := range export(t, s) {
		lines = append(lines, line(r.Key, edit(r.Value)))
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

// contentOf returns the records, and what an export omits on some engine: the
// store's ID, the counts, and the claims.
func contentOf(t *testing.T, s queue.Store) string {
	var lines []string
	for name, status := range must(s.Status(t.Context(), queue.StatusOptions{})).Queues {
		lines = append(lines, line("status "+name, status))
		for _, e := range must(s.List(t.Context(), name, queue.ListOptions{State: queue.Processing})).Entries {
			lines = append(lines, line("claim "+name+" "+e.ID, []any{e.Receipt.String(), e.Deadline.UnixMilli(), e.Label, e.Fence, string(e.Progress)}))
		}
	}
	slices.Sort(lines)
	return line("id", s.ID()) + recordsOf(t, s, func(v any) any { return v }) + strings.Join(lines, "")
}

// notInFixture lists the stored fields that the fixture cannot set, with the reason.
var notInFixture = map[string]string{
	"holdfast_store.copying": "a store with an unfinished copy does not open",
}

// A new field fails this test until the fixture sets it and a golden store has it.
func TestLatestStoreHasEveryField(t *testing.T) {
	set := map[string]bool{}
	var visit func(v reflect.Value)
	visit = func(v reflect.Value) {
		switch v.Kind() {
		case reflect.Pointer:
			visit(v.Elem())
		case reflect.Slice:
			for i := range v.Len() {
				visit(v.Index(i))
			}
		case reflect.Struct:
			for field, value := range v.Fields() {
				name := v.Type().Name() + "." + field.Name
				set[name] = set[name] || !value.IsZero()
				visit(value)
			}
		}
	}
	unfinished := filepath.Join(latest(t), unfinishedDir)
	exported := export(t, openFile(t, latest(t), newClock()))
	for _, r := range append(exported, storedRecords(t, openFile(t, unfinished, newClock()))...) {
		visit(reflect.ValueOf(r.Value))
	}

	state := string(must(os.ReadFile(filepath.Join(latest(t), "file", disk.NamespaceDir, disk.StateFile))))
	for _, field := range []string{"segments", "manifest"} {
		set["state.json "+field] = strings.Contains(state, `"`+field+`":`)
	}

	// A new type of record needs a table or a column.
	for _, dir := range []string{latest(t), unfinished} {
		db := must(sql.Open("sqlite3", "file:"+copySQLite(t, dir)))
		defer db.Close()
		var columns string
		check(db.QueryRow(`SELECT group_concat(t.name || '.' || c.name, ' ') FROM sqlite_schema t, pragma_table_info(t.name) c WHERE t.type = 'table'`).Scan(&columns))
		for name := range strings.FieldsSeq(columns) {
			table, _, _ := strings.Cut(name, ".")
			var used bool
			check(db.QueryRow("SELECT count(*) > 0 FROM " + table + " WHERE " + name + " NOT IN (0, '')").Scan(&used))
			set[name] = set[name] || used
		}
	}

	for name, isSet := range set {
		if isSet == (notInFixture[name] != "") {
			t.Errorf("%s is set: %v; see \"Changing a format\" in docs/compatibility.md", name, isSet)
		}
	}
}

// latest returns the directory of the highest version.
func latest(t *testing.T) string {
	return slices.MaxFunc(releases(t), func(a, b string) int {
		return slices.Compare(parseVersion(filepath.Base(a)), parseVersion(filepath.Base(b)))
	})
}
