//go:build unix

package holdfast

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// What comes back is what was copied: every message, its payload, its generation and its
// place, counters, pauses, cursors and imports. What was claimed is due again, its attempt
// excused; no receipt of before is good; the store is another one.
//PORT func TestBackupAndRestore(t *testing.T) {
//PORT 	t.Parallel()
//PORT 	for _, form := range backupForms {
//PORT 		t.Run(form.name, func(t *testing.T) {
//PORT 			s, dir, out := backupScene(t, nil)
//PORT 			ctx := t.Context()
//PORT 			copied, to := filepath.Join(t.TempDir(), "copy"), filepath.Join(t.TempDir(), "restored")
//PORT 			was := contents(t, s)
//PORT 			verified, err := s.Verify(ctx, VerifyOptions{})
//PORT 			mustDo(t, err)
//PORT 			if verified.Runs < 10 || verified.Processing != 3 || verified.Failed != 4 || verified.OpenImports != 1 {
//PORT 				t.Fatalf("the scene is not what it was meant to be: %+v", verified)
//PORT 			}
//PORT 			before := treeOf(t, dir)
//PORT 			b, err := form.backup(ctx, s, copied, BackupOptions{})
//PORT 			mustDo(t, err)
//PORT 			unchanged(t, dir, before)
//PORT 			if b.Store != s.ID() || b.Revision != verified.Revision || b.Messages != verified.Messages || b.Failed != verified.Failed || b.Files != verified.Objects+2 {
//PORT 				t.Errorf("backup: %+v\nverify: %+v", b, verified)
//PORT 			}
//PORT 			o := &Options{clock: s.clock, index: index.TinyConfig}
//PORT 			set := ownHolders(&o)
//PORT 			r, err := form.restore(ctx, copied, to, o, RestoreOptions{})
//PORT 			mustDo(t, err)
//PORT 			want := Restored{
//PORT 				Store: r.Store, Revision: b.Revision + 1, CopyOf: s.ID(), CopyRevision: b.Revision, Messages: b.Messages, Failed: b.Failed,
//PORT 				Returned: 3, OpenImports: 1, Objects: verified.Objects, PayloadBytes: verified.PayloadBytes,
//PORT 			}
//PORT 			if r != want || r.Store == s.ID() {
//PORT 				t.Errorf("restored %+v, want %+v", r, want)
//PORT 			}
//PORT 			again, err := Open(ctx, to, o)
//PORT 			mustDo(t, err)
//PORT 			defer set.die()
//PORT 			defer again.Close()
//PORT 			if is := contents(t, again); !slices.Equal(is, was) {
//PORT 				t.Errorf("restored:\n%s\nwas:\n%s", strings.Join(is, "\n"), strings.Join(was, "\n"))
//PORT 			}
//PORT 			if again.ID() != r.Store {
//PORT 				t.Errorf("the store's id is %s, told was %s", again.ID(), r.Store)
//PORT 			}
//PORT 			mustVerify(t, to)
//PORT 			restoredState(t, stateIn(t, dir), stateIn(t, to))
//PORT 			for _, receipt := range out {
//PORT 				if err := again.Ack(ctx, receipt); !errors.Is(err, queue.ErrInvalidReceipt) {
//PORT 					t.Errorf("ack by a receipt of the copied store: %v", err)
//PORT 				}
//PORT 				d, err := again.Load(ctx, receipt.Queue, receipt.ID, queue.LoadOptions{})
//PORT 				if err != nil || d.Receipt.Attempt != receipt.Attempt+1 || d.Receipt.Generation != receipt.Generation {
//PORT 					t.Errorf("claimed again: %+v, %v", d, err)
//PORT 				}
//PORT 				mustDo(t, again.Ack(ctx, d.Receipt))
//PORT 			}
//PORT 			mustEnqueue(t, again, "mail", small("after"))
//PORT 			mustVerify(t, to)
//PORT 		})
//PORT 	}
//PORT }

