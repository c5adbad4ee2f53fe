//go:build unix

package holdfast_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

// TestSyncBudget checks the number and grouping of each call's fsyncs.
func TestSyncBudget(t *testing.T) {
	s, w := storetest.Counted(t)
	storetest.Inside(s).Session.Index.BufferBytes = 1 << 20 // TestSyncBudgetOfCompaction covers flushes
	ctx := t.Context()
	var d []queue.Delivery
	imports, many := s.ImportWith(storetest.NamedToken("import")), make([]filestore.Imported, 30)
	for i := range many {
		many[i] = storetest.ImportedMessage(fmt.Sprint("v1-", i), filestore.ImportedState(i%3))
	}
	claim := func(n int) func() error {
		return func() error {
			c, err := s.Claim(ctx, "mail", queue.ClaimOptions{Max: n, Lease: queue.NoDeadline, WithoutHolder: true})
			d = c.Deliveries
			return err
		}
	}
	// All new files are synced together, then the directory after the rename.
	one, withObject := []int{1, 1}, []int{4, 1}
	for _, step := range []struct {
		name   string
		do     func() error
		groups []int // syncs submitted together, in order
	}{
		{"enqueue", func() error { _, err := s.Enqueue(ctx, "mail", small("a")); return err }, withObject},
		{"enqueue batch", func() error { _, err := s.EnqueueBatch(ctx, "mail", storetest.Smalls(100)); return err }, withObject},
		{"enqueue refused", func() error { s.Enqueue(ctx, "mail", small("a")); return nil }, nil},
		{"claim one", claim(1), one},
		{"ack", func() error { return s.Ack(ctx, d[0].Receipt) }, one},
		{"claim many", claim(50), one},
		{"release", func() error { return s.Release(ctx, d[0].Receipt, queue.ReleaseOptions{}) }, one},
		{"fail", func() error { _, err := s.Fail(ctx, d[1].Receipt, queue.FailOptions{}); return err }, one},
		{"load", func() error { _, err := s.Load(ctx, "mail", "m003", queue.LoadOptions{}); return err }, one},
		{"migrate", func() error { return s.Migrate(ctx, d[5].Receipt, storetest.MigrateTo(`2`)) }, withObject},
		{"save a checkpoint", func() error { return s.SaveCheckpoint(ctx, d[5].Receipt, []byte(`3`)) }, withObject},
		{"extend with a checkpoint", func() error { return second(s.Extend(ctx, d[5].Receipt, time.Hour)) }, one},
		{"retry", func() error {
			return second(s.Retry(ctx, d[6].Receipt, queue.RetryOptions{Delay: time.Hour, Error: "later"}))
		}, one},
		{"retry at the cap", func() error {
			return second(s.Retry(ctx, d[7].Receipt, queue.RetryOptions{MaxFailures: 1}))
		}, one},
		{"release with a delay", func() error {
			return s.Release(ctx, d[8].Receipt, queue.ReleaseOptions{Delay: time.Hour})
		}, one},
		{"extend", func() error { _, err := s.Extend(ctx, d[9].Receipt, time.Hour); return err }, one},
		{"reap nothing", func() error { _, err := s.Reap(ctx, queue.ReapOptions{}); return err }, nil},
		{"reap", func() error { _, err := s.Reap(ctx, queue.ReapOptions{Receipt: &d[10].Receipt}); return err }, one},
		{"reprocess", func() error { return s.Reprocess(ctx, queue.Ref{Queue: "mail", ID: d[7].Receipt.ID}) }, one},
		{"pause", func() error { return s.Pause(ctx, "mail", queue.PauseOptions{}) }, one},
		{"pause a paused one", func() error { return s.Pause(ctx, "mail", queue.PauseOptions{}) }, nil},
		{"resume", func() error { return s.Resume(ctx, "mail", queue.ResumeOptions{}) }, one},
		{"ack and claim the next", func() error {
			return second(s.Update(ctx, queue.AckChange{Receipt: d[11].Receipt}, queue.ClaimChange{Queue: "mail"}))
		}, one},
		{"extend forty at once", func() error {
			var changes []queue.Change
			for _, held := range d[12:50] {
				changes = append(changes, queue.ExtendChange{Receipt: held.Receipt, Lease: time.Hour})
			}
			return second(s.Update(ctx, changes...))
		}, one},
		{"ack, two follow-ups, claim, cursor", func() error {
			_, err := s.Update(ctx, queue.AckChange{Receipt: d[12].Receipt},
				queue.EnqueueChange{Queue: "next", Message: small("x")}, queue.EnqueueChange{Queue: "log", Message: small("y")},
				queue.ClaimChange{Queue: "next"}, queue.CursorChange{Queue: "mail", Cursor: "12"})
			return err
		}, withObject},
		{"failed namespace", func() error { return s.Configure(ctx, "mail", queue.ConfigureOptions{FailedNamespace: new("aside")}) }, one},
		{"cursor", func() error { _, err := s.Cursor(ctx, "mail"); return err }, nil},
		{"purge", func() error { return s.Purge(ctx, queue.Ref{Queue: "mail", ID: d[1].Receipt.ID}) }, one},
		{"status", func() error { _, err := s.Status(ctx, queue.StatusOptions{}); return err }, nil},
		{"empty claim", func() error { _, err := s.Claim(ctx, "other", queue.ClaimOptions{}); return err }, nil},
		{"clear", func() error { _, err := s.Clear(ctx, "mail", queue.ClearOptions{}); return err }, one},
		{"open an import", func() error { return second(filestore.Of(s).OpenImport(ctx, "old", imports.Token())) }, one},
		{"open it again", func() error { return second(filestore.Of(s).OpenImport(ctx, "old", imports.Token())) }, nil},
		{"import a batch", func() error { return second(imports.Add(ctx, many...)) }, withObject},
		{"import it again", func() error { return second(imports.Add(ctx, many...)) }, nil},
		{"import some more", func() error {
			return second(imports.Add(ctx, append(many[:9:9], storetest.ImportedMessage("last", filestore.ImportedPending))...))
		}, withObject},
		{"refused by the import", func() error { s.Claim(ctx, "old", queue.ClaimOptions{}); return nil }, nil},
		{"close the import", func() error { return imports.Close(ctx) }, one},
		{"close it again", func() error { return imports.Close(ctx) }, nil},
		{"open the closed one", func() error { return second(filestore.Of(s).OpenImport(ctx, "old", imports.Token())) }, nil},
		{"open another", func() error {
			holdfast.SetToken(imports, storetest.NamedToken("another import"))
			return second(filestore.Of(s).OpenImport(ctx, "old", imports.Token()))
		}, one},
		{"abandon it", func() error { return imports.Abandon(ctx) }, one},
		{"abandon it again", func() error { return imports.Abandon(ctx) }, nil},
		{"recover nothing", func() error { _, err := s.Recover(ctx); return err }, nil},
	} {
		w.Arm(faultfs.Plan{})
		if err := step.do(); err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}
		want := step.groups
		if got := syncGroups(w); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s: sync groups %v, want %v\n%s", step.name, w.SyncGroups(), want, w.Trace())
		}
	}
}

