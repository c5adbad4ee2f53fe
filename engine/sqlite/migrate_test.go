package sqlite

import (
	"database/sql"
	"errors"
	"maps"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/engine/sqlite/internal/tables"
	"example.com/holdfast/queue"
)

// laterSchema is that of an imaginary release. Neither migration can run twice.
func laterSchema() tables.Schema {
	return append(tables.Current(),
		`-- A semicolon; in a comment.
		CREATE TABLE holdfast_test (id TEXT);
		INSERT INTO holdfast_test SELECT id FROM holdfast_messages;`,
		`ALTER TABLE holdfast_messages ADD COLUMN test TEXT NOT NULL DEFAULT '';
		UPDATE holdfast_messages SET test = id`)
}

func openLater(t *testing.T, db *sql.DB, o Options) (*Store, error) {
	o.BusyTimeout = -1
	s, err := openSchema(t.Context(), db, &o, mayCreate, laterSchema())
	if err == nil {
		t.Cleanup(func() { must(t, s.Close()) })
	}
	return s, err
}

// storeWithMessage returns the path of a closed store that holds the message a.
func storeWithMessage(t *testing.T) string {
	s := openStore(t, newPath(t), nil)
	must(t, s.add("a"))
	must(t, s.Close())
	return s.db.path
}

// upgraded reports whether a database from storeWithMessage has all of
// laterSchema. It fails the test if it has a part.
func upgraded(t *testing.T, path string) bool {
	t.Helper()
	db := openSQL(t, path)
	defer db.Close()
	var version, objects, rows int64
	must(t, db.QueryRow(`SELECT version, (SELECT count(*) FROM sqlite_schema WHERE name = 'holdfast_test')
		+ (SELECT count(*) FROM pragma_table_info('holdfast_messages') WHERE name = 'test') FROM holdfast_store`).Scan(&version, &objects))
	if version == tables.Current().Version() && objects == 0 {
		return false
	}
	must(t, db.QueryRow("SELECT count(*) FROM holdfast_test JOIN holdfast_messages ON test = holdfast_test.id").Scan(&rows))
	if version != laterSchema().Version() || rows != 1 {
		t.Fatalf("got version %d with %d migrated rows", version, rows)
	}
	return true
}

func TestSpellingOfSchemaDoesNotMatter(t *testing.T) {
	schema := tables.Current()
	for i, script := range schema {
		words := strings.Fields(regexp.MustCompile(`--.*`).ReplaceAllString(script, ""))
		schema[i] = strings.ReplaceAll(strings.Join(words, " "), "PRIMARY KEY", "/* a; b */ primary\n\tkey")
	}
	path := newPath(t)
	s, err := openSchema(t.Context(), openSQL(t, path), &Options{BusyTimeout: -1}, mustCreate, schema)
	must(t, err)
	must(t, errors.Join(s.add("a"), s.Close()))

	s = openStore(t, path, nil)
	wantIDs(t, s, "a")
	must(t, s.Verify(t.Context()))
}

func TestConcurrentOpensUpgradeOnce(t *testing.T) {
	path := storeWithMessage(t)
	var results []<-chan error
	for _, id := range []string{"b", "c", "d", "e"} {
		db := openSQL(t, path)
		results = append(results, background(func() error {
			s, err := openLater(t, db, Options{})
			if err != nil {
				return err
			}
			return errors.Join(s.add(id), s.Verify(t.Context()))
		}))
	}
	for _, done := range results {
		must(t, <-done)
	}
	if !upgraded(t, path) {
		t.Error("the store was not upgraded")
	}
}

func TestNewStoreRunsEveryMigration(t *testing.T) {
	db := openSQL(t, newPath(t))
	must(t, errOf(openLater(t, db, Options{})))
	must(t, errOf(db.Exec("SELECT test FROM holdfast_messages, holdfast_test")))
	must(t, errOf(openLater(t, db, Options{NoUpgrade: true})))
}