// restoredState compares what no call shows.
//PORT func restoredState(t *testing.T, was, is *state) {
//PORT 	t.Helper()
//PORT 	if is.fence != was.fence+restoredFence || is.commit == was.commit || is.settings != was.settings {
//PORT 		t.Errorf("fence %d → %d, settings %+v → %+v", was.fence, is.fence, was.settings, is.settings)
//PORT 	}
//PORT 	for i, q := range is.queues {
//PORT 		if q.next != was.queues[i].next || q.cursor != was.queues[i].cursor {
//PORT 			t.Errorf("queue %s: %+v, was %+v", q.name, q, was.queues[i])
//PORT 		}
//PORT 		for _, s := range q.slots {
//PORT 			before, _ := was.queues[i].find(s.id)
//PORT 			if s.claimed == nil {
//PORT 				continue
//PORT 			}
//PORT 			c, old := s.claimed, before.claimed
//PORT 			wantExcused := old.excused
//PORT 			if old.returned == leased {
//PORT 				wantExcused++
//PORT 			}
//PORT 			if c.returned == leased || c.lease != (lease{}) || c.attempts != old.attempts || c.excused != wantExcused || c.lapses != old.lapses {
//PORT 				t.Errorf("%s: %+v, was %+v", s.id, c, old)
//PORT 			}
//PORT 		}
//PORT 	}
//PORT }

// A copy is of one revision: what is done while it is taken is not in it, in no part. The
// lock is free meanwhile, and nothing is collected.
func TestBackupBesideWork(t *testing.T) {
	t.Parallel()
	for _, form := range backupForms {
		t.Run(form.name, func(t *testing.T) {
			s, dir, out := backupScene(t, nil)
			was := contents(t, s)
			calls := 0
			copied, to := filepath.Join(t.TempDir(), "copy"), filepath.Join(t.TempDir(), "restored")
			_, err := form.backup(t.Context(), s, copied, BackupOptions{Progress: func(done, total int64) {
				calls++
				mustEnqueue(t, s, "mail", queue.Message{Payload: []byte(`"new"`)})
				if calls == 1 {
					mustDo(t, s.Ack(t.Context(), out[0]))
					_, err := s.Clear(t.Context(), "mail", queue.ClearOptions{})
					mustDo(t, err)
				}
				if objectsAreFree(t, dir) {
					t.Error("a collection could begin while a copy is taken")
				}
				if done > total {
					t.Errorf("progress: %d of %d", done, total)
				}
			}})
			mustDo(t, err)
			if calls < 20 || !objectsAreFree(t, dir) {
				t.Errorf("%d files; objects/ is free: %v", calls, objectsAreFree(t, dir))
			}
			o := &Options{clock: s.clock}
			_, err = form.restore(t.Context(), copied, to, o, RestoreOptions{})
			mustDo(t, err)
			again, err := OpenReadOnly(t.Context(), to, o)
			mustDo(t, err)
			defer again.Close()
			if is := contents(t, again); !slices.Equal(is, was) {
				t.Errorf("restored:\n%s\nwas:\n%s", strings.Join(is, "\n"), strings.Join(was, "\n"))
			}
		})
	}
}

