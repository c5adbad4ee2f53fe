package sqlite

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"sync"
	"sync/atomic"

	"example.com/holdfast/queue"
)

// writeAheadLog makes sure that the store reports nothing that a power cut could
// still undo.
//
// The first connection after a crash recovers the log, including a commit whose
// writer died before its fsync. The pool may close all its connections at any
// time, so every new connection may be that first one.
type writeAheadLog struct {
	path    string
	durable atomic.Uint64 // a recent revision that is known to be durable

	mu    sync.Mutex
	known map[any]fs.FileInfo // the log that each driver connection has open
}

// maxKnown bounds writeAheadLog.known, since the pool does not say when it closes
// a connection. A forgotten connection costs another sync.
const maxKnown = 64

// validate checks the settings of a borrowed connection. If the store has not
// used that connection before, and it sees a new revision, it also syncs the log.
func (w *writeAheadLog) validate(l *loan) error {
	if opened := w.openedBy(l); opened != nil {
		if err := checkDurability(l.conn); err != nil {
			return err
		}
		return checkFile(w.path, opened)
	}
	var revision uint64
	if err := l.run("SELECT revision FROM holdfast_store", &revision); err != nil {
		return err
	}
	return w.adopt(l, revision != w.durable.Load())
}

// openedBy returns the log that l has open, or nil if l is not known.
func (w *writeAheadLog) openedBy(l *loan) fs.FileInfo {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.known[l.identity()]
}

// adopt checks and remembers a new connection, which must have read the database.
// recovered says whether it may have recovered a commit.
func (w *writeAheadLog) adopt(l *loan, recovered bool) error {
	if err := checkDurability(l.conn); err != nil {
		return err
	}
	if err := enableFullSync(l.conn); err != nil {
		return err
	}
	if recovered {
		if err := w.syncRecovered(l); err != nil {
			return err
		}
	}
	opened, err := os.Stat(w.path)
	if err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.known == nil || len(w.known) == maxKnown {
		w.known = map[any]fs.FileInfo{}
	}
	if id := l.identity(); id != nil {
		w.known[id] = opened
	}
	return nil
}

// syncRecovered makes everything that l can read durable.
func (w *writeAheadLog) syncRecovered(l *loan) error {
	if err := w.sync(); err != nil {
		return err
	}
	// If the dead writer's fsync failed, the kernel will not write those pages
	// again. A checkpoint does. It is refused while another one is running.
	_, err := l.checkpoint("PASSIVE")
	if isBusy(err) || errors.Is(err, queue.ErrFull) || errors.Is(err, queue.ErrReadOnly) {
		return nil
	}
	return err
}

// sync makes the log and its name durable.
//
// The log is the only one of SQLite's files that may be opened here. SQLite
// holds POSIX locks on the database and on its -shm file, and a process loses
// those when it closes any descriptor of the file
// (https://sqlite.org/howtocorrupt.html, section 2.2).
func (w *writeAheadLog) sync() error {
	for _, name := range []string{w.path, filepath.Dir(w.path)} {
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		if err := cmp.Or(f.Sync(), f.Close()); err != nil {
			return err
		}
	}
	return nil
}

// identity returns a map key for the driver's connection, or nil if it has none.
func (l *loan) identity() (id any) {
	_ = l.pooled.Raw(func(driverConn any) error { // on error, id stays nil
		if reflect.TypeOf(driverConn).Kind() == reflect.Pointer {
			id = driverConn
		}
		return nil
	})
	return id
}

type checkpointResult struct {
	busy           bool  // another connection kept it from starting or finishing
	frames, copied int64 // in the log, and of those in the database file
}

// checkpoint copies the log into the database file, as far as the other
// connections allow.
func (l *loan) checkpoint(mode string) (r checkpointResult, err error) {
	err = l.run("PRAGMA main.wal_checkpoint("+mode+")", &r.busy, &r.frames, &r.copied)
	return r, err
}