// syncGroups returns the size of each group of concurrent syncs, in order.
func syncGroups(w *faultfs.Wrapper) []int {
	groups := []int{}
	for _, g := range w.SyncGroups() {
		groups = append(groups, len(g))
	}
	return groups
}

// Each extra object costs two fsyncs: its file and its directory.
func TestSyncBudgetOfSeveralObjects(t *testing.T) {
	s, w := storetest.Counted(t)
	big := queue.Message{ID: "big", Payload: []byte(`"` + strings.Repeat("x", disk.SmallPayload) + `"`)}
	w.Arm(faultfs.Plan{})
	mustDo(t, second(s.EnqueueBatch(t.Context(), "mail", []queue.Message{small("a"), big, small("b")})))
	if got := w.Syncs(); got != 7 {
		t.Errorf("%d syncs, want 7:\n%s", got, w.Trace())
	}
}

// A handle parses state.json only after another handle has committed.
func TestUnchangedStateIsNotParsedAgain(t *testing.T) {
	s, dir := storetest.New(t, nil)
	other, err := holdfast.Open(t.Context(), dir, nil)
	mustDo(t, err)
	defer other.Close()
	before := storetest.Inside(s).Session.Stats.Parses.Load()
	for i := range 20 {
		mustDo(t, second(s.Enqueue(t.Context(), "mail", small(fmt.Sprint(i)))))
		mustDo(t, second(s.Status(t.Context(), queue.StatusOptions{})))
	}
	if got := storetest.Inside(s).Session.Stats.Parses.Load() - before; got != 0 {
		t.Errorf("%d parses over own commits, want 0", got)
	}
	mustDo(t, second(other.Enqueue(t.Context(), "mail", small("other"))))
	for range 3 {
		mustDo(t, second(s.Status(t.Context(), queue.StatusOptions{})))
	}
	if got := storetest.Inside(s).Session.Stats.Parses.Load() - before; got != 1 {
		t.Errorf("%d parses after one foreign commit, want 1", got)
	}
}

// Index objects are synced together with the other new files of their commit.
func TestSyncBudgetOfCompaction(t *testing.T) {
	w := faultfs.Wrap(fsguard.OS(), faultfs.Plan{})
	s, _ := storetest.New(t, storetest.Options(seam.Options{FS: w, Index: storetest.AlwaysCompact}))
	w.Arm(faultfs.Plan{})
	storetest.WithSix(t, nil, s)
	n := int(filestore.Of(s).Stats().IndexObjects)
	if got, want := syncGroups(w), []int{4 + 2*n, 1}; n == 0 || !slices.Equal(got, want) {
		t.Errorf("%d index objects: sync groups %v, want %v", n, got, want)
	}
}
