//go:build unix

package drivertest

import (
	"context"
	"crypto/rand"
	"database/sql"
	"fmt"
	mathrand "math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/engine/sqlite"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/queue"
)

// work enqueues and processes messages until it is killed, and prints each
// confirmed step. Processing moves a message to the queue "done" in one commit.
func (d Driver) work(args []string) error {
	ctx := context.Background()
	db, err := d.open(args[0])
	if err != nil {
		return err
	}
	s, err := sqlite.OpenOrCreate(ctx, db, &patient)
	if err != nil {
		return err
	}
	for {
		id := rand.Text()
		if _, err := s.Enqueue(ctx, "q", message(id)); err != nil {
			return err
		}
		fmt.Println("enqueued", id)
		if err := process(ctx, s); err != nil {
			return err
		}
		id = rand.Text()
		err := placeOrder(ctx, db, s, id)
		if err != nil && strings.Contains(err.Error(), "database is locked") {
			continue // the application's own busy timeout, on a slow machine
		}
		if err != nil {
			return err
		}
		fmt.Println("ordered", id)
	}
}

func process(ctx context.Context, s *sqlite.Store) error {
	got, err := s.Claim(ctx, "q", queue.ClaimOptions{Lease: time.Hour})
	if err != nil {
		return err
	}
	for _, d := range got.Deliveries {
		fmt.Println("claimed", d.Receipt.ID)
		done := queue.Message{ID: d.Receipt.ID, Payload: d.Payload}
		if _, err := s.Update(ctx, queue.AckChange{Receipt: d.Receipt}, queue.EnqueueChange{Queue: "done", Message: done}); err != nil {
			return err
		}
		fmt.Println("finished", done.ID)
	}
	return nil
}

const createOrders = "CREATE TABLE orders (id TEXT PRIMARY KEY)"

// placeOrder commits a row of the application together with a message.
func placeOrder(ctx context.Context, db *sql.DB, s *sqlite.Store, id string) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if _, err := tx.ExecContext(ctx, "INSERT INTO orders VALUES (?)", id); err != nil {
		return err
	}
	if _, err := s.EnqueueTx(ctx, tx, queue.EnqueueChange{Queue: "orders", Message: message(id)}); err != nil {
		return err
	}
	return tx.Commit()
}

// audit checks that every message has got at least as far as was confirmed, that
// none was duplicated or claimed twice, and that orders match their messages.
func audit(ctx context.Context, db *sql.DB, s *sqlite.Store, confirmed []string) error {
	seen := map[string]bool{}
	for _, line := range confirmed {
		if seen[line] {
			return fmt.Errorf("%s twice", line)
		}
		seen[line] = true
		step, id, _ := strings.Cut(line, " ")
		var name, state string
		var copies int
		const find = "SELECT count(*), ifnull(queue, ''), ifnull(state, '') FROM holdfast_messages WHERE queue IN ('q', 'done', 'orders') AND id = ?"
		if err := db.QueryRowContext(ctx, find, id).Scan(&copies, &name, &state); err != nil {
			return err
		}
		behind := step == "finished" || step == "claimed" && state != "processing"
		if copies != 1 || name == "q" && behind {
			return fmt.Errorf("%s, but the store has %d copies: %s %s", line, copies, name, state)
		}
	}
	var unmatched int
	const count = `SELECT count(*) FROM (
		SELECT id FROM (SELECT id FROM orders UNION ALL SELECT id FROM holdfast_messages WHERE queue = 'orders')
		GROUP BY id HAVING count(*) <> 2)`
	if err := db.QueryRowContext(ctx, count).Scan(&unmatched); err != nil {
		return err
	}
	if unmatched != 0 {
		return fmt.Errorf("%d orders or messages lack their counterpart", unmatched)
	}
	return s.Verify(ctx)
}

// Kill runs eight processes on one database and kills them at random. If meddle
// is not nil, it is called between the kills and returns the steps that it has
// confirmed.
func (d Driver) Kill(t *testing.T, meddle func(path string) []string) {
	ctx := t.Context()
	path := newPath(t)
	// The seed cannot replay the scheduling of processes, so it is not printed.
	rng := mathrand.New(mathrand.NewPCG(testrun.Seed(t), 0))
	db := d.openDB(t, path)
	must(t, errOf(db.Exec(createOrders+"; PRAGMA journal_mode = WAL")))
	must(t, db.Close())

	var confirmed []string
	rounds := depth(2, 25)
	if meddle != nil { // it reads the whole database after each kill
		rounds = depth(2, 4)
	}
	// Each round ends with all processes dead, so the next has to recover the log.
	for range rounds {
		var processes [8]*testrun.Process
		for i := range processes {
			processes[i] = testrun.StartRole(t, "work", path)
		}
		for range depth(4, 32) {
			i := rng.IntN(len(processes))
			confirmed = append(confirmed, processes[i].KillAtRandom(t, rng, 10, 100)...)
			processes[i] = testrun.StartRole(t, "work", path)
			if meddle != nil {
				confirmed = append(confirmed, meddle(path)...)
			}
		}
		for _, p := range processes {
			confirmed = append(confirmed, p.KillAtRandom(t, rng, 10, 100)...)
		}
	}
	t.Logf("%d confirmed steps", len(confirmed))
	db = d.openDB(t, path)
	s := openStore(t, db, patient)
	must(t, audit(ctx, db, s, confirmed))
	must(t, s.Close())
	must(t, db.Close())

	// The audit notices the loss of the latest commits.
	last := testrun.StartRole(t, "work", path).KillAtRandom(t, rng, 1, 1)
	must(t, os.Remove(path+"-wal"))
	db = d.openDB(t, path)
	if s, err := sqlite.Open(ctx, db, &patient); err == nil {
		defer s.Close()
		if audit(ctx, db, s, last) == nil {
			t.Error("the audit passed without the log")
		}
	}
}
