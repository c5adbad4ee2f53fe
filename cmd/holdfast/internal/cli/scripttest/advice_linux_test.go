package scripttest

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/ncruces/go-sqlite3"

	"example.com/holdfast/internal/crashtest/mount"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/redistest"
)

// These tests cause a fault, follow the advice that the command prints, and use
// the store. docs/internals/testing.md lists the other tests of advice.

// Kubernetes gives a volume to the pod's fsGroup, again at each mount.
func TestAdviceOnAGroupWritableVolume(t *testing.T) {
	if os.Geteuid() != 0 {
		testrun.Skip(t, "runs commands as another user: needs root")
	}
	const flag = "--allow-unsafe-root"
	mountVolume := func(s *shell) {
		s.user = nil
		s.run(0, "mkdir -p volume; chgrp -R 42000 volume; chmod -R g+rwX volume; find volume -type d -exec chmod g+s {} +")
		s.user = &syscall.Credential{Uid: 41000, Gid: 41000, Groups: []uint32{42000}}
	}
	t.Run("store at the top", func(t *testing.T) {
		testrun.Sample(t, 4)
		s := newShell(t, "volume")
		mountVolume(s)
		s.run(0, "holdfast init "+s.find(s.run(3, "holdfast init"), flag))
		mountVolume(s)
		for _, command := range []string{"holdfast status", "holdfast enqueue q 1", "holdfast health", "holdfast doctor"} {
			if text := s.run(3, command); !strings.Contains(text, flag) || strings.Contains(text, "chmod") {
				t.Errorf("%s: only the flag can help here:\n%s", command, text)
			}
		}
		s.works(flag)
		s.user = nil // its files would lock the pod out
		s.find(s.run(3, "holdfast enqueue q 1"), "run as user 41000")
	})
	t.Run("store in a directory", func(t *testing.T) {
		s := newShell(t, "volume/jobs")
		s.run(0, "mkdir -p volume/lost+found")
		mountVolume(s)
		s.find(s.run(3, "holdfast init --store volume"), flag+".* new directory inside")
		s.run(0, "holdfast init; holdfast enqueue q 1")
		mountVolume(s)
		s.find(s.run(3, "holdfast health --json"), `"remedy":"[^"]*`+flag)
		refusal := s.run(3, "holdfast status")
		s.works(s.find(refusal, flag))
		s.run(0, s.suggested(refusal)+"; holdfast claim q")
		if testrun.Full() {
			mountVolume(s)
			s.run(0, s.suggested(s.run(3, "holdfast doctor")))
			s.works("")
		}
	})
	t.Run("sqlite", func(t *testing.T) {
		testrun.Sample(t, 4)
		s := newShell(t, "sqlite:volume/app.db")
		mountVolume(s)
		s.run(0, "holdfast init")
		mountVolume(s)
		s.works("")
	})
}

const applicationTables = `
	PRAGMA user_version = 7;
	CREATE TABLE users (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT UNIQUE, upper AS (upper(name)));
	CREATE TABLE audit (name TEXT PRIMARY KEY) WITHOUT ROWID;
	CREATE TRIGGER audited AFTER INSERT ON users BEGIN INSERT INTO audit VALUES (new.name); END;
	CREATE VIEW backlog AS SELECT count(*) AS n FROM holdfast_messages;
	INSERT INTO users (name) VALUES ('ann'), ('gone');
	DELETE FROM users WHERE name = 'gone';`

// query runs script on a database, and returns the first value of query.
func (s *shell) query(file, script, query string) string {
	s.t.Helper()
	db, err := sqlite3.Open(filepath.Join(s.dir, file))
	check(s.t, err)
	defer db.Close()
	_, err = db.Config(sqlite3.DBCONFIG_NO_CKPT_ON_CLOSE, true) // the log stays, as after a crash
	check(s.t, err)
	check(s.t, db.Exec(script))
	rows, _, err := db.Prepare(query)
	check(s.t, err)
	defer rows.Close()
	rows.Step()
	check(s.t, rows.Err())
	return rows.ColumnText(0)
}

