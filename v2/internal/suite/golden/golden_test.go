//go:build unix

package golden

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	"example.com/holdfast/transfer"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/storetest"
)

// There is no -update: what a release has written must stay as it is.
var newRelease = flag.String("release", "", "write the golden stores of this `version`, which must not have been released; see make golden")

const (
	repository = "../../../.."
	root       = repository + "/testdata/golden"
	backupFile = "backup.txt"
)

// releases returns the directory of each release that changed a format.
func releases(t *testing.T) []string {
	dirs := must(filepath.Glob(filepath.Join(root, "*.*.*")))
	if len(dirs) == 0 {
		t.Fatalf("%s has no release", root)
	}
	return dirs
}

func wantText(t *testing.T, got, file string) {
	t.Helper()
	want := string(must(os.ReadFile(file)))
	if diff := cmp.Diff(strings.Split(want, "\n"), strings.Split(got, "\n")); diff != "" {
		t.Fatalf("the content differs from %s (-want +got):\n%s", file, diff)
	}
}

func TestStores(t *testing.T) {
	for _, dir := range releases(t) {
		for _, e := range engines {
			t.Run(filepath.Base(dir)+"/"+e.name, func(t *testing.T) {
				c := newClock()
				s := e.open(t, dir, c)
				verify(t, s)
				wantText(t, contentOf(t, s), filepath.Join(dir, e.name+".want"))
				running := must(s.List(t.Context(), "mail", queue.ListOptions{State: queue.Processing, ID: "running"})).Entries[0]
				must(s.Extend(t.Context(), running.Receipt, time.Hour))
				keepWorking(t, dir, s, c)
			})
		}
	}
}

func TestOpenImportResumes(t *testing.T) {
	for _, dir := range releases(t) {
		ctx := t.Context()
		s := openFile(t, dir, newClock()).(*holdfast.Store)
		i := must(filestore.Of(s).OpenImport(ctx, "imported", filestore.ImportToken(importToken)))
		n := must(i.Add(ctx, storetest.ImportedMessage("claimed", filestore.ImportedClaimed),
			storetest.ImportedMessage("bad", filestore.ImportedFailed), storetest.ImportedMessage("new", filestore.ImportedPending)))
		if n != 1 {
			t.Errorf("%s: added %d messages, want 1", dir, n)
		}
		check(i.Close(ctx))
		wantWork(t, s, "imported", "old", "claimed", "new")
		verify(t, s)
	}
}

func TestBackups(t *testing.T) {
	inMemory := engine{name: "memory", create: func(_ *testing.T, c *testClock) (queue.Store, func(string)) {
		return memory.New(&memory.Options{Now: c.wall}), nil
	}}
	for _, dir := range releases(t) {
		for _, e := range append(engines, inMemory) {
			t.Run(filepath.Base(dir)+"/"+e.name, func(t *testing.T) {
				c := newClock()
				s, _ := e.create(t, c)
				restore(t, dir, s)
				verify(t, s)
				wantText(t, recordsOf(t, s, core.Portable), filepath.Join(dir, "backup.want"))
				keepWorking(t, dir, s, c)
				wantWork(t, s, "damaged")
			})
		}
	}
}

func restore(t *testing.T, dir string, to queue.Store) {
	file := must(os.Open(filepath.Join(dir, backupFile)))
	defer file.Close()
	must(transfer.Restore(t.Context(), file, to, transfer.Options{}))
}

// TestWriteRelease writes the stores, the backup and their expected content. Without
// -release it discards them, and only shows that the fixture still runs.
func TestWriteRelease(t *testing.T) {
	dir := t.TempDir()
	if *newRelease != "" {
		storetest.Must(t, checkUnreleased(repository, *newRelease))
	}
	write := func(name, text string) { check(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644)) }
	for _, e := range engines {
		c := newClock()
		c.advance(-10 * time.Minute)
		s, save := e.create(t, c)
		fixture{s, t, t.Context(), c}.fill()
		*c = *newClock()
		if file, ok := s.(*holdfast.Store); ok {
			check(filestore.Of(file).Set(t.Context(), filestore.Settings{OnDeadOwner: filestore.AutoRecover}))
			write(backupFile, backupOf(t, file))
			restored := memory.New(&memory.Options{Now: c.wall})
			restore(t, dir, restored)
			write("backup.want", recordsOf(t, restored, core.Portable))
		}
		save(dir)
		write(e.name+".want", contentOf(t, s)) // from the writer, not from what was saved
		writeUnfinished(t, e, filepath.Join(dir, unfinishedDir))
	}
	if *newRelease != "" {
		to := filepath.Join(root, *newRelease)
		check(os.RemoveAll(to))
		check(os.CopyFS(to, os.DirFS(dir)))
	}
}

// backupOf returns a backup in which the message damaged/skipped is skipped.
func backupOf(t *testing.T, s *holdfast.Store) string {
	ctx := t.Context()
	object := must(s.Show(ctx, queue.Ref{Queue: "damaged", ID: "skipped"})).Location
	path := filepath.Join(s.Dir(), disk.NamespaceDir, disk.ObjectsDir, object)
	check(os.Rename(path, path+".away"))
	defer func() { check(os.Rename(path+".away", path)) }()

	var backup strings.Builder
	if report := must(transfer.Backup(ctx, s, &backup, transfer.Options{SkipDamaged: true})); len(report.Skipped) != 1 {
		t.Fatalf("skipped %+v", report.Skipped)
	}
	return backup.String()
}
