//go:build unix

package holdfast_test

import (
	"errors"
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

// withNotes gives a queue settings, a periodic message, outcomes, a unique key
// and a flow whose child b is still pending.
func withNotes(t testing.TB, s *holdfast.Store, name string) {
	ctx := t.Context()
	mustDo(t, s.Configure(ctx, name, storetest.EverySetting), second(s.SetPeriodic(ctx, storetest.EveryMinute(name))),
		second(s.EnqueueFlow(ctx, storetest.FlowTo(name))), second(s.Enqueue(ctx, name, storetest.WithEveryOption)))
	for _, d := range mustClaim(t, s, name, queue.ClaimOptions{Max: 2, WithoutHolder: true}) {
		mustDo(t, s.AckWithResult(ctx, d.Receipt, []byte(`{"sent":true}`)))
	}
	again := storetest.WithEveryOption
	again.Unique = "another"
	mustEnqueue(t, s, name, again)
	mustDo(t, second(s.Cancel(ctx, queue.Ref{Queue: name, ID: again.ID})))
	mustEnqueue(t, s, name, again)
}

// Golden stores are complete store directories that earlier builds wrote. With
// -update, TestGolden creates those that are missing and rewrites want.txt. It
// never rewrites a store.
var updateGolden = flag.Bool("update", false, "write the golden stores and their expected output")

const goldenDir = "testdata/golden"

// goldenNow is the time at which tests read the golden stores.
var goldenNow = core.Instant{Wall: time.UnixMilli(1_767_323_045_678), BootID: "6f1c2a34-0d1e-4c55-9a77-2d1b8f0e9c11", Boot: 912_345 * time.Millisecond}

func TestGolden(t *testing.T) {
	for name, build := range map[string]func(*testing.T, *holdfast.Store, *manualClock){
		"busy":        makeBusy,
		"notes":       func(t *testing.T, s *holdfast.Store, _ *manualClock) { withNotes(t, s, "mail") },
		"import-open": func(t *testing.T, s *holdfast.Store, now *manualClock) { makeImport(t, s, now) },
	} {
		t.Run(name, func(t *testing.T) {
			from := filepath.Join(goldenDir, name)
			if _, err := os.Stat(from); err != nil && *updateGolden {
				writeGolden(t, from, build)
			}
			dir := goldenCopy(t, from)
			storetest.MustVerify(t, dir)
			s, err := holdfast.Open(t.Context(), dir, storetest.Options(seam.Options{Clock: storetest.FixedClock{At: goldenNow}, Index: storetest.AlwaysCompact}))
			mustDo(t, err)
			defer s.Close()
			got, file := storetest.MustDump(t, s), filepath.Join(from, "want.txt")
			if *updateGolden {
				mustDo(t, os.WriteFile(file, []byte(got), 0o644))
			}
			if want := string(storetest.MustRead(t, file)); got != want {
				t.Errorf("got\n%swant\n%s", got, want)
			}
			mustEnqueue(t, s, "new", small("a"))
			storetest.MustVerify(t, dir)
		})
	}
}

func TestEarlierLayoutsAreRefused(t *testing.T) {
	for _, name := range []string{"old-plain", "old-spares", "old-index", "old-index-2", "old-index-3", "old-index-4"} {
		t.Run(name, func(t *testing.T) {
			storetest.MustBeRefused(t, goldenCopy(t, filepath.Join(goldenDir, name)), queue.ErrVersion, "before Holdfast 0.1.0")
		})
	}
}

// writeGolden builds a store and copies it without its reserve and garbage.
func writeGolden(t *testing.T, to string, build func(*testing.T, *holdfast.Store, *manualClock)) {
	now := &manualClock{goldenNow}
	now.Wall, now.Boot = now.Wall.Add(-10*time.Minute), now.Boot-10*time.Minute
	s, dir := storetest.New(t, storetest.Options(seam.Options{Clock: now, Index: index.TinyConfig}))
	build(t, s, now)
	mustDo(t, second(filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{})), os.CopyFS(to, os.DirFS(dir)))
	for _, name := range disk.ReserveNames {
		mustDo(t, os.Remove(filepath.Join(to, disk.NamespaceDir, name)))
	}
}

// goldenCopy copies a golden store and restores its modes and empty directories.
func goldenCopy(t *testing.T, from string) string {
	t.Helper()
	dir, at := storetest.CopyOf(t, from)
	mustDo(t, os.RemoveAll(filepath.Join(dir, "want.txt")))
	for _, name := range []string{disk.ObjectsDir, disk.HoldersDir} {
		if err := os.Mkdir(at(name), 0o700); !errors.Is(err, fs.ErrExist) {
			mustDo(t, err)
		}
	}
	return dir
}

