//go:build linux

package powercut

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/ncruces/go-sqlite3/driver"
	"github.com/ncruces/go-sqlite3/vfs"

	"example.com/holdfast/engine/sqlite"
	"example.com/holdfast/internal/crashtest/mount"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/queue"
)

// Like plain SQLite, the engine can lose commits on f2fs: with
// fsync_mode=nobarrier, or if power fails again during the reboot. See
// docs/internals/power-cuts.md.
func TestSQLiteEngine(t *testing.T) {
	kinds := filesystems()
	if !*full {
		kinds = kinds[:1]
	}
	onEach(t, kinds, func(t *testing.T, k mount.Kind) {
		results := cutWorkload(t, k, sqliteWith("os"))
		if k.Name == "f2fs,fsync_mode=nobarrier" {
			wantLoss(t, results[transition])
			return
		}
		for phase, r := range results {
			if !*onF2FS || phase != reboot {
				wantIntact(t, r)
			}
			if r.interrupted == 0 {
				t.Errorf("no cut interrupted %s", phase)
			}
		}
	})
}

func TestSQLiteEngineDroppedSyncIsCaught(t *testing.T) {
	onEach(t, filesystems()[:1], func(t *testing.T, k mount.Kind) {
		dropped := replaceLogSync(func(func() error) error { return nil })
		wantLoss(t, cutPower(t, k, sqliteWith(dropped), oneMessage, ackOnly)[transition])
	})
}

// replaceLogSync registers a VFS that calls instead for each fsync of the log, and
// returns its name.
func replaceLogSync(instead func(sync func() error) error) string {
	name := rand.Text()
	vfs.Register(name, faultVFS{vfs.Find("os").(vfs.VFSFilename), instead})
	return name
}

type faultVFS struct {
	vfs.VFSFilename
	instead func(sync func() error) error
}

func (v faultVFS) OpenFilename(name *vfs.Filename, flags vfs.OpenFlag) (vfs.File, vfs.OpenFlag, error) {
	f, flags, err := v.VFSFilename.OpenFilename(name, flags)
	if err == nil && flags&vfs.OPEN_WAL != 0 {
		f = faultLog{f, v.instead}
	}
	return f, flags, err
}

type faultLog struct {
	vfs.File
	instead func(sync func() error) error
}

func (f faultLog) Sync(flags vfs.SyncFlag) error {
	return f.instead(func() error { return f.File.Sync(flags) })
}

// sqliteStore is the engine for package engine/sqlite.
type sqliteStore struct {
	client[*sqlite.Store]
	path, vfs string
}

func sqliteWith(vfs string) func(*testing.T, string) engine {
	return func(t *testing.T, dir string) engine {
		return &sqliteStore{newClient[*sqlite.Store](t), filepath.Join(dir, "queue.db"), vfs}
	}
}

// openSQLite calls open on a new connection pool, which the store then owns.
func openSQLite(open func(context.Context, *sql.DB, *sqlite.Options) (*sqlite.Store, error), path, vfs string) (*sqlite.Store, error) {
	db, err := driver.Open("file:" + path + "?_pragma=page_size(2048)&_pragma=synchronous(full)&vfs=" + vfs)
	if err != nil {
		return nil, err
	}
	s, err := open(context.Background(), db, &sqlite.Options{CloseDB: true})
	if err != nil {
		db.Close()
	}
	return s, err
}

func (e *sqliteStore) apply(o op) error {
	switch o.verb {
	case "create":
	case "collect":
		e.close() // checkpoints and deletes the log
	case "crash":
		e.close()
		if err := testrun.RoleCommand(e.t, "crash-sqlite", e.path, o.ids[0]).Run(); testrun.KilledBy(err) != syscall.SIGKILL {
			return fmt.Errorf("the child was not killed in its commit: %v", err)
		}
	default:
		return e.transition(o)
	}
	_, err := e.recover()
	return err
}

// commitAndDie is killed before the fsync of an enqueue. The next Open finds the
// message, and so has to make it durable.
func commitAndDie(args []string) error {
	ctx, armed := context.Background(), false
	s, err := openSQLite(sqlite.Open, args[0], replaceLogSync(func(sync func() error) error {
		if armed {
			return syscall.Kill(os.Getpid(), syscall.SIGKILL)
		}
		return sync()
	}))
	if err == nil {
		err = s.Pause(ctx, args[1], queue.PauseOptions{}) // a new log's header has an fsync of its own
	}
	if armed = true; err == nil {
		_, err = s.Enqueue(ctx, queueName, message(args[1]))
	}
	return err
}

func (e *sqliteStore) recover() (existed bool, err error) {
	if e.store, err = openSQLite(sqlite.Open, e.path, e.vfs); !errors.Is(err, queue.ErrNoStore) {
		return true, err
	}
	e.store, err = openSQLite(sqlite.Create, e.path, e.vfs)
	return false, err
}

func (e *sqliteStore) read() (map[string]queue.State, error) {
	if err := e.store.Verify(e.t.Context()); err != nil {
		return nil, err
	}
	return e.messages()
}
