//go:build linux

package powercut

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"syscall"
	"testing"

	"github.com/ncruces/go-sqlite3/vfs"

	"example.com/holdfast/engine/sqlite"
	"example.com/holdfast/internal/crashtest/mount"
	"example.com/holdfast/internal/crashtest/reexec"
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
		results := cutWorkload(t, k, sqliteWith(nil))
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

func replaceLogSync(instead func(sync func() error) error) *sqlite.Options {
	var o sqlite.Options
	option(&o, "wrapLog").Set(reflect.ValueOf(func(f vfs.File) vfs.File { return faultLog{f, instead} }))
	return &o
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
	path    string
	options *sqlite.Options
}

func sqliteWith(o *sqlite.Options) func(*testing.T, string) engine {
	return func(t *testing.T, dir string) engine {
		return &sqliteStore{newClient[*sqlite.Store](t), filepath.Join(dir, "queue.db"), o}
	}
}

func (e *sqliteStore) apply(o op) error {
	switch o.verb {
	case "create":
	case "collect":
		e.close() // checkpoints and deletes the log
	case "crash":
		e.close()
		if err := reexec.Command(e.t, "crash-sqlite", e.path, o.ids[0]).Run(); reexec.KilledBy(err) != syscall.SIGKILL {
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
	s, err := sqlite.Open(ctx, args[0], replaceLogSync(func(sync func() error) error {
		if armed {
			return syscall.Kill(os.Getpid(), syscall.SIGKILL)
		}
		return sync()
	}))
	if err == nil {
		err = s.Pause(ctx, args[1]) // a new log's header has an fsync of its own
	}
	if armed = true; err == nil {
		_, err = s.Enqueue(ctx, queueName, message(args[1]))
	}
	return err
}

func (e *sqliteStore) recover() (existed bool, err error) {
	if e.store, err = sqlite.Open(e.t.Context(), e.path, e.options); !errors.Is(err, queue.ErrNoStore) {
		return true, err
	}
	e.store, err = sqlite.Create(e.t.Context(), e.path, e.options)
	return false, err
}

func (e *sqliteStore) read() (map[string]queue.State, error) {
	if err := e.store.Verify(e.t.Context()); err != nil {
		return nil, err
	}
	return e.messages()
}