// Copies that are taken while others move messages on, each by one commit, have every
// message once.
//PORT func TestBackupOfAStoreAtWork(t *testing.T) {
//PORT 	t.Parallel()
//PORT 	s, _ := newTestStore(t, nil)
//PORT 	const n = 40
//PORT 	mustEnqueue(t, s, "a", smalls(n)...)
//PORT 	ctx := t.Context()
//PORT 	stop, stopped, moved := make(chan struct{}), make(chan error, 1), make(chan struct{}, 1)
//PORT 	go func() {
//PORT 		from, to := "a", "b"
//PORT 		for {
//PORT 			select {
//PORT 			case <-stop:
//PORT 				stopped <- nil
//PORT 				return
//PORT 			default:
//PORT 			}
//PORT 			c, err := s.Claim(ctx, from, queue.ClaimOptions{WithoutHolder: true})
//PORT 			if err != nil {
//PORT 				stopped <- err
//PORT 				return
//PORT 			}
//PORT 			if len(c.Deliveries) == 0 {
//PORT 				from, to = to, from
//PORT 				continue
//PORT 			}
//PORT 			d := c.Deliveries[0]
//PORT 			_, err = s.Update(ctx, queue.AckChange{Receipt: d.Receipt}, queue.EnqueueChange{Queue: to, Message: queue.Message{ID: d.Receipt.ID, Payload: d.Payload}})
//PORT 			if err != nil {
//PORT 				stopped <- err
//PORT 				return
//PORT 			}
//PORT 			select {
//PORT 			case moved <- struct{}{}:
//PORT 			default:
//PORT 			}
//PORT 		}
//PORT 	}()
//PORT 	last := uint64(0)
//PORT 	for i := range 5 {
//PORT 		for range 2 { // the first may be of before the copy that was taken last
//PORT 			select {
//PORT 			case <-moved:
//PORT 			case err := <-stopped:
//PORT 				t.Fatal(err)
//PORT 			}
//PORT 		}
//PORT 		copied, to := filepath.Join(t.TempDir(), "copy"), filepath.Join(t.TempDir(), "restored")
//PORT 		b, err := s.Backup(ctx, copied, BackupOptions{})
//PORT 		mustDo(t, err)
//PORT 		r, err := Restore(ctx, copied, to, nil, RestoreOptions{})
//PORT 		mustDo(t, err)
//PORT 		if r.Messages != n || i > 0 && b.Revision <= last {
//PORT 			t.Errorf("copy of revision %d: %+v; the one before was of %d", b.Revision, r, last)
//PORT 		}
//PORT 		last = b.Revision
//PORT 		ids := map[string]bool{}
//PORT 		for _, q := range stateIn(t, to).queues {
//PORT 			for _, s := range q.slots {
//PORT 				ids[s.id] = true
//PORT 			}
//PORT 		}
//PORT 		if len(ids) != n {
//PORT 			t.Errorf("%d IDs, want %d", len(ids), n)
//PORT 		}
//PORT 	}
//PORT 	close(stop)
//PORT 	mustDo(t, <-stopped)
//PORT }

