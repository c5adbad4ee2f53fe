//go:build unix

package transfer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

var doomed = []byte(`"doomed"`)

// fillDoomed fills s with messages that other records depend on, and gives them
// the payload doomed, which the tests then damage.
func fillDoomed(s store) store {
	add := func(name string, m queue.Message) { must(s.Enqueue(ctx, name, m)) }
	flow := func(id string, payload []byte, optional bool, children ...queue.Flow) queue.Flow {
		return queue.Flow{Queue: "flows", Message: queue.Message{ID: id, Payload: payload}, Optional: optional, Children: children}
	}
	add("keys", queue.Message{ID: "head", Key: "k", Group: "g", Unique: "u", Payload: doomed, Retention: time.Hour})
	add("keys", queue.Message{ID: "successor", Key: "k", Group: "g", Payload: one})
	add("plain", queue.Message{ID: "running", Payload: doomed})
	claimID(s, "plain", "running")
	add("plain", queue.Message{ID: "running", Payload: one, IfExists: queue.Replace})
	add("plain", queue.Message{ID: "failed", Payload: doomed})
	must(s.Fail(ctx, claimID(s, "plain", "failed"), queue.FailOptions{As: "renamed"}))
	add("steps", queue.Message{ID: "checkpoint", Payload: one})
	check(s.SaveCheckpoint(ctx, claimID(s, "steps", "checkpoint"), doomed))
	add("steps", queue.Message{ID: "retained", Payload: doomed, Retention: time.Hour})
	must(s.Update(ctx, queue.AckChange{Receipt: claimID(s, "steps", "retained"), Result: one}))
	for _, f := range []queue.Flow{
		flow("requires", one, false, flow("required", doomed, false)),
		flow("tolerates", one, false, flow("optional", doomed, true)),
		flow("parent", doomed, false, flow("orphan", one, false)),
		flow("z-both", doomed, false, flow("a-both", doomed, false)),
	} {
		must(s.Update(ctx, f))
	}
	return s
}

func wantSkipped(t *testing.T, to store, totals Totals, skipped []Skipped) {
	t.Helper()
	equal := func(got, want any) {
		t.Helper()
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	var names []string
	for _, m := range skipped {
		names = append(names, m.ID+":"+m.State)
	}
	slices.Sort(names)
	equal(names, "[a-both:pending checkpoint:pending failed:failed head:pending optional:pending parent:pending "+
		"required:pending retained:retained running:pending z-both:pending]")
	equal(totals, Totals{Queues: 4, Pending: 5, PayloadBytes: 5})

	outcome := func(name, id string) queue.State { return must(to.Outcome(ctx, queue.Ref{Queue: name, ID: id})).State }
	equal(outcome("keys", "head"), queue.Failed)
	equal(outcome("steps", "retained"), queue.Completed)
	kept, _ := to.Show(ctx, queue.Ref{Queue: "steps", ID: "retained"})
	equal(string(kept.Payload), "")
	failed := must(to.List(ctx, "", queue.ListOptions{Namespace: new("")})).Entries
	if len(failed) != 1 || failed[0].ID != "requires" {
		t.Fatalf("the failed messages are %+v", failed)
	}
	if err := to.Reprocess(ctx, failed[0].Ref()); err == nil {
		t.Error("the parent was reprocessed without its child")
	}
	must(to.Enqueue(ctx, "keys", queue.Message{ID: "unique", Unique: "u", Payload: one}))
	var delivered []string
	for _, name := range []string{"keys", "plain", "steps", "flows"} {
		for _, d := range must(to.Claim(ctx, name, queue.ClaimOptions{Max: 9})).Deliveries {
			delivered = append(delivered, d.Receipt.ID+"="+string(d.Payload))
		}
	}
	slices.Sort(delivered)
	equal(delivered, "[orphan=1 running=1 successor=1 tolerates=1 unique=1]")
}

// damaging exports the payload doomed as damaged.
type damaging struct{ core.Transfer }

func (d damaging) Export(ctx context.Context, after string, limit int) (core.Exported, error) {
	exported, err := d.Transfer.Export(ctx, after, limit)
	for i, r := range exported.Records {
		exported.Records[i].Value = core.MapPayloads(r.Value, func(p *core.Payload) *core.Payload {
			if bytes.Equal(p.Data, doomed) {
				return &core.Payload{Size: p.Size}
			}
			return p
		})
	}
	return exported, err
}

// killedAtDrop ends a run after its first commit that drops messages.
type killedAtDrop struct{ core.Transfer }

func (k killedAtDrop) Drop(ctx context.Context, marker string, list []core.Skipped) error {
	check(k.Transfer.Drop(ctx, marker, list[:len(list)/2]))
	return errKilled
}

func TestCopySkipsDamaged(t *testing.T) {
	from := side(fillDoomed(memory.New(nil)))
	from.Transfer = damaging{from.Transfer}
	forEngines(t, func(t *testing.T, create func() store) {
		to, skip := create(), Options{SkipDamaged: true, pageSize: 9}
		wantError(t, errOf(copyStore(ctx, from, side(to), Options{})), queue.ErrDamaged)
		killed := side(to)
		killed.Transfer = killedAtDrop{killed.Transfer}
		wantError(t, errOf(copyStore(ctx, from, killed, skip)), errKilled)
		wantClosed(t, to)
		r := must(copyStore(ctx, from, side(to), skip))
		wantSkipped(t, to, r.Totals, r.Skipped)
	})
}

func TestRestoreSkipsDamaged(t *testing.T) {
	backup := bytes.ReplaceAll(backupOf(fillDoomed(memory.New(nil)), Options{}), doomed, []byte(`"d00med"`))
	to := memory.New(nil)
	_, err := Restore(ctx, bytes.NewReader(backup), to, Options{})
	if !errors.Is(err, ErrBackup) || !errors.Is(err, queue.ErrDamaged) {
		t.Fatalf("got %v", err)
	}
	wantClosed(t, to)
	r := must(Restore(ctx, bytes.NewReader(backup), to, Options{SkipDamaged: true}))
	r.Released = 0 // as counted by the backup
	wantSkipped(t, to, r.Totals, r.Skipped)
}

// What the backup skipped needs no option at the restore.
func TestBackupSkipsDamaged(t *testing.T) {
	from := fillDoomed(creator(t, "memory")())
	records := must(side(from).Export(ctx, "", 1000)).Records
	for i, r := range records {
		records[i].Value = core.MapPayloads(core.Portable(r.Value), func(p *core.Payload) *core.Payload {
			return &core.Payload{Data: bytes.Replace(p.Data, doomed, doomed[1:], 1)}
		})
	}
	from = memory.New(nil)
	check(side(from).Import(ctx, "", "", records))
	wantError(t, errOf(Backup(ctx, from, io.Discard, Options{})), queue.ErrDamaged)

	var b bytes.Buffer
	written := must(Backup(ctx, from, &b, Options{SkipDamaged: true}))
	to := memory.New(nil)
	r := must(Restore(ctx, &b, to, Options{}))
	if !slices.Equal(r.Skipped, written.Skipped) {
		t.Errorf("the backup skipped %v and the restore %v", written.Skipped, r.Skipped)
	}
	wantSkipped(t, to, r.Totals, r.Skipped)
}
