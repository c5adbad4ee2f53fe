//go:build unix

package golden

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/storetest"
)

// unfinishedDir holds a release's stores that are between two steps of a removal or
// a cancellation. They are separate because such a store cannot be exported.
const unfinishedDir = "unfinished"

// writeUnfinished writes one such store. A step handles 500 messages, so it edits
// the records of a small store instead of interrupting a large one.
func writeUnfinished(t *testing.T, e engine, dir string) {
	ctx, c := t.Context(), newClock()
	from := fixture{memory.New(&memory.Options{Now: c.wall}), t, ctx, c}
	defer from.Close()
	flow := func(parent, name string, children ...string) {
		flow := queue.Flow{Queue: "parents", Message: queue.Message{ID: parent, Payload: one, Retention: time.Hour}}
		for _, id := range children {
			flow.Children = append(flow.Children, queue.Flow{Queue: name, Message: queue.Message{ID: id, Payload: one}})
		}
		must(from.Update(ctx, flow))
	}
	for _, id := range []string{"a-older", "b-older", "c-imported"} {
		must(from.Fail(ctx, from.start("abandoning", queue.Message{ID: id}), queue.FailOptions{}))
	}
	flow("waiting", "clearing", "hidden")
	flow("cancelled", "children", "first", "second")
	must(from.Update(ctx,
		queue.CancelChange{Ref: queue.Ref{Queue: "parents", ID: "cancelled"}},
		queue.CancelChange{Ref: queue.Ref{Queue: "children", ID: "first"}}))

	var records, marks []core.Record
	mark := func(key string, value any) { marks = append(marks, core.Record{Key: key, Value: value}) }
	for _, r := range export(t, from.Store) {
		switch value := r.Value.(type) {
		case core.FlowNote:
			value.Next = 1
			r.Value = value
		case core.Queue:
			if r.Key == core.QueueKey("clearing") {
				value.Removal = "pending"
				mark("note clearing removal", core.RemovalNote{Expires: 1})
			}
			if r.Key == core.QueueKey("abandoning") && e.name == "file" { // only it has imports
				value.Removal = "import"
				value.Import = core.OpenImport{Token: storetest.NamedToken("abandoned").String(), FirstSeq: 2, Kept: " a-older"}
				mark("import "+value.Import.Token, "abandoning")
				mark("note abandoning removal", core.RemovalNote{Expires: 1})
			}
			r.Value = value
		}
		records = append(records, r)
	}
	s, save := e.create(t, c)
	check(core.TransferOf(s).Import(ctx, "", "", append(records, marks...)))
	fixture{s, t, ctx, c}.start("mail", queue.Message{}) // Git would drop an empty holders directory
	check(os.MkdirAll(dir, 0o755))
	save(dir)
}

// storedRecords returns the primary records of a file store, with what an export hides.
func storedRecords(t *testing.T, s queue.Store) (records []core.Record) {
	check(storetest.Inside(s.(*holdfast.Store)).Read(t.Context(), func(_ *disk.Handles, tx *core.Tx) error {
		return tx.Tables.Scan("", "~", func(key string, value any) bool {
			if core.IsPrimary(key) {
				records = append(records, core.Record{Key: key, Value: value})
			}
			return true
		})
	}))
	return records
}

func TestReapFinishesUnfinishedWork(t *testing.T) {
	for _, dir := range releases(t) {
		for _, e := range engines {
			t.Run(filepath.Base(dir)+"/"+e.name, func(t *testing.T) {
				ctx := t.Context()
				s := e.open(t, filepath.Join(dir, unfinishedDir), newClock())
				verify(t, s)
				if _, err := core.TransferOf(s).Export(ctx, "", 1000); !errors.Is(err, queue.ErrNeedsOperator) {
					t.Errorf("export during a removal: got %v", err)
				}
				must(s.Show(ctx, queue.Ref{Queue: "children", ID: "second"}))

				must(s.Reap(ctx, queue.ReapOptions{}))
				for _, r := range export(t, s) {
					if _, ok := r.Value.(core.FlowNote); ok {
						t.Errorf("%s is left", r.Key)
					}
				}
				wantWork(t, s, "children")
				wantWork(t, s, "clearing")
				must(s.Show(ctx, queue.Ref{Queue: "parents", ID: "waiting"}))
				for _, id := range []string{"a-older", "b-older"} {
					check(s.Reprocess(ctx, queue.Ref{Queue: "abandoning", ID: id}))
				}
				wantWork(t, s, "abandoning", "a-older", "b-older")
				_, err := s.Show(ctx, queue.Ref{Queue: "abandoning", ID: "c-imported"})
				if e.name == "file" && !errors.Is(err, queue.ErrNotFound) {
					t.Errorf("a message of the abandoned import: got %v", err)
				}
				verify(t, s)
			})
		}
	}
}
