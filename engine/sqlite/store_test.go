package sqlite

import (
	"context"
	"maps"
	"os"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/queue"
)

func TestWhileAnotherConnectionHoldsTheLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, s := t.Context(), newStore(t, &Options{PollInterval: time.Second})
		due := message("a")
		due.Delay = time.Second
		must(t, errOf(s.Enqueue(ctx, "q", due)))
		tx := begin(t, s.db.path)
		must(t, errOf(s.EnqueueTx(ctx, tx, queue.EnqueueChange{Queue: "q", Message: message("b")})))

		other := openStore(t, s.db.path, nil)
		patient, closed := background(func() error { return s.add("c") }), background(func() error { return other.add("closed") })
		short, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		wantError(t, errOf(s.Enqueue(short, "q", message("cancelled"))), context.DeadlineExceeded)
		must(t, other.Close())
		wantError(t, <-closed, queue.ErrClosed)

		// These reads promote the due message, and roll that back.
		wantIDs(t, s, "a")
		must(t, s.WaitDue(ctx, "q"))

		must(t, tx.Commit())
		must(t, <-patient)
		wantIDs(t, s, "a", "b", "c")
	})
}

func TestWaitersWake(t *testing.T) {
	for name, c := range map[string]struct {
		enqueue func(*testing.T, *Store)
		within  time.Duration
	}{
		"same handle":  {func(t *testing.T, s *Store) { must(t, s.add("a")) }, 0},
		"other handle": {func(t *testing.T, s *Store) { must(t, openStore(t, s.db.path, nil).add("a")) }, time.Second},
		"EnqueueTx": {func(t *testing.T, s *Store) {
			tx := begin(t, s.db.path)
			must(t, errOf(s.EnqueueTx(t.Context(), tx, queue.EnqueueChange{Queue: "q", Message: message("a")})))
			must(t, tx.Commit())
		}, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, s := t.Context(), newStore(t, &Options{PollInterval: time.Second})
				before := filesBeside(t, s.db.path)
				wait := func() error { return s.WaitDue(ctx, "q") }
				first, second := background(wait), background(wait)
				must(t, errOf(s.Claim(ctx, "q", queue.ClaimOptions{})))
				must(t, errOf(s.Reap(ctx, queue.ReapOptions{})))
				time.Sleep(3500 * time.Millisecond)
				if s.parked() != 2 || !maps.Equal(before, filesBeside(t, s.db.path)) {
					t.Fatal("an idle worker must block and write nothing")
				}
				c.enqueue(t, s)
				time.Sleep(c.within)
				if synctest.Wait(); s.parked() != 0 {
					t.Fatalf("still waiting after %v", c.within)
				}
				must(t, <-first)
				must(t, <-second)
			})
		})
	}
}

func TestVerifyFindsDamage(t *testing.T) {
	for _, damage := range []string{
		"UPDATE holdfast_queues SET ready = 2",
		"UPDATE holdfast_queues SET damaged = 1",
		"UPDATE holdfast_messages SET state = 'done'",
		"UPDATE holdfast_messages SET key_head = 1",
		"INSERT INTO holdfast_payloads VALUES (9, 0, '1')",
		"DELETE FROM holdfast_store",
		"CREATE TABLE leaked (page); PRAGMA writable_schema = ON; DELETE FROM sqlite_schema WHERE name = 'leaked'",
	} {
		t.Log(damage)
		s := openStore(t, newPath(t), nil)
		must(t, s.add("a"))
		execSQL(t, s.db.path, damage)
		wantError(t, s.Verify(t.Context()), queue.ErrCorrupt)
	}
}

func TestCancelRemovesADamagedPayload(t *testing.T) {
	for _, damage := range []string{`UPDATE holdfast_payloads SET payload = '"b"'`, "DELETE FROM holdfast_payloads"} {
		t.Log(damage)
		s := openStore(t, newPath(t), nil)
		must(t, s.add("a"))
		execSQL(t, s.db.path, damage)
		wantError(t, s.Verify(t.Context()), queue.ErrDamaged)
		must(t, errOf(s.Cancel(t.Context(), queue.Ref{Queue: "q", ID: "a"})))
		must(t, s.Verify(t.Context()))
	}
}

