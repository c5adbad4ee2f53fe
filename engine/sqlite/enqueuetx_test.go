package sqlite

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"example.com/holdfast/queue"
)

func TestEnqueueTxSharesTheApplicationsCommit(t *testing.T) {
	ctx, path := t.Context(), newPath(t)
	execSQL(t, path, "CREATE TABLE orders (id); PRAGMA user_version = 7")
	s := openStore(t, path, nil)
	must(t, s.add("a"))
	cancelled, cancel := context.WithCancel(ctx)
	cancel()
	for _, end := range []func(*sql.Tx) error{(*sql.Tx).Rollback, (*sql.Tx).Commit} {
		tx := begin(t, path)
		must(t, errOf(tx.Exec("INSERT INTO orders VALUES (1)")))
		keyed := message("b")
		keyed.Key = "k"
		must(t, errOf(s.EnqueueTx(ctx, tx, queue.EnqueueChange{Queue: "q", Message: keyed})))
		wantError(t, errOf(s.EnqueueTx(ctx, tx, queue.EnqueueChange{Queue: "q", Message: keyed})), queue.ErrDuplicate)
		wantError(t, errOf(s.EnqueueTx(ctx, tx, queue.EnqueueChange{Queue: "q", Message: queue.Message{}})), queue.ErrInvalidPayload)
		keyed.ID = "c"
		wantError(t, errOf(s.EnqueueTx(cancelled, tx, queue.EnqueueChange{Queue: "q", Message: keyed})), context.Canceled)
		must(t, errOf(s.EnqueueTx(ctx, tx, queue.EnqueueChange{Queue: "q", Message: keyed})))
		wantIDs(t, s, "a")
		must(t, end(tx))
	}
	wantIDs(t, s, "a", "b", "c")
	must(t, s.Verify(ctx))
	var orders, version int
	must(t, openSQL(t, path).QueryRow("SELECT count(*), user_version FROM orders, pragma_user_version").Scan(&orders, &version))
	if orders != 1 || version != 7 {
		t.Errorf("got %d orders and user_version %d, want 1 and 7", orders, version)
	}
}

func TestEnqueueTxObeysMaxPending(t *testing.T) {
	s := newStore(t, nil)
	must(t, s.Configure(t.Context(), "q", queue.ConfigureOptions{MaxPending: new(1)}))
	tx := begin(t, s.db.path)
	must(t, errOf(s.EnqueueTx(t.Context(), tx, queue.EnqueueChange{Queue: "q", Message: message("a")})))
	wantError(t, errOf(s.EnqueueTx(t.Context(), tx, queue.EnqueueChange{Queue: "q", Message: message("b")})), queue.ErrQueueFull)
	must(t, tx.Commit())
	wantIDs(t, s, "a")
}

func TestEnqueueTxErrors(t *testing.T) {
	s := newStore(t, nil)
	enqueue := func(tx *sql.Tx) error {
		return errOf(s.EnqueueTx(t.Context(), tx, queue.EnqueueChange{Queue: "q", Message: message("x")}))
	}
	wantError(t, enqueue(nil), queue.ErrInvalid)
	wantError(t, enqueue(begin(t, newPath(t))), queue.ErrInvalid)
	wantError(t, enqueue(begin(t, crashCopy(t, s.db.path))), queue.ErrInvalid) // the same store ID

	outdated := begin(t, s.db.path)
	must(t, errOf(outdated.Exec("SELECT * FROM holdfast_queues")))
	must(t, s.add("a"))
	wantError(t, enqueue(outdated), errBusy)

	// Fail the last of the statements that store the message.
	tx := begin(t, s.db.path)
	must(t, errOf(tx.Exec("CREATE TRIGGER fail BEFORE UPDATE OF revision ON holdfast_store BEGIN SELECT raise(ABORT, 'no'); END")))
	if enqueue(tx) == nil || tx.Commit() == nil {
		t.Error("half an enqueue can be committed")
	}
	wantIDs(t, s, "a")
}

func TestEnqueueTxOptions(t *testing.T) {
	ctx, s, m := t.Context(), newStore(t, nil), message("b")
	must(t, s.add("a"))
	m.Priority, m.Kind, m.Headers, m.Unique, m.Retention = 1, "mail", map[string]string{"n": "v"}, "42:17", time.Hour
	again := queue.Message{Unique: m.Unique, Payload: m.Payload}
	for _, end := range []func(*sql.Tx) error{(*sql.Tx).Rollback, (*sql.Tx).Commit} {
		tx := begin(t, s.db.path)
		must(t, errOf(s.EnqueueTx(ctx, tx, queue.EnqueueChange{Queue: "q", Message: m})))
		wantError(t, errOf(s.EnqueueTx(ctx, tx, queue.EnqueueChange{Queue: "q", Message: again})), queue.ErrDuplicate)
		must(t, end(tx))
	}
	got, err := s.Claim(ctx, "q", queue.ClaimOptions{})
	must(t, err)
	d := got.Deliveries[0]
	must(t, s.Ack(ctx, d.Receipt))
	if o, err := s.Outcome(ctx, d.Receipt.Ref()); d.Kind != "mail" || d.Headers["n"] != "v" || o.State != queue.Completed {
		t.Errorf("got %+v with outcome %+v, %v", d, o, err)
	}
}