func TestOpenHandleStopsAfterUpgrade(t *testing.T) {
	ctx := t.Context()
	old := openStore(t, storeWithMessage(t), nil)
	delivery, err := old.Load(ctx, "q", "a", queue.LoadOptions{})
	must(t, err)
	waiting := background(func() error { return old.WaitDue(ctx, "idle") })

	later, err := openLater(t, openSQL(t, old.db.path), Options{})
	must(t, err)
	wantError(t, <-waiting, queue.ErrVersion)
	wantError(t, old.add("b"), queue.ErrVersion)
	wantError(t, old.Ack(ctx, delivery.Receipt), queue.ErrVersion)
	wantError(t, errOf(old.Status(ctx, queue.StatusOptions{})), queue.ErrVersion)
	tx := begin(t, old.db.path)
	wantError(t, errOf(old.EnqueueTx(ctx, tx, queue.EnqueueChange{Queue: "q", Message: message("c")})), queue.ErrVersion)
	must(t, tx.Commit())

	must(t, later.Ack(ctx, delivery.Receipt))
	wantIDs(t, later)
	must(t, later.Verify(ctx))
}

// The log ends after k bytes, as if the process had been killed there.
func TestInterruptedUpgrade(t *testing.T) {
	original := storeWithMessage(t)
	for k := 0; ; k += 5000 {
		path := crashCopy(t, original)
		f := fault{op: "write", after: k, err: syscall.EIO}
		_, err := openLater(t, openSQL(t, path, f.parameter(t)), Options{})
		crashed := crashCopy(t, path)
		if got := upgraded(t, crashed); got != (err == nil) {
			t.Fatalf("after %d bytes Open returned %v, and the store is upgraded: %v", k, err, got)
		}
		s, again := openLater(t, openSQL(t, crashed), Options{})
		must(t, again)
		wantIDs(t, s, "a")
		if err == nil && k == 0 {
			t.Fatal("the fault did not fire")
		}
		if err == nil {
			return
		}
	}
}

func TestRefusedUpgradeChangesNothing(t *testing.T) {
	for name, c := range map[string]struct {
		schema    tables.Schema
		options   Options
		parameter string
		want      error
	}{
		"NoUpgrade":         {laterSchema(), Options{NoUpgrade: true}, "mode=rw", queue.ErrVersion},
		"read-only":         {laterSchema(), Options{}, "mode=ro", queue.ErrReadOnly},
		"failing migration": {append(laterSchema(), "INSERT INTO holdfast_queues (name) VALUES ('q')"), Options{}, "mode=rw", queue.ErrCorrupt},
		"incomplete result": {append(laterSchema(), "DROP INDEX holdfast_by_key"), Options{}, "mode=rw", queue.ErrCorrupt},
	} {
		t.Run(name, func(t *testing.T) {
			path := storeWithMessage(t)
			before := filesBeside(t, path)
			db := openSQL(t, path, c.parameter)
			c.options.BusyTimeout = -1
			s, err := openSchema(t.Context(), db, &c.options, mustExist, c.schema)
			if c.want != queue.ErrCorrupt { // the store opens, for reading
				must(t, err)
				wantIDs(t, s, "a")
				err = s.add("b")
				must(t, s.Close())
			}
			wantError(t, err, c.want)
			must(t, db.Close())
			after := filesBeside(t, path)
			maps.DeleteFunc(after, func(_, content string) bool { return content == "" }) // a reader leaves an empty log
			if !maps.Equal(before, after) {
				t.Error("the files have changed")
			}
			wantIDs(t, openOn(t, openSQL(t, path, c.parameter), nil), "a")
		})
	}
}

// Programs of release 0.1.0 use these columns to find out that they are too old.
func TestHeaderKeepsItsColumns(t *testing.T) {
	execSQL(t, storeWithMessage(t), "SELECT id, version, created, revision, fence, payloads, copying, writers FROM holdfast_store")
}
