package core

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/tidwall/btree"

	"example.com/holdfast/queue"
)

// These tests cover what the conformance suite cannot reach through the API.

var (
	ctx          = context.Background()
	errInjected  = errors.New("injected fault")
	errImporting = errors.New("import in progress")
)

// testTables counts the records touched and can fail a read.
type testTables struct {
	tree     btree.Map[string, any]
	touched  int
	failRead int // fail the nth read from now
}

func (t *testTables) read() error {
	t.touched++
	if t.failRead--; t.failRead == 0 {
		return errInjected
	}
	return nil
}

func (t *testTables) Get(key string) (any, error) {
	if err := t.read(); err != nil {
		return nil, err
	}
	record, _ := t.tree.Get(key)
	return record, nil
}

func (t *testTables) Set(key string, record any, exists bool) {
	t.touched++
	if _, existed := t.tree.Delete(key); existed != exists {
		panic("wrong value of exists for " + key)
	}
	if record != nil {
		t.tree.Set(key, record)
	}
}

func (t *testTables) Scan(from, to string, yield func(string, any) bool) (err error) {
	t.tree.Ascend(from, func(key string, record any) bool {
		err = t.read()
		return err == nil && key < to && yield(key, record)
	})
	return err
}

func (t *testTables) Count(from, to string) (n int, _ error) {
	t.tree.Ascend(from, func(key string, _ any) bool {
		if key < to {
			n++
		}
		return key < to
	})
	return n, t.read()
}

// fixture is a Store together with its single-threaded Backend.
type fixture struct {
	*Store
	t          *testing.T
	tables     testTables
	tx         Tx // template for each transaction
	holder     string
	failWrite  int // fail the nth write transaction from now
	maxTouched int // by one transaction
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{t: t, holder: "self"}
	f.Store = NewStore(f, 100, 10)
	f.tx = Tx{
		Tables: &f.tables, StoreID: "store",
		Now:       Instant{time.UnixMilli(1e12), "boot1", time.Hour},
		Holder:    func() (string, error) { return f.holder, nil },
		Importing: func(_, _ string) error { return errImporting },
		ReadPayload: func(p *Payload) ([]byte, string, error) {
			if p.Object == "unreadable" {
				return nil, "", errInjected
			}
			return nil, p.Object, nil
		},
	}
	t.Cleanup(func() { f.is(f.check(), nil) })
	return f
}

func (f *fixture) Run(_ context.Context, op *Op) error {
	tx := f.tx
	tx.Commit, f.tables.touched = fmt.Sprint("c", tx.Base), 0
	defer func() { f.tx.Base, f.maxTouched = tx.Revision(), max(f.maxTouched, f.tables.touched) }()
	if op.Kind == Read {
		return tx.View(op.Apply)
	}
	if f.failWrite--; f.failWrite == 0 {
		return errInjected
	}
	return tx.Update(op.Apply)
}

// Await returns DeadlineExceeded instead of blocking.
func (f *fixture) Await(ctx context.Context, check func(*Tx) (bool, int64)) error {
	return f.Run(ctx, &Op{Apply: func(tx *Tx) error {
		if done, _ := check(tx); !done {
			return context.DeadlineExceeded
		}
		return nil
	}})
}

func (f *fixture) check() error {
	tx := f.tx
	return tx.View((*Tx).Check)
}

func (f *fixture) write(apply func(*Tx) error) error {
	return Run(ctx, f, &Op{Kind: Grow, Apply: apply})
}

func (f *fixture) advance(d time.Duration) {
	f.tx.Now.Wall, f.tx.Now.Boot = f.tx.Now.Wall.Add(d), f.tx.Now.Boot+d
}

func (f *fixture) records() []any { return []any{f.tables.tree.Keys(), f.tables.tree.Values()} }

func (f *fixture) is(err, want error) {
	f.t.Helper()
	if !errors.Is(err, want) {
		f.t.Fatalf("got error %v, want %v", err, want)
	}
}

// isIncomplete expects the injected error from a step after the call's commit.
func (f *fixture) isIncomplete(err error) {
	f.t.Helper()
	f.is(err, queue.ErrIncomplete)
	f.is(err, errInjected)
}

func (f *fixture) equal(got, want any) {
	f.t.Helper()
	if !reflect.DeepEqual(got, want) {
		f.t.Fatalf("got %+v, want %+v", got, want)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func errOf[T any](_ T, err error) error { return err }

// The helpers below use the queue "q".

func message(id any, key string, delay time.Duration) queue.Message {
	return queue.Message{ID: fmt.Sprint(id), Payload: []byte("1"), Key: key, Delay: delay, IfExists: queue.Replace}
}

func (f *fixture) put(id any, key string, delay time.Duration) {
	must(f.Enqueue(ctx, "q", message(id, key, delay)))
}

func (f *fixture) load(id any) queue.Receipt {
	return must(f.Load(ctx, "q", fmt.Sprint(id), queue.LoadOptions{Lease: time.Minute})).Receipt
}

func (f *fixture) putFailed(id any) {
	f.put(id, "", 0)
	must(f.Fail(ctx, f.load(id), queue.FailOptions{}))
}

func (f *fixture) status() queue.QueueStatus {
	return must(f.Status(ctx, queue.StatusOptions{})).Queues["q"]
}

func (f *fixture) counts() Counts {
	s := f.status()
	return Counts{Ready: int64(s.Ready), Scheduled: int64(s.Scheduled), Blocked: int64(s.Blocked), Processing: int64(s.Processing), Failed: int64(s.Failed)}
}

// front returns the stored message, for a test to tamper with.
func (f *fixture) front(id any) *Message {
	return must(f.tables.Get(fmt.Sprint("slot q ", id))).(Slot).front()
}

// setPayload changes the payload of a stored message, without a commit.
func (f *fixture) setPayload(id any, p *Payload) {
	m, q := f.front(id), must(f.tables.Get("queue q")).(Queue)
	q.Counts.Bytes += p.Size - m.Payload.Size
	m.Payload = p
	f.tables.Set("queue q", q, true)
}

// populate adds a message in each state.
func (f *fixture) populate() (leased queue.Receipt) {
	f.putFailed("failed")
	f.put("leased", "busy", 0)
	f.put("waiting", "busy", 0)
	f.put("ready", "", 0)
	f.put("head", "k", 0)
	f.put("blocked", "k", 0)
	f.put("scheduled", "k", time.Minute)
	return f.load("leased")
}