func TestMissingPayloadFailsItsMessage(t *testing.T) {
	s := newStore(t, nil)
	must(t, s.add("a"))
	execSQL(t, s.db.path, "DELETE FROM holdfast_payloads")
	must(t, s.add("b"))
	got, err := s.Claim(t.Context(), "q", queue.ClaimOptions{Max: 2})
	if must(t, err); len(got.Damaged) != 1 || len(got.Deliveries) != 1 || got.Deliveries[0].Receipt.ID != "b" {
		t.Fatalf("got %+v, want a damaged and b delivered", got)
	}
	must(t, s.Purge(t.Context(), queue.Ref{Queue: "q", ID: "a"}))
}

// The driver panics if a connection runs out of memory.
func TestLargestPayloadFitsInMemory(t *testing.T) {
	if !testrun.Exhaustive() || testing.Short() {
		t.Skip("run by make evidence")
	}
	const size = maxPayloadBytes
	s, m := newStore(t, &Options{MaxPayloadBytes: size}), sized(size)
	batch := []queue.Message{m, sized(size / 2), m, sized(size * 3 / 4), m, m}
	must(t, errOf(s.EnqueueBatch(t.Context(), "q", batch)))
	tx := begin(t, s.db.path)
	for _, m := range batch {
		must(t, errOf(s.EnqueueTx(t.Context(), tx, queue.EnqueueChange{Queue: "q", Message: m})))
	}
	must(t, tx.Commit())
	got, err := s.Claim(t.Context(), "q", queue.ClaimOptions{Max: 2})
	if must(t, err); len(got.Deliveries[0].Payload) != size {
		t.Error("the payload is incomplete")
	}
	must(t, errOf(s.Clear(t.Context(), "q", queue.ClearOptions{})))
}

func TestDocumentedQueriesRun(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/sqlite.md")
	must(t, err)
	execSQL(t, newStore(t, nil).db.path, string(regexp.MustCompile("(?s)```sql(.*?)```").FindSubmatch(page)[1]))
}

func TestViews(t *testing.T) {
	ctx, s := t.Context(), newStore(t, nil)
	flow := queue.Flow{Queue: "p", Message: message("parent")}
	for _, id := range []string{"a", "b", "c"} {
		flow.Children = append(flow.Children, queue.Flow{Queue: "q", Message: message(id), Optional: true})
	}
	must(t, s.Configure(ctx, "q", queue.ConfigureOptions{Retention: new(time.Hour)}))
	must(t, errOf(s.Update(ctx, flow)))
	got, err := s.Claim(ctx, "q", queue.ClaimOptions{Max: 2})
	must(t, err)
	must(t, errOf(s.Update(ctx, queue.AckChange{Receipt: got.Deliveries[0].Receipt, Result: []byte("42")})))
	must(t, errOf(s.Fail(ctx, got.Deliveries[1].Receipt, queue.FailOptions{Error: "no"})))
	for from, want := range map[string]string{
		"holdfast_outcomes": "q a completed 42,q b failed no",
		"holdfast_children WHERE position > 0 AND (parent_queue, parent_generation) IN (SELECT queue, generation FROM holdfast_messages)": "q b failed no,q c live ",
	} {
		var got string
		err := openSQL(t, s.db.path).QueryRow("SELECT group_concat(printf('%s %s %s %s%s', queue, id, state, result, error) ORDER BY id) FROM " + from).Scan(&got)
		if got != want {
			t.Errorf("%s: got %q, %v, want %q", from, got, err, want)
		}
	}
}

// Two stores commit without a break. The application tries the lock every 100 ms,
// as SQLite's busy handler does.
func TestBusyStoresLetTheApplicationWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := newStore(t, nil).db.path
		app := openSQL(t, path, "_pragma=busy_timeout(0)")
		slowCommit := &core.Op{Kind: core.Settle, Apply: func(*core.Tx) error {
			time.Sleep(170*time.Millisecond + time.Nanosecond)
			return nil
		}}
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		for range 2 {
			s := openStore(t, path, nil)
			go func() {
				for s.db.Run(ctx, slowCommit) == nil {
				}
			}()
		}
		for start := time.Now(); time.Since(start) < 2*yieldPeriod; {
			time.Sleep(100 * time.Millisecond)
			if _, err := app.Exec("CREATE TABLE mine (x)"); err == nil {
				return
			}
		}
		t.Error("the application never got the lock")
	})
}