// overwriteRoot destroys the first page of a table or index.
func (s *shell) overwriteRoot(file, name string) {
	s.t.Helper()
	var offset int64
	_, err := fmt.Sscan(s.query(file, "PRAGMA wal_checkpoint(TRUNCATE)",
		"SELECT (rootpage - 1) * page_size FROM sqlite_schema, pragma_page_size WHERE name = '"+name+"'"), &offset)
	check(s.t, err)
	f, err := os.OpenFile(filepath.Join(s.dir, file), os.O_WRONLY, 0)
	check(s.t, err)
	defer f.Close()
	_, err = f.WriteAt(bytes.Repeat([]byte{0xff}, 512), offset)
	check(s.t, err)
}

func TestAdviceAfterASQLiteSalvage(t *testing.T) {
	s := newShell(t, "sqlite:app.db")
	s.run(0, "holdfast init; holdfast enqueue mail 1 --id a; chmod 640 app.db")
	s.query("app.db", applicationTables+"VACUUM INTO '"+s.dir+"/backup.db'", "SELECT 1")
	s.overwriteRoot("app.db", "holdfast_by_state")
	s.query("app.db", "INSERT INTO users (name) VALUES ('only in the log')", "SELECT 1")
	s.run(0, "test -s app.db-wal; cksum app.db app.db-wal > before")

	flag := s.find(s.run(0, "holdfast salvage --from sqlite:app.db --to sqlite:queues.db"), `--tables-from \S+`)
	s.find(s.run(2, "holdfast salvage --from sqlite:app.db --to sqlite:queues.db "+flag), "must be a new file")
	s.run(0, s.suggested(s.run(0, "holdfast salvage --from sqlite:app.db --to sqlite:new.db "+flag)))
	s.run(0, `(cd app.db.damaged; cksum app.db app.db-wal) | cmp before; test "$(stat -c %a app.db)" = 640; ! ls | grep partial`)

	const summary = `SELECT (SELECT group_concat(id || upper) FROM (SELECT * FROM users ORDER BY id)) || ' ' ||
		(SELECT count(*) FROM audit) || ' ' || n || ' ' || user_version FROM backlog, pragma_user_version`
	if got, want := s.query("app.db", "INSERT INTO users (name) VALUES ('new')", summary), "1ANN,3ONLY IN THE LOG,4NEW 4 1 7"; got != want {
		t.Errorf("the application's data is %q, want %q", got, want)
	}
	s.run(0, "holdfast resume mail; holdfast load mail a; holdfast verify")

	t.Run("the application's tables are damaged too", func(t *testing.T) {
		testrun.Sample(t, 4)
		s := *s
		s.t = t
		s.overwriteRoot("app.db", "users")
		const salvage = "holdfast salvage --from sqlite:app.db --to sqlite:second.db --tables-from "
		s.find(s.run(4, salvage+"app.db"), "--tables-from a backup")
		s.run(0, salvage+"backup.db; holdfast show mail a --store sqlite:second.db")
		if got := s.query("second.db", "", summary); got != "1ANN 2 1 7" {
			t.Errorf("the application's data is %q", got)
		}
	})
}

// The reader is another process: a backup into a pipe that nobody drains.
func TestAdviceForALongReader(t *testing.T) {
	testrun.NeedFull(t, "package sqlite tests the same within one process")
	s := newShell(t, "sqlite:app.db")
	s.run(0, `holdfast init; printf '"%6000000s"' x > large; holdfast enqueue q --file large`)
	service, err := sqlite3.Open(filepath.Join(s.dir, "app.db")) // or each command would delete the log
	check(t, err)
	defer service.Close()
	check(t, service.Exec("SELECT 1 FROM holdfast_store"))
	health := s.run(0, "holdfast backup - | { head -c 10000 >/dev/null; holdfast enqueue q --file large; holdfast health; cat >/dev/null; }")
	s.find(health, "warning: long_reader")
	s.run(0, `holdfast enqueue q 1; test "$(stat -c %s app.db-wal)" -lt 1000000; holdfast health --strict`)
}

