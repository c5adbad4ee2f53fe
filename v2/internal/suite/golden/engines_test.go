//go:build unix

package golden

import (
	"context"
	"crypto/rand"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
	_ "time/tzdata" // the machine may have none

	_ "github.com/ncruces/go-sqlite3/driver"

	"example.com/holdfast/engine/redis"
	"example.com/holdfast/engine/sqlite"
	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/enginetest/redistest"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

// testClock replaces the wall clock and the boot clock of every engine.
type testClock struct{ core.Instant }

// newClock returns the time at which the tests open a golden store.
func newClock() *testClock {
	return &testClock{core.Instant{Wall: time.UnixMilli(1_767_323_045_678), BootID: "6f1c2a34-0d1e-4c55-9a77-2d1b8f0e9c11", Boot: time.Hour}}
}

func (c *testClock) Now() core.Instant { return c.Instant }
func (c *testClock) wall() time.Time   { return c.Wall }
func (c *testClock) set(to time.Time)  { c.advance(to.Sub(c.Wall)) }

func (c *testClock) advance(d time.Duration) {
	c.Wall = c.Wall.Add(d)
	c.Boot += d
}

// smallSegments gives the fixture several levels of segments, in few files.
var smallSegments = index.Config{BufferBytes: 3000, MaxBufferBytes: 6000, BlockBytes: 2000, SegmentBytes: 8000, Fanout: 3, StepSegments: 2}

// open opens or creates a store of any engine on a test clock.
func open(t *testing.T, url string, c *testClock) queue.Store {
	return openWith(t, url, c, sqlite.Options{})
}

func openWith(t *testing.T, url string, c *testClock, database sqlite.Options) queue.Store {
	o := storetest.Options(seam.Options{Clock: c, Index: smallSegments})
	holders := storetest.OwnHolders(&o)
	database.Now = c.wall
	database.Uptime = func() (string, time.Duration) { return c.BootID, c.Boot }
	s := must(storeurl.OpenOrCreate(t.Context(), url, &storeurl.Options{File: o, SQLite: &database, Redis: &redis.Options{Now: c.wall}}))
	t.Cleanup(func() {
		check(s.Close())
		holders.CloseAll()
	})
	return s
}

func verify(t *testing.T, s queue.Store) {
	t.Helper()
	if s, ok := s.(interface{ Verify(context.Context) error }); ok { // the memory engine has none
		storetest.Must(t, s.Verify(t.Context()))
	}
}

// An engine keeps its golden store in a release's directory.
type engine struct {
	name string

	// create returns a new store, and a function that saves it.
	create func(*testing.T, *testClock) (s queue.Store, save func(dir string))

	// load copies a saved store. It returns the URL of the copy, and a function
	// that reads its format version.
	load func(t *testing.T, dir string) (url string, version func() string)
}

// open opens a copy of a saved store.
func (e engine) open(t *testing.T, dir string, c *testClock) queue.Store {
	url, _ := e.load(t, dir)
	return open(t, url, c)
}

var engines = []engine{{"file", createFile, loadFile}, {"sqlite", createSQLite, loadSQLite}, {"redis", createRedis, loadRedis}}

var importToken = storetest.NamedToken("import")

func createFile(t *testing.T, c *testClock) (queue.Store, func(string)) {
	s := open(t, filepath.Join(t.TempDir(), "store"), c).(*holdfast.Store)
	ctx, file := t.Context(), filestore.Of(s)
	return s, func(dir string) {
		// Only this engine has recoveries and imports.
		check(storetest.LeaveDeadOwner(s.Dir()))
		must(file.Recover(ctx))
		storetest.MustEnqueue(t, s, "imported", storetest.Small("old"))
		storetest.MustImport(t, s, "imported", importToken,
			storetest.ImportedMessage("claimed", filestore.ImportedClaimed), storetest.ImportedMessage("bad", filestore.ImportedFailed))

		to := filepath.Join(dir, "file")
		check(os.CopyFS(to, os.DirFS(s.Dir())))
		dropGarbage(t, s, filepath.Join(to, disk.NamespaceDir))
	}
}

// dropGarbage makes a copy of s small. Collect would also finish its removal.
func dropGarbage(t *testing.T, s *holdfast.Store, namespace string) {
	var referenced map[disk.Token]bool
	inside := storetest.Inside(s)
	check(inside.Read(t.Context(), func(*disk.Handles, *core.Tx) (err error) {
		referenced, err = disk.ReferencedObjects(inside.Session.Cached.State)
		return err
	}))
	keep := map[string]bool{}
	for token := range referenced {
		keep[token.String()] = true
	}
	for _, path := range must(filepath.Glob(filepath.Join(namespace, disk.ObjectsDir, "*"))) {
		if !keep[filepath.Base(path)] {
			check(os.RemoveAll(path))
		}
	}
	for _, name := range disk.ReserveNames {
		check(os.Remove(filepath.Join(namespace, name)))
	}
}

func loadFile(t *testing.T, dir string) (url string, version func() string) {
	url = storetest.CopyStore(t, filepath.Join(dir, "file"))
	return url, func() string {
		state := must(os.ReadFile(filepath.Join(url, disk.NamespaceDir, disk.StateFile)))
		return string(regexp.MustCompile(`index-\d+`).Find(state))
	}
}

func openFile(t *testing.T, dir string, c *testClock) queue.Store {
	url, _ := loadFile(t, dir)
	return open(t, url, c)
}

func createSQLite(t *testing.T, c *testClock) (queue.Store, func(string)) {
	path := filepath.Join(t.TempDir(), "sqlite.db")
	s := open(t, "sqlite:"+path, c)
	return s, func(dir string) {
		db := must(sql.Open("sqlite3", "file:"+path))
		defer db.Close()
		must(db.Exec("VACUUM INTO ?", filepath.Join(dir, "sqlite.db")))
	}
}

func copySQLite(t *testing.T, dir string) (path string) {
	path = filepath.Join(t.TempDir(), "sqlite.db")
	check(os.WriteFile(path, must(os.ReadFile(filepath.Join(dir, "sqlite.db"))), 0o600))
	return path
}

func loadSQLite(t *testing.T, dir string) (url string, version func() string) {
	path := copySQLite(t, dir)
	return "sqlite:" + path, func() (version string) {
		db := must(sql.Open("sqlite3", "file:"+path))
		defer db.Close()
		check(db.QueryRow("SELECT version FROM holdfast_store").Scan(&version))
		return version
	}
}

// newRedis returns a server, the URL of a new store and the prefix of its keys.
func newRedis(t *testing.T) (server *redistest.Server, url, prefix string) {
	server = redistest.Start(t, redistest.Options{Config: []string{"appendfsync no"}})
	name := rand.Text()
	return server, server.URL(name) + "&accept_data_loss=true&timeout=2m", "holdfast:{" + name + "}:"
}

// redisLine is a line of redis.txt: a command, a key without its prefix, and two
// arguments. Unlike an RDB file, that loads on every server.
const redisLine = "%s %s %q %q\n"

func createRedis(t *testing.T, c *testClock) (queue.Store, func(string)) {
	server, url, prefix := newRedis(t)
	return open(t, url, c), func(dir string) {
		var lines []string
		for _, key := range []string{"records", "payloads"} {
			for field, value := range server.Must(t, "HGETALL", prefix+key).(map[string]any) {
				lines = append(lines, fmt.Sprintf(redisLine, "HSET", key, field, value))
			}
		}
		for _, member := range server.Must(t, "ZRANGE", prefix+"index", "0", "-1").([]any) {
			lines = append(lines, fmt.Sprintf(redisLine, "ZADD", "index", "0", member))
		}
		slices.Sort(lines)
		check(os.WriteFile(filepath.Join(dir, "redis.txt"), []byte(strings.Join(lines, "")), 0o644))
	}
}

func loadRedis(t *testing.T, dir string) (url string, version func() string) {
	server, url, prefix := newRedis(t)
	commands := map[string][]string{} // by key
	for line := range strings.Lines(string(must(os.ReadFile(filepath.Join(dir, "redis.txt"))))) {
		var command, key, first, second string
		must(fmt.Sscanf(line, redisLine, &command, &key, &first, &second))
		if commands[key] == nil {
			commands[key] = []string{command, prefix + key}
		}
		commands[key] = append(commands[key], first, second)
	}
	for _, command := range commands {
		server.Must(t, command...)
	}
	return url, func() string { return fmt.Sprint(server.Must(t, "HGET", prefix+"records", "format")) }
}