// What cannot be copied is told, by its name; nothing of it counts as a copy.
func TestBackupRefuses(t *testing.T) {
	t.Parallel()
	payload := func(t *testing.T, dir, id string) string {
		return filepath.Join(dir, disk.NamespaceDir, disk.ObjectsDir, objectOf(t, dir, id), disk.PayloadFile)
	}
	for _, c := range []struct {
		name  string
		spoil func(t *testing.T, s *Store, dir, to string)
		to    func(dir, to string) string
		want  error
		names string
	}{
		{name: "something there", spoil: func(t *testing.T, _ *Store, _, to string) {
			mustDo(t, os.Mkdir(to, 0o700), os.WriteFile(filepath.Join(to, "notes.txt"), nil, 0o600))
		}, want: ErrNotEmpty, names: "notes.txt"},
		{name: "a directory that others write", spoil: func(t *testing.T, _ *Store, _, to string) {
			mustDo(t, os.Mkdir(to, 0o700), os.Chmod(to, 0o777))
		}, want: ErrUnsafe, names: "0777"},
		{name: "the store's own directory", to: func(dir, _ string) string { return dir }, want: queue.ErrInvalid, names: "elsewhere"},
		{name: "inside of the store", to: func(dir, _ string) string { return filepath.Join(dir, "copy") }, want: queue.ErrInvalid, names: "elsewhere"},
		{name: "inside of a directory of the store", to: func(dir, _ string) string { return filepath.Join(dir, disk.NamespaceDir, disk.ObjectsDir, "copy") }, want: queue.ErrInvalid, names: "elsewhere"},
		{name: "a link to the store", spoil: func(t *testing.T, _ *Store, dir, to string) { mustDo(t, os.Symlink(dir, to)) }, want: queue.ErrInvalid, names: "elsewhere"},
		{name: "behind a link into the store", spoil: func(t *testing.T, _ *Store, dir, to string) {
			mustDo(t, os.Symlink(filepath.Join(dir, disk.NamespaceDir), to))
		}, to: func(_, to string) string { return filepath.Join(to, "copy") }, want: queue.ErrInvalid, names: "elsewhere"},
		{name: "above a link into the store", spoil: func(t *testing.T, _ *Store, dir, to string) {
			mustDo(t, os.Symlink(filepath.Join(dir, disk.NamespaceDir, disk.ObjectsDir), to))
		}, to: func(_, to string) string { return to + "/../other" }},
		{name: "a link that leads nowhere", spoil: func(t *testing.T, _ *Store, dir, to string) {
			mustDo(t, os.Symlink(filepath.Join(dir, "copy"), to))
		}, want: os.ErrNotExist},
		{name: "a writer that did not finish", spoil: func(t *testing.T, _ *Store, dir, _ string) { mustDo(t, leaveDeadOwner(dir)) }, want: ErrStaleLock},
		{name: "a payload altered", spoil: func(t *testing.T, _ *Store, dir, _ string) {
			mustDo(t, os.WriteFile(payload(t, dir, "a"), []byte(`{"n":9999}`), 0o600))
		}, want: queue.ErrDamaged, names: "mail/a"},
		{name: "a payload gone", spoil: func(t *testing.T, _ *Store, dir, _ string) { mustDo(t, os.Remove(payload(t, dir, "a"))) }, want: queue.ErrDamaged, names: "missing"},
		{name: "no parent", to: func(_, to string) string { return filepath.Join(to, "x", "y") }, want: os.ErrNotExist},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir, to := filepath.Join(t.TempDir(), "store"), filepath.Join(t.TempDir(), "copy")
			s, err := Create(t.Context(), dir, nil)
			mustDo(t, err)
			defer s.Close()
			mustEnqueue(t, s, "mail", small("a"))
			mustEnqueue(t, s, "mail", small("b"))
			if c.spoil != nil {
				c.spoil(t, s, dir, to)
			}
			if c.to != nil {
				to = c.to(dir, to)
			}
			_, err = s.Backup(t.Context(), to, BackupOptions{})
			if c.want == nil { // what is written to is what was looked at: the path is read by its names
				mustDo(t, err)
				return
			}
			refusal(t, "backup", err, c.want, c.names)
			if !objectsAreFree(t, dir) {
				t.Error("collections are kept out")
			}
			if _, err := os.Lstat(filepath.Join(to, disk.ManifestFile)); err == nil {
				t.Error("there is a manifest")
			}
			if _, err := Restore(t.Context(), to, dir+"-restored", nil, RestoreOptions{}); err == nil {
				t.Error("it can be restored")
			}
		})
	}
}

// A damaged run stops a backup, and is named.
//PORT func TestBackupOfADamagedRun(t *testing.T) {
//PORT 	dir, runs := deepIn(t, 40)
//PORT 	path := filepath.Join(dir, namespaceDir, filepath.FromSlash(runPath(runs[0].name)))
//PORT 	mustDo(t, os.WriteFile(path, []byte("{}"), 0o600))
//PORT 	s, err := OpenReadOnly(t.Context(), dir, nil)
//PORT 	mustDo(t, err)
//PORT 	defer s.Close()
//PORT 	_, err = s.Backup(t.Context(), dir+"-copy", BackupOptions{})
//PORT 	refusal(t, "backup", err, ErrCorrupt, runPath(runs[0].name))
//PORT }

// A handle that was opened for looking copies too, and changes nothing. The copy is no store.
func TestBackupByALook(t *testing.T) {
	s, dir, _ := backupScene(t, nil)
	o, w := watched(t)
	look, err := OpenReadOnly(t.Context(), dir, o)
	mustDo(t, err)
	defer look.Close()
	before := treeOf(t, dir)
	copied := filepath.Join(t.TempDir(), "copy")
	b, err := look.Backup(t.Context(), copied, BackupOptions{})
	mustDo(t, err)
	unchanged(t, dir, before)
	if time.Until(b.Taken) > time.Minute || b.Store != s.ID() {
		t.Errorf("%+v", b)
	}
	_, err = Open(t.Context(), copied, nil)
	refusal(t, "open", err, ErrNoStore, "copy")
	mustDo(t, look.Close())
	if open := w.Open(); len(open) > 0 {
		t.Errorf("left open: %q", open)
	}
}