func TestAdviceForLowSpace(t *testing.T) {
	testrun.NeedFull(t, "fills nine stores")
	mount.Need(t)
	if !mount.Isolate(t) {
		return
	}
	for _, engine := range []string{"file", "sqlite", "redis"} {
		for remedy, settle := range map[string]string{
			"clear":  "",
			"purge":  "holdfast work q --until-idle -- sh -c 'exit 65'",
			"forget": "holdfast work q --until-idle -- true",
		} {
			t.Run(engine+" "+remedy, func(t *testing.T) {
				tmpfs := mount.Tmpfs
				tmpfs.Options = "size=32m"
				disk := mount.NewWorkspace(t).Mount(tmpfs).Dir
				s := newShell(t, map[string]string{"file": disk + "/store", "sqlite": "sqlite:" + disk + "/store"}[engine])
				fill := "head -c 40m /dev/zero > " + disk + "/filler || truncate -s -4M " + disk + "/filler"
				var server *redistest.Server
				if engine == "redis" {
					server = redistest.Start(t, redistest.Options{})
					s.store = server.URL("test")
					fill = ""
				}
				s.run(0, `holdfast init; holdfast set --queue q retention=1h; printf '"%900000s"' x > large
					for i in 1 2 3 4 5 6 7 8 9 10; do holdfast enqueue q --file large; done`)
				s.run(0, settle)
				s.run(0, fill)
				if server != nil {
					server.Must(t, "CONFIG", "SET", "maxmemory", "8mb")
				}
				health := s.run(3, s.suggested(s.run(5, "holdfast enqueue probe --file large")))
				s.run(0, s.find(health, `\((holdfast `+remedy+` [^)]*)\)`))
				if remedy == "clear" {
					s.run(0, s.find(health, `and then [^;]*\((holdfast forget [^)]*)\)`))
				}
				if engine == "file" {
					s.run(0, s.find(health, `only after (holdfast collect.*)`))
				}
				s.run(0, "holdfast enqueue probe --file large")
				s.works("")
			})
		}
	}
}

func TestAdviceOfTheDamageGuide(t *testing.T) {
	testrun.NeedFull(t, "starts many processes")
	if _, err := exec.LookPath("jq"); err != nil {
		testrun.Skip(t, "needs jq")
	}
	guide, err := os.ReadFile("../../../../../docs/guides/operating.md")
	check(t, err)
	reference, err := os.ReadFile("../../../../../docs/reference/salvage.md")
	check(t, err)
	const inside = "jobs/.fs-safe-queue-v2/"
	newStore := func(t *testing.T) *shell {
		s := newShell(t, "jobs")
		s.run(0, `holdfast init; holdfast enqueue mail '"kept"' --id=-a`)
		return s
	}
	salvage := func(s *shell) {
		s.run(0, s.find(string(guide), "```sh\n(holdfast salvage --from ./jobs .*)"))
		s.store = "jobs-new"
	}
	t.Run("doubtful messages", func(t *testing.T) {
		s := newStore(t)
		s.run(0, "printf X >> "+inside+"state.json")
		salvage(s)
		s.run(0, s.find(string(reference), "```sh\n(export HOLDFAST_STORE[^`]*)"))
		s.find(s.run(0, "holdfast resume mail; holdfast claim mail"), "kept")
	})
	t.Run("lost and found", func(t *testing.T) {
		s := newStore(t)
		s.run(0, "printf X > "+inside+"state.json")
		salvage(s)
		s.run(0, s.find(string(reference), "```sh\n(jq -c [^`]*)\n`")+" | holdfast enqueue mail --ndjson")
		s.find(s.run(0, "holdfast claim mail"), "kept")
	})
	for name, c := range map[string]struct{ fault, reported, remedy string }{
		"invalid lock":    {"truncate -s 1M " + inside + ".state-transfer.lock", "fault lock", "rm " + inside + ".state-transfer.lock; holdfast recover --all-stopped"},
		"unexpected file": {"touch " + inside + "stray", "fault file", "mv " + inside + "stray ."},
		"linked copy":     {"cp -al jobs copy", "link", "rm -r copy"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStore(t)
			s.find(s.run(3, c.fault+"; holdfast verify"), c.reported)
			s.run(0, c.remedy)
			s.works("")
			s.find(s.run(0, "holdfast claim mail"), "kept")
		})
	}
	t.Run("failed name in use", func(t *testing.T) {
		s := newStore(t)
		const fail = `holdfast fail --error boom "$(holdfast claim mail | sed -n 's/^ *receipt *//p')"`
		s.run(0, fail+"; holdfast enqueue mail 2 --id=-a")
		s.run(0, s.suggested(s.run(5, fail)))
		s.find(s.run(0, "holdfast status mail --json"), `"failed":2`)
	})
}
