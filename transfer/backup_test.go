//go:build unix

package transfer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/everyfield"
	"example.com/holdfast/internal/enginetest/redistest"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

func backupOf(s store, o Options) []byte {
	var b bytes.Buffer
	must(Backup(ctx, s, &b, o))
	return b.Bytes()
}

func restoreInto(s store, backup []byte, o Options) store {
	must(Restore(ctx, bytes.NewReader(backup), s, o))
	return s
}

// Each engine's backup goes into the next engine, so each is read and written.
func TestBackupIntoAnotherEngine(t *testing.T) {
	for i, engine := range engines {
		next := engines[(i+1)%len(engines)]
		t.Run(engine+" to "+next, func(t *testing.T) {
			source, destination := creator(t, engine), creator(t, next)
			from, to := fill(source()), destination()
			var b bytes.Buffer
			written := must(Backup(ctx, from, &b, small))
			restored := must(Restore(ctx, bytes.NewReader(b.Bytes()), to, small))
			if want := (Totals{Queues: 4, Pending: 16, Released: 2, Failed: 3, PayloadBytes: 14*59 + 5}); written.Totals != want || !reflect.DeepEqual(restored, written) {
				t.Errorf("wrote %+v and restored %+v, want %+v", written, restored, want)
			}
			wantCopy(t, from, to)
			old, next := must(from.Load(ctx, "mail", "z", queue.LoadOptions{})), must(to.Load(ctx, "mail", "z", queue.LoadOptions{}))
			if next.Fence != old.Fence+fenceGap {
				t.Errorf("the fence is %d after %d", next.Fence, old.Fence)
			}
			wantError(t, errOf(Restore(ctx, &b, to, small)), queue.ErrNotEmpty)

			from = source()
			past := fillFeatures(from)
			wantFeatures(t, from, restoreInto(destination(), backupOf(from, Options{}), Options{}), past)
		})
	}
}

func TestEveryFieldIsBackedUp(t *testing.T) {
	for _, m := range everyfield.Messages(t, time.Now()) {
		now := time.Now().Truncate(time.Millisecond)
		options := &memory.Options{Now: func() time.Time { return now }}
		from, to := memory.New(options), memory.New(options)
		must(from.Enqueue(ctx, "mail", m))
		restoreInto(to, backupOf(from, Options{}), Options{})
		everyfield.Check(t, to, "mail", m, func(d time.Duration) { now = now.Add(d) })
	}
}

// Changes that are committed while a backup is being written are not in it.
func TestBackupIsOneSnapshot(t *testing.T) {
	for _, engine := range []string{"memory", "file", "sqlite"} {
		t.Run(engine, func(t *testing.T) {
			from := fill(creator(t, engine)())
			want := dump(restoreInto(memory.New(nil), backupOf(from, Options{}), Options{}))
			pages := 0
			backup := backupOf(from, Options{pageSize: 3, Progress: func(Phase, int64, int64) {
				pages++
				enqueue(from, "mail", fmt.Sprint("new", pages), "", 0)
				drain(from)
				must(from.DeleteQueue(ctx, "mail/out"))
				if _, err := from.CollectGarbage(ctx); !errors.Is(err, holdfast.ErrDeferred) {
					check(err)
				}
			}})
			if got := dump(restoreInto(memory.New(nil), backup, Options{})); got != want || pages < 5 {
				t.Errorf("after %d pages got\n%s\nwant\n%s", pages, got, want)
			}
		})
	}
}

func TestRedisMustNotChangeDuringBackup(t *testing.T) {
	from := fill(creator(t, "redis")())
	drain(from)
	must(from.Reap(ctx, queue.ReapOptions{}))
	idleWorker := func(Phase, int64, int64) {
		for _, name := range []string{"mail", "mail/out", "drained", "unknown"} {
			if c := must(from.Claim(ctx, name, queue.ClaimOptions{})); len(c.Deliveries) > 0 {
				t.Fatalf("%s is not idle", name)
			}
		}
		must(from.Reap(ctx, queue.ReapOptions{}))
		must(from.CollectGarbage(ctx))
		short, cancel := context.WithTimeout(ctx, 20*time.Millisecond) // it would wait for ever
		defer cancel()
		_, _ = from.Wait(short, queue.WaitOptions{Queues: []string{"mail"}})
	}
	backupOf(from, Options{pageSize: 3, Progress: idleWorker})

	var partial bytes.Buffer
	_, err := Backup(ctx, from, &partial, during(Copying, func() { enqueue(from, "mail", "0", "", 0) }))
	wantError(t, err, ErrSourceChanged)
	wantError(t, errOf(Restore(ctx, &partial, memory.New(nil), Options{})), ErrBackup)
}

