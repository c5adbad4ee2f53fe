//go:build unix

package holdfast_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
	"example.com/holdfast/transfer"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/disk/disktest"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

// backupFixture returns a store with segments, messages in every state, a paused
// queue, a cursor, notes and two imports. It also returns the receipts of its
// active and reaped leases.
func backupFixture(t *testing.T, o *holdfast.Options) (s *holdfast.Store, dir string, out []queue.Receipt) {
	t.Helper()
	if o == nil {
		o = &holdfast.Options{}
	}
	storetest.Seams(o).Index = index.TinyConfig
	clock := &manualClock{storetest.Epoch}
	storetest.Seams(o).Clock = clock
	s, dir = storetest.New(t, o)
	ctx := t.Context()
	for i := range 30 {
		mustEnqueue(t, s, "mail", small(fmt.Sprintf("m%02d", i)))
	}
	mustEnqueue(t, s, "mail", storetest.Smalls(20)...)
	mustEnqueue(t, s, "mail", queue.Message{ID: "big", Payload: fmt.Appendf(nil, `"%s"`, strings.Repeat("x", 2*disk.SmallPayload)), Key: "k"})
	mustEnqueue(t, s, "later", queue.Message{ID: "scheduled", Payload: []byte(`1`), NotBefore: clock.Wall.Add(time.Hour)})
	for i, d := range mustClaim(t, s, "mail", queue.ClaimOptions{Max: 12, Lease: time.Hour, Label: "w"}) {
		mustDo(t, s.SaveCheckpoint(ctx, d.Receipt, fmt.Append(nil, i)))
		switch i % 4 {
		case 0:
			_, err := s.Fail(ctx, d.Receipt, queue.FailOptions{Error: "broken"})
			mustDo(t, err)
		case 1:
			out = append(out, d.Receipt)
		case 2:
			_, err := s.Reap(ctx, queue.ReapOptions{Receipt: &d.Receipt})
			mustDo(t, err)
			out = append(out, d.Receipt)
		case 3:
			mustDo(t, s.Ack(ctx, d.Receipt))
		}
	}
	mustEnqueue(t, s, "mail", small("x"))
	mustDo(t, s.Pause(ctx, "later", queue.PauseOptions{}), second(s.Update(ctx, queue.CursorChange{Queue: "feed", Cursor: "offset 42"})))
	storetest.MustImport(t, s, "old", storetest.NamedToken("open"), storetest.ImportedMessage("a", filestore.ImportedPending), storetest.ImportedMessage("b", filestore.ImportedFailed))
	closed := storetest.MustImport(t, s, "older", storetest.NamedToken("closed"), storetest.ImportedMessage("a", filestore.ImportedClaimed))
	mustDo(t, closed.Close(ctx))
	withNotes(t, s, "hooks")
	return s, dir, out
}

