package core

import (
	"context"
	"fmt"
	"testing"
	"time"

	"example.com/holdfast/queue"
)

func (f *fixture) openImport(name, token string) (closed bool, err error) {
	err = f.write(func(tx *Tx) (err error) {
		closed, err = tx.OpenImport(name, token)
		return err
	})
	return closed, err
}

func (f *fixture) importAs(state queue.State, ids ...string) (added int, err error) {
	var batch []Imported
	for _, id := range ids {
		batch = append(batch, Imported{ID: id, Payload: []byte("1"), State: state})
	}
	err = f.write(func(tx *Tx) (err error) {
		added, err = tx.Import("token", batch)
		return err
	})
	return added, err
}

func abandon(tx *Tx) error     { return errOf(tx.AbandonImport("token")) }
func closeImport(tx *Tx) error { return tx.CloseImport("token") }

func TestImportIsIdempotent(t *testing.T) {
	f := newFixture(t)
	for _, added := range []int{1, 0} {
		f.equal(must(f.openImport("q", "token")), false)
		f.is(errOf(f.Wait(ctx, queue.WaitOptions{})), context.DeadlineExceeded)
		for _, state := range []queue.State{queue.Ready, queue.Processing, queue.Failed} {
			f.equal(must(f.importAs(state, "a")), added)
		}
	}
	f.is(f.write(closeImport), nil)
	f.is(f.write(closeImport), nil)
	f.equal(must(f.openImport("q", "token")), true)
	f.is(errOf(f.importAs(queue.Ready, "b")), ErrNotImporting)
	f.is(f.write(abandon), ErrNotImporting)
	f.equal(f.counts(), Counts{Ready: 1, Blocked: 1, Failed: 1})
	f.equal(f.load("a").Attempt, uint64(2)) // the one that was processing goes first
}

func TestImportLocksTheQueueAndKeepsOlderMessages(t *testing.T) {
	f := newFixture(t)
	r := f.populate()
	must(f.openImport("q", "token"))
	f.advance(time.Hour)
	before := f.records()
	f.is(errOf(f.importAs(queue.Ready, "new", "ready")), queue.ErrDuplicate)
	f.is(errOf(f.importAs(queue.Processing, "new", "leased")), queue.ErrDuplicate)
	f.is(errOf(f.importAs(queue.Failed, "new", "failed")), queue.ErrFailedExists)
	f.is(errOf(f.openImport("other", "token")), queue.ErrInvalid)
	f.is(errOf(f.openImport("q", "other")), errImporting)
	f.is(errOf(f.Enqueue(ctx, "q", message("new", "", 0))), errImporting)
	f.is(errOf(f.Claim(ctx, "q", queue.ClaimOptions{})), errImporting)
	f.is(errOf(f.DeleteQueue(ctx, "q")), errImporting)
	f.is(f.Ack(ctx, r), errImporting)
	f.is(f.Purge(ctx, queue.Ref{Queue: "q", ID: "failed"}), errImporting)
	f.is(errOf(f.Reap(ctx, queue.ReapOptions{Queues: []string{"q"}})), errImporting)
	f.is(errOf(f.Reap(ctx, queue.ReapOptions{})), nil)
	f.is(f.WaitDue(ctx), context.DeadlineExceeded)
	f.equal(f.records(), before)
}

func TestInterruptedAbandon(t *testing.T) {
	for step, interrupted := 1, true; interrupted; step++ {
		f := newFixture(t)
		f.populate()
		var ids []string
		for i := range removeStep + 1 {
			f.putFailed(i)
			ids = append(ids, fmt.Sprint("new", i))
		}
		before := f.counts()
		must(f.openImport("q", "token"))
		must(f.importAs(queue.Ready, append(ids, "leased")...))
		must(f.importAs(queue.Processing, append(ids, "head")...))
		must(f.importAs(queue.Failed, ids...))

		f.is(f.write(abandon), nil)
		f.failWrite = step
		interrupted = FinishRemoval(ctx, f, "q") != nil
		f.failWrite = 0
		f.is(f.check(), nil)
		f.equal(f.status().Importing, interrupted)
		f.is(f.write(closeImport), ErrNotImporting) // finishes the removal first
		f.equal(f.counts(), before)
		f.equal(must(f.openImport("q", "token")), false)
	}
}
