//go:build unix

package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
	"example.com/holdfast/v2/internal/verify"
)

// A failed read is an error, not a fault.
func TestVerifyReadError(t *testing.T) {
	// With one message a payload is read first, with 20 the index.
	for errno, count := range map[error]int{syscall.EIO: 1, syscall.EMFILE: 20} {
		for _, op := range []fsguard.Op{fsguard.OpRead, fsguard.OpOpen, fsguard.OpOpenDir} {
			d, s := storetest.SimStore(t, storetest.Options(seam.Options{Index: index.TinyConfig}))
			mustEnqueue(t, s, "mail", storetest.Smalls(count)...)
			w := faultfs.Wrap(d.Process(), faultfs.FailMatching(func(o fsguard.Op, path string) bool {
				return o == op && strings.Contains(path, disk.ObjectsDir+"/")
			}, errno, 0))
			r, err := holdfast.VerifyDir(t.Context(), simDir, storetest.Options(seam.Options{FS: w}), filestore.VerifyOptions{})
			if !errors.Is(err, errno) || r.OK || len(r.Faults) > 0 {
				t.Errorf("%v at %s: %+v, %v", errno, op, r, err)
			}
			if open := w.Open(); len(open) > 0 {
				t.Errorf("left open: %q", open)
			}
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := holdfast.VerifyDir(ctx, t.TempDir(), nil, filestore.VerifyOptions{}); !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled context: %v", err)
	}
}

// The report counts leases, failed messages, imports, orphans and temp files.
func TestVerifyCounts(t *testing.T) {
	clock := &storetest.FixedClock{At: storetest.SimClock.At}
	s, dir := storetest.New(t, storetest.Options(seam.Options{Clock: clock}))
	ctx := t.Context()
	for i := range 4 {
		mustEnqueue(t, s, "mail", small(fmt.Sprint("m", i)))
	}
	claims := mustClaim(t, s, "mail", queue.ClaimOptions{Max: 3, Lease: time.Minute})
	failedAt := clock.At.Wall
	_, err := s.Fail(ctx, claims[0].Receipt, queue.FailOptions{})
	mustDo(t, err)
	_, err = s.Extend(ctx, claims[1].Receipt, time.Hour)
	mustDo(t, err)
	clock.At.Wall, clock.At.Boot = clock.At.Wall.Add(2*time.Minute), clock.At.Boot+2*time.Minute
	mustEnqueue(t, s, "mail", small("gone"))
	d, err := s.Load(ctx, "mail", "gone", queue.LoadOptions{})
	mustDo(t, err, s.Ack(ctx, d.Receipt))
	i := storetest.MustImport(t, s, "old", storetest.NamedToken("import"))

	at := func(names ...string) string {
		return filepath.Join(append([]string{dir, disk.NamespaceDir}, names...)...)
	}
	older := storetest.NamedToken("older").String()
	mustDo(t, os.Mkdir(at(disk.ObjectsDir, older), 0o700), os.WriteFile(at(disk.ObjectsDir, older, disk.PayloadFile), make([]byte, 77), 0o600),
		os.WriteFile(at(disk.StateTemp(storetest.NamedToken("x"))), []byte("cut o"), 0o600))
	age := time.Unix(1_700_000_000, 0).UTC()
	mustDo(t, os.Chtimes(at(disk.ObjectsDir, older), age, age))

	r, err := filestore.Of(s).Verify(ctx, filestore.VerifyOptions{})
	if err != nil || !r.OK || r.Messages != 3 || r.Processing != 2 || r.Overdue != 1 || r.Failed != 1 || r.OpenImports != 1 ||
		r.Orphans != 2 || r.OrphanBytes != 77+13 || r.Temps != 1 || r.TempBytes != 5 {
		t.Errorf("verify: %+v, %v", r, err)
	}
	if r.OldestFailed == nil || !r.OldestFailed.Equal(failedAt) {
		t.Errorf("the oldest failed: %v, want %v", r.OldestFailed, failedAt)
	}
	if len(r.Orphaned) != 2 || r.Orphaned[0] != (filestore.Orphan{Object: older, Bytes: 77, Modified: age}) || !r.Orphaned[1].Modified.After(age) || r.Orphaned[1].Bytes != 13 {
		t.Errorf("orphaned: %+v", r.Orphaned)
	}
	mustDo(t, i.Abandon(ctx), os.Remove(at(disk.StateTemp(storetest.NamedToken("x")))))
}

// An unlocked snapshot fails if a commit follows its read of the state, or if
// Collect is running. In both cases its objects may be gone.
func TestUnlockedSnapshot(t *testing.T) {
	s, dir := storetest.New(t, nil)
	mustEnqueue(t, s, "mail", small("a"))
	hold := s.SnapshotUnlocked
	mustDo(t, hold(func() {}))
	if err := hold(func() { mustEnqueue(t, s, "mail", small("b")) }); !errors.Is(err, holdfast.ErrMoved) {
		t.Errorf("overtaken: %v", err)
	}
	d, err := fsguard.OS().OpenRoot(filepath.Join(dir, disk.NamespaceDir, disk.ObjectsDir))
	mustDo(t, err)
	defer d.Close()
	mustDo(t, d.Lock(fsguard.Exclusive))
	if err := hold(func() {}); !errors.Is(err, holdfast.ErrBusy) {
		t.Errorf("during a collection: %v", err)
	}
}

// objectsAreFree reports whether Collect could lock objects/.
func objectsAreFree(t *testing.T, dir string) bool {
	t.Helper()
	d, err := fsguard.OS().OpenRoot(filepath.Join(dir, disk.NamespaceDir, disk.ObjectsDir))
	mustDo(t, err)
	defer d.Close()
	free, err := d.TryLock(fsguard.Exclusive)
	mustDo(t, err)
	return free
}

// verifyHolders adds the faults of holders/ to report.
func verifyHolders(h *disk.Handles, report *filestore.Report) error {
	return verify.CheckHolders(h.Namespace, report)
}