// contents describes the messages and queue data that a restore must preserve.
func contents(t testing.TB, s *holdfast.Store) []string {
	t.Helper()
	ctx := context.Background()
	lines, err := storetest.DumpNotes(s)
	mustDo(t, err)
	// A restore adds the attempts that it releases.
	lines = slices.DeleteFunc(lines, func(line string) bool { return strings.HasPrefix(line, "note mail history:") })
	line := func(e queue.Entry) {
		lines = append(lines, fmt.Sprintf("%s/%s %s %d %q %s %s %s", e.Queue, e.ID, e.Generation, e.Seq, e.FailedName, e.EnqueuedAt, e.Payload, e.Checkpoint))
	}
	st, err := s.Status(ctx, queue.StatusOptions{})
	mustDo(t, err)
	for name, q := range st.Queues {
		q.Counters.Released = 0
		cursor, err := s.Cursor(ctx, name)
		mustDo(t, err)
		lines = append(lines, fmt.Sprintf("%s paused %v importing %v cursor %q %+v %+v", name, q.Paused, q.Importing, cursor, q.Counters, q.Settings))
		for after := ""; ; {
			page, err := s.List(ctx, name, queue.ListOptions{State: queue.Live, After: after})
			mustDo(t, err)
			for _, e := range page.Entries {
				shown, err := s.Show(ctx, e.Ref())
				mustDo(t, err)
				line(shown)
			}
			if after = page.Next; after == "" {
				break
			}
		}
	}
	page, err := s.List(ctx, "", queue.ListOptions{Namespace: new(""), Limit: rules.MaxClaim})
	mustDo(t, err)
	for _, e := range page.Entries {
		shown, err := s.Show(ctx, e.Ref())
		mustDo(t, err)
		line(shown)
	}
	page, err = s.List(ctx, "", queue.ListOptions{State: queue.Finished, Limit: rules.MaxClaim})
	mustDo(t, err)
	for _, e := range page.Entries {
		shown, err := s.Show(ctx, e.Ref())
		mustDo(t, err)
		line(shown)
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

// restoreStream opens a new store that is restored from a backup.
func restoreStream(t *testing.T, backup *bytes.Buffer, o *holdfast.Options) (*holdfast.Store, transfer.BackupReport) {
	t.Helper()
	restored, err := holdfast.Create(t.Context(), filepath.Join(t.TempDir(), "restored"), o)
	mustDo(t, err)
	t.Cleanup(func() { restored.Close() })
	r, err := transfer.Restore(t.Context(), backup, restored, transfer.Options{})
	mustDo(t, err)
	if v, err := filestore.Of(restored).Verify(t.Context(), filestore.VerifyOptions{}); err != nil || !v.OK || v.Processing != 0 {
		t.Errorf("got %+v, %v; want no faults or leases", v, err)
	}
	return restored, r
}

// restoredCopy backs s up and opens the restored store.
func restoredCopy(t *testing.T, s *holdfast.Store) (restored *holdfast.Store, b, r transfer.BackupReport) {
	t.Helper()
	var stream bytes.Buffer
	b, err := transfer.Backup(t.Context(), s, &stream, transfer.Options{})
	mustDo(t, err)
	inside := storetest.Inside(s).Options
	restored, r = restoreStream(t, &stream, storetest.Options(seam.Options{Index: inside.Index, Clock: inside.Clock}))
	return restored, b, r
}

// A restored store has the same contents, imports and settings, and a new ID. It
// refuses old receipts and delivers their messages again.
func TestBackupAndRestore(t *testing.T) {
	t.Parallel()
	s, dir, out := backupFixture(t, &holdfast.Options{OnDeadOwner: holdfast.AutoRecover})
	ctx := t.Context()
	was := contents(t, s)
	verified, err := filestore.Of(s).Verify(ctx, filestore.VerifyOptions{})
	mustDo(t, err)
	if verified.IndexObjects < 4 || verified.Processing != 3 || verified.Failed != 4 || verified.OpenImports != 1 {
		t.Fatalf("unexpected fixture: %+v", verified)
	}
	before := storetest.TreeOf(t, dir)
	again, b, r := restoredCopy(t, s)
	storetest.Unchanged(t, dir, before)
	if b.Store != s.ID() || b.Pending != verified.Messages || b.Failed != verified.Failed || b.Released != 3 || !reflect.DeepEqual(r, b) {
		t.Errorf("backup: %+v\nrestore: %+v\nverify: %+v", b, r, verified)
	}
	if is := contents(t, again); !slices.Equal(is, was) {
		t.Errorf("restored:\n%s\nwas:\n%s", strings.Join(is, "\n"), strings.Join(was, "\n"))
	}
	imports, err := filestore.Of(s).Imports(ctx)
	mustDo(t, err)
	if got, err := filestore.Of(again).Imports(ctx); err != nil || !slices.Equal(got, imports) || len(got) != 2 {
		t.Errorf("imports: got %+v, %v; want %+v", got, err, imports)
	}
	if got, err := filestore.Of(again).Settings(ctx); err != nil || got.OnDeadOwner != filestore.AutoRecover {
		t.Errorf("settings: %+v, %v", got, err)
	}
	for _, receipt := range out {
		if err := again.Ack(ctx, receipt); !errors.Is(err, queue.ErrInvalidReceipt) {
			t.Errorf("ack by a receipt of the copied store: %v", err)
		}
		d, err := again.Load(ctx, receipt.Queue, receipt.ID, queue.LoadOptions{})
		if err != nil || d.Receipt.Attempt != receipt.Attempt+1 || d.Receipt.Generation != receipt.Generation {
			t.Errorf("claimed again: %+v, %v", d, err)
		}
		mustDo(t, again.Ack(ctx, d.Receipt))
	}
	mustEnqueue(t, again, "mail", small("after"))
	storetest.MustVerify(t, again.Dir())
}

// Only a file store can hold an open import. The others drop finished ones.
func TestRestoreImportsIntoAnotherEngine(t *testing.T) {
	s, _ := storetest.New(t, nil)
	restore := func() error {
		var stream bytes.Buffer
		mustDo(t, second(transfer.Backup(t.Context(), s, &stream, transfer.Options{})))
		return second(transfer.Restore(t.Context(), &stream, memory.New(nil), transfer.Options{}))
	}
	i := storetest.MustImport(t, s, "old", storetest.NamedToken("open"), storetest.ImportedMessage("a", filestore.ImportedPending))
	storetest.WantError(t, "restore", restore(), queue.ErrImporting, "old")
	mustDo(t, i.Close(t.Context()))
	mustDo(t, restore())
}

// A read-only handle can make a backup, which locks objects/ only while it runs.
func TestBackupReadOnly(t *testing.T) {
	_, dir, _ := backupFixture(t, nil)
	o, w := storetest.Watched(t)
	reader, err := holdfast.OpenReadOnly(t.Context(), dir, o)
	mustDo(t, err)
	defer reader.Close()
	before := storetest.TreeOf(t, dir)
	free := true
	mustDo(t, second(transfer.BackupFile(t.Context(), reader, filepath.Join(t.TempDir(), "copy"), transfer.Options{
		Progress: func(transfer.Phase, int64, int64) { free = objectsAreFree(t, dir) },
	})))
	if free || !objectsAreFree(t, dir) {
		t.Errorf("objects/ is free during the backup: %v, and after it: %v", free, objectsAreFree(t, dir))
	}
	storetest.Unchanged(t, dir, before)
	mustDo(t, reader.Close())
	if open := w.Open(); len(open) > 0 {
		t.Errorf("left open: %q", open)
	}
}

// SkipDamaged never reads around a damaged index, or a state that may not last.
func TestBackupRefusesDamagedStore(t *testing.T) {
	s, dir := storetest.New(t, nil)
	mustEnqueue(t, s, "mail", storetest.Smalls(40)...)
	namespace := filepath.Join(dir, disk.NamespaceDir)
	manifest, _ := disktest.Flush(t, namespace)
	backup := func() error {
		reader, err := holdfast.OpenReadOnly(t.Context(), dir, nil)
		if err != nil {
			return err
		}
		defer reader.Close()
		return second(transfer.Backup(t.Context(), reader, io.Discard, transfer.Options{SkipDamaged: true}))
	}
	segments, err := filepath.Glob(filepath.Join(namespace, disk.ObjectsDir, "*", disk.IndexFile))
	mustDo(t, err)
	manifest = filepath.Join(namespace, manifest)
	segments = slices.DeleteFunc(segments, func(file string) bool { return file == manifest })
	flip := func(files []string) {
		for _, file := range files {
			disktest.Rewrite(t, file, func(data []byte) []byte {
				data[max(3, bytes.Index(data, []byte(`"gen"`))-3)] ^= 1 // in a message, if there is one
				return data
			})
		}
	}
	for _, files := range [][]string{{manifest}, segments} {
		flip(files)
		storetest.WantError(t, "backup", backup(), queue.ErrCorrupt, disk.IndexFile)
		flip(files)
	}
	mustDo(t, storetest.LeaveDeadOwner(dir))
	storetest.WantError(t, "backup", backup(), holdfast.ErrStaleLock, "")
	mustDo(t, second(s.Recover(t.Context())))
}

func TestRestoreKeepsBackPressure(t *testing.T) {
	t.Parallel()
	clock := &manualClock{storetest.Epoch}
	o := storetest.Options(seam.Options{Clock: clock})
	s, _ := storetest.New(t, o)
	ctx := t.Context()
	mustEnqueue(t, s, "capped", storetest.Smalls(3)...)
	mustClaim(t, s, "capped", queue.ClaimOptions{})
	mustEnqueue(t, s, "timed", small("waits"), queue.Message{ID: "expires", Payload: []byte("1"), TTL: time.Minute})
	for _, group := range []string{"timed", "indefinite"} {
		mustEnqueue(t, s, "groups", queue.Message{ID: group, Payload: []byte("1"), Group: group})
	}
	mustDo(t, s.Configure(ctx, "capped", queue.ConfigureOptions{MaxPending: new(1)}),
		s.Pause(ctx, "timed", queue.PauseOptions{For: time.Hour}),
		s.Pause(ctx, "groups", queue.PauseOptions{Group: "timed", For: time.Hour}),
		s.Pause(ctx, "groups", queue.PauseOptions{Group: "indefinite"}))

	restored, _, _ := restoredCopy(t, s)
	wantClaims := func(name string, want ...string) {
		t.Helper()
		claimed, err := restored.Claim(ctx, name, queue.ClaimOptions{Max: 9})
		mustDo(t, err)
		var got []string
		for _, d := range claimed.Deliveries {
			got = append(got, d.Receipt.ID)
		}
		if !slices.Equal(got, want) {
			t.Errorf("claimed %q from %s, want %q", got, name, want)
		}
	}

	if _, err := restored.Enqueue(ctx, "capped", small("more")); !errors.Is(err, queue.ErrQueueFull) {
		t.Errorf("enqueue above the cap: %v", err)
	}
	if n := len(mustClaim(t, restored, "capped", queue.ClaimOptions{Max: 9})); n != 3 {
		t.Errorf("%d messages in the capped queue, want 3", n)
	}
	clock.Wall = clock.Wall.Add(time.Hour - time.Millisecond)
	wantClaims("timed")
	wantClaims("groups")
	clock.Wall = clock.Wall.Add(time.Millisecond)
	wantClaims("timed", "waits")
	wantClaims("groups", "timed")
}

// Released messages keep their order, and their next fences exceed the old ones.
func TestRestoreManyLeases(t *testing.T) {
	t.Parallel()
	s, _ := storetest.New(t, storetest.Options(seam.Options{Index: index.TinyConfig}))
	messages := storetest.Smalls(200)
	for i := range messages {
		messages[i].Key = fmt.Sprint(i % 150)
	}
	mustEnqueue(t, s, "mail", messages...)
	before := mustClaim(t, s, "mail", queue.ClaimOptions{Max: 200})
	restored, _, r := restoredCopy(t, s)
	if size := len(storetest.MustRead(t, filepath.Join(restored.Dir(), disk.NamespaceDir, disk.StateFile))); size > 8<<10 {
		t.Errorf("state.json has %d bytes", size)
	}
	after := mustClaim(t, restored, "mail", queue.ClaimOptions{Max: 200, WithoutHolder: true})
	if r.Released != 150 || len(after) != 150 {
		t.Fatalf("released %d and claimed %d, want 150", r.Released, len(after))
	}
	for i, d := range after {
		if d.Receipt.ID != before[i].Receipt.ID || d.Attempt() != 2 || d.Failures != 0 || d.Fence <= before[i].Fence+1<<32 {
			t.Fatalf("got %+v after %+v", d, before[i])
		}
	}
}

// The messages that an interrupted removal has not reached count as removed. A
// lease that the restore releases must survive a Clear of pending messages.
func TestRestoreFinishesRemoval(t *testing.T) {
	t.Parallel()
	for removal, want := range map[core.Removal]struct{ messages, failed int64 }{
		"pending": {2, 1}, "live": {0, 1}, "queue": {0, 0},
	} {
		t.Run(string(removal), func(t *testing.T) {
			s, dir := storetest.New(t, nil)
			messages := storetest.Smalls(600) // more than one removal step
			mustEnqueue(t, s, "mail", messages[:10]...)
			mustEnqueue(t, s, "mail", messages[10:]...)
			claimed := mustClaim(t, s, "mail", queue.ClaimOptions{Max: 3})
			mustDo(t, second(s.Fail(t.Context(), claimed[0].Receipt, queue.FailOptions{})))
			disktest.EditRecord(t, filepath.Join(dir, disk.NamespaceDir), "queue mail", func(q *core.Queue) { q.Removal = removal })
			restored, b, r := restoredCopy(t, s)
			if b.Pending != want.messages || b.Failed != want.failed || r.Pending != want.messages || r.Failed != want.failed {
				t.Errorf("backup %+v, restored %+v; want %+v", b, r, want)
			}
			mustDo(t, core.FinishRemoval(t.Context(), storetest.Inside(s).Backend, "mail"))
			if got, want := contents(t, restored), contents(t, s); !slices.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

// The first reap after a restore ends a child that was cancelled while running. Its parent fails,
// under a name that an unfinished removal in another queue has to free first.
func TestRestoreEndsCancelledChild(t *testing.T) {
	s, dir := storetest.New(t, nil)
	ctx := t.Context()
	storetest.WithFlow(t, nil, s)
	mustEnqueue(t, s, "other", small("parent"))
	mustDo(t, second(s.Fail(ctx, mustClaim(t, s, "other", queue.ClaimOptions{})[0].Receipt, queue.FailOptions{})),
		second(s.Cancel(ctx, queue.Ref{Queue: "mail", ID: "a"})))
	disktest.EditRecord(t, filepath.Join(dir, disk.NamespaceDir), "queue other", func(q *core.Queue) { q.Removal = "queue" })
	restored, _, r := restoredCopy(t, s)
	mustDo(t, second(restored.Reap(ctx, queue.ReapOptions{})))
	got, err := restored.Outcome(ctx, queue.Ref{Queue: "parents", ID: "parent"})
	if err != nil || got.FailedName != "parent" {
		t.Errorf("restored %+v with the parent %+v, %v", r, got, err)
	}
}

func TestPublicVerify(t *testing.T) {
	ctx, dir := t.Context(), filepath.Join(t.TempDir(), "store")
	s, err := holdfast.Create(ctx, dir, nil)
	mustDo(t, err)
	defer s.Close()
	mustEnqueue(t, s, "mail", small("a"))
	mustDo(t, s.Verify(ctx))

	payloads, _ := filepath.Glob(filepath.Join(dir, "*", "objects", "*", "payload.json"))
	if len(payloads) != 1 {
		t.Fatalf("the store has the payloads %q, want one", payloads)
	}
	mustDo(t, os.Remove(payloads[0]))
	if err := s.Verify(ctx); !errors.Is(err, queue.ErrCorrupt) || !strings.Contains(err.Error(), "payload.json") {
		t.Errorf("got %v, want ErrCorrupt that names the file", err)
	}
}

// withNotes gives a queue settings, a periodic message, outcomes, a unique key
// and a flow whose child b is still pending.
func withNotes(t testing.TB, s *holdfast.Store, name string) {
	ctx := t.Context()
	mustDo(t, s.Configure(ctx, name, storetest.EverySetting), second(s.SetPeriodic(ctx, storetest.EveryMinute(name))),
		second(s.Update(ctx, storetest.FlowTo(name))), second(s.Enqueue(ctx, name, storetest.WithEveryOption)))
	for _, d := range mustClaim(t, s, name, queue.ClaimOptions{Max: 2, WithoutHolder: true}) {
		mustDo(t, second(s.Update(ctx, queue.AckChange{Receipt: d.Receipt, Result: []byte(`{"sent":true}`)})))
	}
	again := storetest.WithEveryOption
	again.Unique = "another"
	mustEnqueue(t, s, name, again)
	mustDo(t, second(s.Cancel(ctx, queue.Ref{Queue: name, ID: again.ID})))
	mustEnqueue(t, s, name, again)
}