// An import that an earlier build left open can be finished.
func TestGoldenImportResumes(t *testing.T) {
	dir := goldenCopy(t, filepath.Join(goldenDir, "import-open"))
	s, err := holdfast.Open(t.Context(), dir, storetest.Options(seam.Options{Clock: storetest.FixedClock{At: goldenNow}}))
	mustDo(t, err)
	i, err := filestore.Of(s).OpenImport(t.Context(), "mail", filestore.ImportToken(storetest.NamedToken("import")))
	mustDo(t, err)
	n, err := i.Add(t.Context(), storetest.ImportedMessage("twice", filestore.ImportedClaimed), storetest.ImportedMessage("new", filestore.ImportedPending), storetest.ImportedMessage("bad", filestore.ImportedFailed))
	if err != nil || n != 1 {
		t.Errorf("added %d, %v; want 1", n, err)
	}
	mustDo(t, i.Close(t.Context()))
	var got []string
	for _, d := range mustClaim(t, s, "mail", queue.ClaimOptions{Max: 100, WithoutHolder: true}) {
		got = append(got, d.Receipt.ID)
		mustDo(t, s.Ack(t.Context(), d.Receipt))
	}
	if want := []string{"old", "both", "twice", "waits", "new"}; !slices.Equal(got, want) {
		t.Errorf("claimed %v, want %v", got, want)
	}
	mustDo(t, s.Close())
	storetest.MustVerify(t, dir)
}

// makeBusy creates messages and queues in every state.
func makeBusy(t *testing.T, s *holdfast.Store, now *manualClock) {
	ctx := t.Context()
	pass := func(d time.Duration) { now.Wall, now.Boot = now.Wall.Add(d), now.Boot+d }
	claim := func(lease time.Duration, label string) queue.Receipt {
		pass(time.Second)
		return mustClaim(t, s, "mail", queue.ClaimOptions{Lease: lease, Label: label})[0].Receipt
	}
	mustEnqueue(t, s, "mail",
		queue.Message{ID: "acked", Payload: []byte(`1`)},
		queue.Message{ID: "failed", Payload: []byte(`{"why":"\ud83d\ude00"}`)},
		queue.Message{ID: "failed-elsewhere", Payload: []byte(`[]`)},
		queue.Message{ID: "overdue", Payload: []byte(`{"chat":9007199254740993}`)},
		queue.Message{ID: "leased", Payload: []byte(`{"a":{"b":[1,2,{"c":null}]}}`)},
		queue.Message{ID: "for-ever", Payload: []byte(`"😀  "`)},
		queue.Message{ID: "replaced", Payload: []byte(`"old"`)},
		queue.Message{ID: "migrated", Payload: []byte(`"old"`)},
		queue.Message{ID: "released", Payload: []byte(`1e400`)})
	pass(time.Second)
	mustEnqueue(t, s, "mail", queue.Message{ID: "alone", Payload: []byte(" {\n\t\"b\": 1.0, \"b\": -0\n} ")})
	mustDo(t, s.Ack(ctx, claim(time.Minute, "")))
	_, err := s.Fail(ctx, claim(time.Minute, ""), queue.FailOptions{Cause: "550 no such user ünknown\n\"quoted\" \x00"})
	mustDo(t, err)
	_, err = s.Fail(ctx, claim(time.Minute, ""), queue.FailOptions{As: "elsewhere"})
	mustDo(t, err)
	claim(time.Minute, "worker 1")
	claim(time.Hour, "worker 2")
	claim(queue.NoDeadline, "shell")
	mustEnqueue(t, s, "mail", queue.Message{ID: "replaced", Payload: []byte(`"new"`), IfExists: queue.Replace})
	mustDo(t, s.ReplacePayload(ctx, claim(time.Hour, ""), []byte(`"new"`)), s.Release(ctx, claim(time.Hour, ""), queue.ReleaseOptions{}))
	mustEnqueue(t, s, "mail", queue.Message{ID: "leased", Payload: []byte(`"newer"`), IfExists: queue.Replace})
	mustEnqueue(t, s, "mail", queue.Message{ID: "scheduled", Payload: []byte(`{}`), NotBefore: goldenNow.Wall.Add(time.Hour)})
	mustEnqueue(t, s, "mail/intake", queue.Message{ID: "A", Payload: []byte(`"A"`)}, queue.Message{ID: "a", Payload: []byte(`"a"`)})
	mustEnqueue(t, s, "keyed", queue.Message{ID: "head", Key: "chat 1", Payload: []byte(`1`)}, queue.Message{ID: "next", Key: "chat 1", Payload: []byte(`2`)})
	mustDo(t, s.Pause(ctx, "keyed", queue.PauseOptions{}), second(s.Update(ctx, queue.CursorChange{Queue: "keyed", Cursor: "42"})))
	mustEnqueue(t, s, "bin", small("x"), small("y"))
	mustDo(t, second(s.Clear(ctx, "bin", queue.ClearOptions{})))
	mustDo(t, filestore.Of(s).Set(ctx, filestore.Settings{OnDeadOwner: holdfast.AutoRecover}))
}

// makeImport leaves an open import with messages in each state in an existing
// queue.
func makeImport(t *testing.T, s *holdfast.Store, now *manualClock) filestore.Import {
	mustEnqueue(t, s, "mail", small("old"), small("both"))
	mustDo(t, s.SetFailedNamespace(t.Context(), "mail", "mail-failed"))
	now.Wall, now.Boot = now.Wall.Add(time.Second), now.Boot+time.Second
	return storetest.MustImport(t, s, "mail", storetest.NamedToken("import"),
		storetest.ImportedMessage("both", filestore.ImportedClaimed), storetest.ImportedMessage("twice", filestore.ImportedClaimed), storetest.ImportedMessage("twice", filestore.ImportedPending),
		storetest.ImportedMessage("waits", filestore.ImportedPending), storetest.ImportedMessage("bad", filestore.ImportedFailed))
}