// The snapshot finishes a removal, whose effect on other queues an export cannot show.
func TestBackupDuringRemoval(t *testing.T) {
	for _, engine := range []string{"memory", "file", "sqlite"} {
		t.Run(engine, func(t *testing.T) {
			flow, from := memory.New(nil), creator(t, engine)()
			child := queue.Flow{Queue: "jobs", Message: queue.Message{ID: "child", Payload: one}}
			must(flow.Update(ctx, queue.Flow{Queue: "parents", Message: queue.Message{ID: "parent", Payload: one}, Children: []queue.Flow{child}}))
			records := must(side(flow).Export(ctx, "", 100)).Records
			for i, r := range records {
				if q, ok := r.Value.(core.Queue); ok && r.Key == "queue jobs" {
					q.Removal = "pending"
					records[i].Value = q
				}
			}
			check(side(from).Import(ctx, "", "", append(records, core.Record{Key: "note jobs removal", Value: core.RemovalNote{Expires: 1}})))
			before := must(side(from).Export(ctx, "", 1)).Revision

			to := restoreInto(memory.New(nil), backupOf(from, Options{pageSize: 1}), Options{})
			if got := must(to.Outcome(ctx, queue.Ref{Queue: "parents", ID: "parent"})); got.State != queue.Failed {
				t.Errorf("the parent is %s", got.State)
			}
			if must(side(from).Export(ctx, "", 1)).Revision != before {
				t.Error("the backup changed its source")
			}
		})
	}
}

// Each run is killed one commit later, and finds what the run before it left.
func TestInterruptedRestore(t *testing.T) {
	forEngines(t, func(t *testing.T, create func() store) {
		from, to := fill(memory.New(nil)), create()
		backup, o := backupOf(from, Options{}), Options{pageSize: 12}.withDefaults()
		for n := 1; ; n++ {
			_, err := restore(ctx, bytes.NewReader(backup), killedAfter(to, n), o)
			if err == nil || must(side(to).Export(ctx, "", 1)).Marker == "" {
				if n < 5 {
					t.Errorf("open after %d commits", n)
				}
				break
			}
			wantError(t, err, errKilled)
			wantClosed(t, to)
		}
		wantCopy(t, from, to)
	})
}

func TestStoreForRestoreStartsClosed(t *testing.T) {
	for engine, url := range map[string]func(t *testing.T) string{
		"file":   func(t *testing.T) string { return filepath.Join(t.TempDir(), "store") },
		"sqlite": func(t *testing.T) string { return "sqlite:" + filepath.Join(t.TempDir(), "store") },
		"redis":  func(t *testing.T) string { return redistest.Start(t, redistest.Options{}).URL("store") },
	} {
		t.Run(engine, func(t *testing.T) {
			to := must(storeurl.Create(ctx, url(t), &storeurl.Options{ForRestore: true}))
			defer to.Close()
			wantClosed(t, to)
			must(restoreInto(to, backupOf(memory.New(nil), Options{}), Options{}).Status(ctx, queue.StatusOptions{}))
		})
	}
}

func TestRestoreReadErrorIsNotABadBackup(t *testing.T) {
	backup := backupOf(fill(memory.New(nil)), Options{})
	for n := 0; n <= len(backup); n += max(1, min(97, len(backup)-n)) {
		_, err := Restore(ctx, io.MultiReader(bytes.NewReader(backup[:n]), iotest.ErrReader(syscall.EIO)), memory.New(nil), Options{})
		if !errors.Is(err, syscall.EIO) || errors.Is(err, ErrBackup) {
			t.Fatalf("after %d bytes: %v", n, err)
		}
	}
}

func TestRestoreChecksRecordsAgainstEachOther(t *testing.T) {
	// forged returns a backup with these sequence numbers, of which 7 was never issued.
	forged := func(seqs ...uint64) io.Reader {
		var b bytes.Buffer
		w := must(newBackupWriter(&b, backupHeader{Store: "forged"}))
		for i, seq := range seqs {
			id := string(rune('a' + i))
			m := &core.Message{Generation: id, Seq: seq, State: queue.Ready, Payload: &core.Payload{Data: one}}
			check(w.Write(backupEntry{Record: core.Record{Key: "slot q " + id, Value: core.Slot{Pending: m}}}))
		}
		q := core.Queue{Next: 7}
		q.Counters.Enqueued = uint64(len(seqs))
		check(w.Write(backupEntry{Record: core.Record{Key: "queue q", Value: q}}))
		check(w.Close(backupEnd{}))
		return &b
	}
	forEngines(t, func(t *testing.T, create func() store) {
		to := create()
		wantError(t, errOf(Restore(ctx, forged(7), to, Options{})), ErrBackup)
		wantClosed(t, to)
		wantError(t, errOf(Restore(ctx, forged(3, 3), to, Options{})), ErrBackup)
		wantClosed(t, to)
		restoreInto(to, backupOf(fill(memory.New(nil)), Options{}), Options{})
	})
}

