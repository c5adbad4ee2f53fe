//go:build unix

package drivertest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/engine/sqlite"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/conformance"
	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/queue"
)

// Conformance runs the conformance suite on a pool of one connection, where a
// call that kept a connection or needed two would hang. Unless the run is
// exhaustive, each driver gets a fixed quarter of the cases.
func (d Driver) Conformance(t *testing.T) {
	conformance.Run(t, func(t *testing.T) conformance.Engine {
		if !testrun.Exhaustive() && crc32.ChecksumIEEE([]byte(d.Name+t.Name()))%4 != 0 {
			t.Skip("run by make evidence")
		}
		db := d.openDB(t, newPath(t))
		clock := history.NewClock()
		db.SetMaxOpenConns(1)
		s := openStore(t, db, sqlite.Options{BusyTimeout: -1, Now: clock.Now, PollInterval: 5 * time.Millisecond})
		t.Cleanup(func() {
			must(t, openStore(t, db, patient).Verify(context.Background()))
		})
		return conformance.Engine{Store: s, Now: clock.Now, Advance: func(d time.Duration) { clock.Advance(d) }}
	})
}

// Pool tests how the store uses the application's connections.
func (d Driver) Pool(t *testing.T) {
	t.Run("opened by the application first", d.testApplicationFirst)
	t.Run("unsafe settings", d.testUnsafeSettings)
	t.Run("called inside a transaction", d.testInsideTransaction)
	t.Run("rolled back before EnqueueTx", d.testRolledBackBefore)
	t.Run("rolled back during EnqueueTx", d.testRolledBackDuring)
	t.Run("errors", d.testErrors)
}

func wantError(t testing.TB, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got error %v, want %v", got, want)
	}
}

func (d Driver) testApplicationFirst(t *testing.T) {
	for _, journal := range []string{"DELETE", "WAL"} {
		db := d.openDB(t, newPath(t))
		must(t, errOf(db.Exec("PRAGMA journal_mode = "+journal+"; "+createOrders)))
		s := openStore(t, db, sqlite.Options{})
		must(t, placeOrder(t.Context(), db, s, "a"))
		must(t, audit(t.Context(), db, s, []string{"ordered a"}))
	}
}

func (d Driver) testUnsafeSettings(t *testing.T) {
	ctx := t.Context()
	path := newPath(t)
	// The defaults of each driver lack one of the required settings.
	plain := Driver{Name: d.Name}.openDB(t, path)
	wantError(t, errOf(sqlite.OpenOrCreate(ctx, plain, nil)), queue.ErrUnsafe)
	must(t, plain.Close())

	db := d.openDB(t, path)
	db.SetMaxOpenConns(1)
	s := openStore(t, db, patient)
	must(t, errOf(s.Enqueue(ctx, "q", message("a"))))
	must(t, errOf(db.Exec("PRAGMA synchronous = NORMAL")))
	wantError(t, errOf(s.Enqueue(ctx, "q", message("b"))), queue.ErrUnsafe)
	tx, err := db.Begin()
	must(t, err)
	defer tx.Rollback()
	wantError(t, errOf(s.EnqueueTx(ctx, tx, queue.EnqueueChange{Queue: "q", Message: message("b")})), queue.ErrUnsafe)
	must(t, tx.Commit())
	must(t, errOf(db.Exec("PRAGMA synchronous = FULL")))
	must(t, errOf(s.Enqueue(ctx, "q", message("b"))))
	must(t, errOf(db.Exec("PRAGMA journal_mode = OFF")))
	wantError(t, errOf(s.Enqueue(ctx, "q", message("c"))), queue.ErrUnsafe)
}

// With one connection the calls wait for the pool, and with two for the lock.
func (d Driver) testInsideTransaction(t *testing.T) {
	for _, conns := range []int{1, 2} {
		ctx := t.Context()
		db := d.openDB(t, newPath(t))
		db.SetMaxOpenConns(conns)
		s := openStore(t, db, patient)
		impatient := openStore(t, db, sqlite.Options{BusyTimeout: time.Second})
		must(t, errOf(s.Enqueue(ctx, "q", message("a"))))
		if inUse := db.Stats().InUse; inUse != 0 {
			t.Fatalf("the store holds %d connections between calls", inUse)
		}

		tx, err := db.Begin()
		must(t, err)
		defer tx.Rollback()
		must(t, errOf(s.EnqueueTx(ctx, tx, queue.EnqueueChange{Queue: "q", Message: message("b")})))
		read := make(chan error)
		go func() { read <- errOf(impatient.Status(ctx, queue.StatusOptions{})) }()
		wantError(t, errOf(impatient.Enqueue(ctx, "q", message("c"))), queue.ErrUnavailable)
		if err := <-read; conns == 1 {
			wantError(t, err, queue.ErrUnavailable)
		} else {
			must(t, errOf(s.Status(ctx, queue.StatusOptions{}))) // a writer does not block reads
		}
		must(t, impatient.Close())
		must(t, tx.Commit())
		must(t, errOf(s.Enqueue(ctx, "q", message("c"))))

		var timeout int
		must(t, db.QueryRow("PRAGMA busy_timeout").Scan(&timeout))
		if timeout != 10000 {
			t.Errorf("the application's busy timeout has become %d", timeout)
		}
	}
}

// The engine recognizes the errors of a driver by their text.
func (d Driver) testErrors(t *testing.T) {
	ctx := t.Context()
	path := newPath(t)
	must(t, os.WriteFile(path, bytes.Repeat([]byte("notes\n"), 1000), 0o600))
	wantError(t, errOf(sqlite.OpenOrCreate(ctx, d.openDB(t, path), nil)), queue.ErrVersion)

	path = newPath(t)
	db := d.openDB(t, path)
	db.SetMaxOpenConns(1)
	s := openStore(t, db, patient)
	must(t, errOf(db.Exec("PRAGMA max_page_count = 1")))
	large := queue.Message{Payload: fmt.Appendf(nil, "%q", strings.Repeat("x", 1<<16))}
	wantError(t, errOf(s.Enqueue(ctx, "q", large)), queue.ErrFull)

	must(t, errOf(db.Exec("INSERT INTO holdfast_payloads VALUES (1, 0, '')")))
	wantError(t, errOf(s.Enqueue(ctx, "q", message("a"))), queue.ErrCorrupt)

	must(t, errOf(db.Exec("PRAGMA query_only = ON")))
	wantError(t, errOf(s.Enqueue(ctx, "q", message("a"))), queue.ErrReadOnly)

	must(t, db.Close())
	wantError(t, errOf(s.Enqueue(ctx, "q", message("a"))), queue.ErrClosed)

	data, err := os.ReadFile(path)
	must(t, err)
	clear(data[100:])
	must(t, os.WriteFile(path, data, 0o600))
	wantError(t, errOf(sqlite.Open(ctx, d.openDB(t, path), nil)), queue.ErrCorrupt)
}
