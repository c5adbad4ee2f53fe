package tables

import (
	"embed"
	"fmt"
	"strings"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// firstVersion is the schema version of release 0.1.0.
const firstVersion = 5

// migrations/N.sql turns version N-1 into version N. The first one creates the
// tables. docs/compatibility.md says how to add one.
//
//go:embed migrations/*.sql
var migrations embed.FS

// A Schema lists the migration scripts in order. A new store runs all of them, so
// it has the same tables as an upgraded one.
type Schema []string

// Current returns the schema of this release.
func Current() Schema {
	files, _ := migrations.ReadDir("migrations") // embedded
	var s Schema
	for i := range files {
		script, err := migrations.ReadFile(fmt.Sprintf("migrations/%03d.sql", firstVersion+i))
		if err != nil {
			panic(err) // the numbers have a gap
		}
		s = append(s, string(script))
	}
	return s
}

// Version returns the number of the last migration.
func (s Schema) Version() int64 { return firstVersion + int64(len(s)) - 1 }

// Supports returns queue.ErrVersion unless version is that of s or can be
// upgraded to it.
func (s Schema) Supports(version int64) error {
	if version < firstVersion || version > s.Version() {
		return fmt.Errorf("%s: %w", rules.FormatReason("schema version", version, firstVersion, s.Version()), queue.ErrVersion)
	}
	return nil
}

// Require returns queue.ErrVersion unless version is that of s.
func (s Schema) Require(version int64) error {
	if err := s.Supports(version); err != nil || version == s.Version() {
		return err
	}
	return fmt.Errorf("schema version %d needs an upgrade to %d; open the store for writing, or use the release that wrote it: %w",
		version, s.Version(), queue.ErrVersion)
}

// Create creates the tables of an empty store.
func (s Schema) Create(c Conn, id, marker string, now core.Instant) error {
	for _, script := range s {
		if err := c.Script(script); err != nil {
			return err
		}
	}
	created := core.CreatedRecord(now).Value.(int64)
	_, err := c.Exec("INSERT INTO holdfast_store (id, version, created, copying) VALUES (?, ?, ?, ?)",
		&id, new(s.Version()), &created, &marker)
	return err
}

// Upgrade runs the migrations after version, which s must support. The caller
// commits all of them or none.
func (s Schema) Upgrade(c Conn, version int64) error {
	for _, script := range s[version-firstVersion+1:] {
		version++
		if err := c.Script(script); err != nil {
			return fmt.Errorf("upgrading to schema version %d: %w", version, err)
		}
		// The new revision wakes the waiting calls of other processes.
		if _, err := c.Exec("UPDATE holdfast_store SET version = ?, revision = revision + 1", &version); err != nil {
			return err
		}
	}
	return nil
}

// selectList returns the columns of t for a query of a store that has an earlier
// schema. A zero value stands for each column that a migration would add.
func (t *table) selectList(c Conn) (string, error) {
	var name string
	stored := map[string]bool{}
	err := c.Query("SELECT lower(name) FROM pragma_table_info(?)", []any{&t.name}, []any{&name}, func() bool {
		stored[name] = true
		return true
	})
	if err != nil {
		return "", err
	}
	list := make([]string, len(t.defaults))
	for i, column := range t.defaults {
		_, isText := column.value.(*string)
		switch {
		case stored[column.name]:
			list[i] = column.name
		case isText:
			list[i] = "''"
		default:
			list[i] = "0"
		}
	}
	return strings.Join(list, ", "), nil
}