// The Unwrap of every engine leads to its own type, and so to its records.
func TestWrappedStoreOfEveryEngine(t *testing.T) {
	type wrapper struct{ queue.Store }
	forEngines(t, func(t *testing.T, create func() store) {
		from, to := create(), create()
		if got := (wrapper{from}).Unwrap(); got != from {
			t.Errorf("Unwrap returned a %T, want the %T", got, from)
		}
		enqueue(from, "mail", "a", "", 0)
		must(Copy(ctx, wrapper{from}, wrapper{to}, Options{}))
		wantCopy(t, from, to)
	})
}

// An opaqueStore hides its engine.
type opaqueStore struct{ queue.Store }

func (s opaqueStore) Unwrap() queue.Store { return s }

func TestStoreWithoutAnEngineIsRefused(t *testing.T) {
	wantError(t, errOf(Backup(ctx, opaqueStore{memory.New(nil)}, io.Discard, Options{})), queue.ErrInvalid)
}

func TestBackupFileOverwritesNothing(t *testing.T) {
	from, dir := fill(creator(t, "file")()).(*holdfast.Store), t.TempDir()
	check(os.WriteFile(dir+"/used", one, 0o600))
	check(os.WriteFile(dir+"/crashed"+partialSuffix, one, 0o600))
	check(os.Symlink(from.Dir(), dir+"/link"))
	check(os.Symlink(from.Dir()+"/new", dir+"/dangling"))
	for path, want := range map[string]error{
		dir + "/used": queue.ErrExists, dir + "/dangling": queue.ErrExists, dir + "/link": queue.ErrExists,
		dir + "/link/new": queue.ErrInvalid, from.Dir() + "/new": queue.ErrInvalid,
		dir + "/no/parent": fs.ErrNotExist, dir + "/crashed": nil,
		dir + "/directory/": queue.ErrInvalid, "": queue.ErrInvalid,
	} {
		wantError(t, errOf(BackupFile(ctx, from, path, Options{})), want)
	}
	must(BackupFile(ctx, from, dir+"/raced", during(Copying, func() {
		wantError(t, errOf(BackupFile(ctx, from, dir+"/raced", Options{})), queue.ErrExists)
	})))
	_, err := BackupFile(ctx, from, dir+"/taken", during(Copying, func() { check(os.WriteFile(dir+"/taken", one, 0o600)) }))
	wantError(t, err, queue.ErrExists)

	if got := string(must(os.ReadFile(dir+"/used"))) + string(must(os.ReadFile(dir+"/taken"))); got != "11" {
		t.Errorf("the files now hold %q", got)
	}
	if left := must(filepath.Glob(dir + "/*" + partialSuffix)); left != nil {
		t.Errorf("left %q", left)
	}
	if mode := must(os.Stat(dir + "/raced")).Mode(); mode != 0o600 {
		t.Errorf("the mode is %v", mode)
	}
}

// A store of 23 MiB passes through each engine while the live heap grows by half that at most.
func TestMemoryIsBounded(t *testing.T) {
	if testrun.RaceDetector() {
		t.Skip("the race detector makes this slow and adds nothing")
	}
	const messages, size, limit = 400, 60 << 10, 12 << 20
	path := filepath.Join(t.TempDir(), "backup")
	file := must(os.Create(path))
	defer file.Close()
	w := must(newBackupWriter(file, backupHeader{Store: "generated"}))
	payload := &core.Payload{Data: fmt.Appendf(nil, "%q", strings.Repeat("x", size))}
	for i := range uint64(messages) {
		m := &core.Message{Generation: fmt.Sprint("g", i), Seq: i, State: queue.Ready, EnqueuedAt: 1, Payload: payload}
		check(w.Write(backupEntry{Record: core.Record{Key: fmt.Sprintf("slot q m%05d", i), Value: core.Slot{Pending: m}}}))
	}
	check(w.Write(backupEntry{Record: core.Record{Key: "queue q", Value: core.Queue{Next: messages, Counters: queue.Counters{Enqueued: messages}}}}))
	check(w.Close(backupEnd{}))

	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	for _, engine := range []string{"file", "sqlite", "redis"} {
		t.Run(engine, func(t *testing.T) {
			if engine != "file" {
				testrun.NeedFull(t, "moves 24 MB")
			}
			s := creator(t, engine)()
			var peak int64
			base := heap()
			o := Options{Progress: func(Phase, int64, int64) { peak = max(peak, heap()-base) }}
			must(Restore(ctx, io.NewSectionReader(file, 0, 2*messages*size), s, o))
			restoring := peak
			r := must(Backup(ctx, s, io.Discard, o))
			t.Logf("peak: %d MiB in the restore, %d MiB with the backup", restoring>>20, peak>>20)
			if peak > limit || r.Pending != messages {
				t.Errorf("the heap grew by %d bytes for %d messages", peak, r.Pending)
			}
		})
	}
}
