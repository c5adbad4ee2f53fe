package memory

import (
	"context"
	"fmt"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidwall/btree"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// database implements core.Backend: each operation is a transaction under a mutex.
type database struct {
	id  string
	now func() time.Time

	mu       sync.Mutex
	tables   tables
	revision uint64
	closed   bool
	changed  chan struct{} // closed and replaced by wake

	parked atomic.Int32 // calls that are blocked in Await; tests wait for them
}

func (db *database) wake() {
	close(db.changed)
	db.changed = make(chan struct{})
}

func (db *database) Run(ctx context.Context, op *core.Op) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	db.mu.Lock()
	defer db.mu.Unlock()
	if db.closed {
		return queue.ErrClosed
	}
	tx := &core.Tx{
		Tables: &db.tables, StoreID: db.id, Commit: newToken(), Base: db.revision,
		Now:    core.Instant{Wall: db.now()},
		Holder: func() (string, error) { return "self", nil },
	}
	if op.Kind == core.Read {
		return tx.View(op.Apply)
	}
	err := tx.Update(op.Apply)
	if tx.Changed() {
		db.revision++
		db.wake()
	}
	return err
}

// Snapshot implements core.Snapshotter with a copy-on-write clone of the B-tree.
func (db *database) Snapshot(ctx context.Context, f func(core.Snapshot) error) error {
	var clone *core.Tx
	err := db.Run(ctx, &core.Op{Apply: func(tx *core.Tx) error {
		clone = &core.Tx{Tables: &tables{*db.tables.tree.Copy()}, StoreID: tx.StoreID, Commit: tx.Commit, Base: tx.Base, Now: tx.Now}
		return nil
	}})
	if err != nil {
		return err
	}
	return f(func(use func(*core.Tx) error) error { return use(clone) })
}

// maxTimer limits how long a waiter relies on a timer, which does not follow the
// clock when that is set.
const maxTimer = 30 * time.Second

func (db *database) Await(ctx context.Context, check func(*core.Tx) (bool, int64)) error {
	for {
		var done bool
		var changed <-chan struct{}
		var due <-chan time.Time
		err := db.Run(ctx, &core.Op{Apply: func(tx *core.Tx) error {
			var next int64
			done, next = check(tx)
			if next != 0 {
				due = time.After(min(time.UnixMilli(next).Sub(tx.Now.Wall), maxTimer))
			}
			changed = db.changed // under the mutex, so no change is missed
			return nil
		}})
		if err != nil || done {
			return err
		}
		db.parked.Add(1)
		select {
		case <-ctx.Done():
		case <-changed:
		case <-due:
		}
		db.parked.Add(-1)
	}
}

// tables implements core.Tables with one B-tree.
type tables struct{ tree btree.Map[string, any] }

func (t *tables) Get(key string) (any, error) {
	record, _ := t.tree.Get(key)
	return record, nil
}

func (t *tables) Set(key string, record any, exists bool) {
	var existed bool
	if record == nil {
		_, existed = t.tree.Delete(key)
	} else {
		_, existed = t.tree.Set(key, record)
	}
	if existed != exists && !t.transferring() { // this bug would corrupt the file engine's counts
		panic(fmt.Sprintf("key %q: exists is %v, but the state machine assumed %v", key, existed, exists))
	}
}

// transferring reports whether the store holds an unfinished transfer. Two records
// of a forged backup may need the same index entry. That is no bug of the state
// machine, and the check at the end of the restore refuses it.
func (t *tables) transferring() bool {
	key, _ := core.FirstMarker(true)
	_, marked := t.tree.Get(key)
	return marked
}

func (t *tables) Scan(from, to string, yield func(string, any) bool) error {
	t.tree.Ascend(from, func(key string, record any) bool {
		if key >= to {
			return false
		}
		return yield(key, record)
	})
	return nil
}

func (t *tables) Count(from, to string) (int, error) { return t.rank(to) - t.rank(from), nil }

// rank returns the number of keys that are less than key.
func (t *tables) rank(key string) int {
	return sort.Search(t.tree.Len(), func(i int) bool {
		at, _, _ := t.tree.GetAt(i)
		return at >= key
	})
}
