//go:build unix

package storetest

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/seam"
)

func StepKey(i int) string { return fmt.Sprintf("step %d", i) }

// Allowed returns the numbers of completed steps that agree with the journal.
func Allowed(j *explore.Journal, steps int) []int {
	for i := range steps {
		e, ok := j.Last(StepKey(i))
		switch {
		case !ok:
			return []int{i}
		case e.State == explore.Acked:
			continue
		case e.State == explore.Failed && !errors.Is(e.Value.(error), queue.ErrUncertain):
			return []int{i} // a definite failure has no effect
		}
		return []int{i, i + 1}
	}
	return []int{steps}
}

// CollectAll checks that Collect removes all garbage and changes no message.
func CollectAll(s *holdfast.Store, want string) error {
	ctx := context.Background()
	if r, err := filestore.Of(s).Collect(ctx, filestore.CollectOptions{}); err != nil || !r.Done || len(r.Kept) > 0 {
		return fmt.Errorf("collect: %+v, %w", r, err)
	}
	r, err := filestore.Of(s).Verify(ctx, filestore.VerifyOptions{})
	if err != nil || !r.OK || r.Orphans+r.Temps > 0 {
		return fmt.Errorf("verify after collecting: %+v, %w", r, err)
	}
	if got, err := DumpStore(s); err != nil || got != want {
		return fmt.Errorf("after collecting: %w\n%swant\n%s", err, got, want)
	}
	return nil
}

// CheckWritable enqueues a probe message, which must survive any later crash.
func CheckWritable(s *holdfast.Store, j *explore.Journal) error {
	ctx := context.Background()
	_, err := s.Show(ctx, queue.Ref{Queue: "probe", ID: "p"})
	if _, acked := j.Last("probe", explore.Acked); acked && err != nil {
		return fmt.Errorf("message enqueued after the recovery: %w", err)
	}
	_, err = s.Enqueue(ctx, "probe", queue.Message{ID: "p", Payload: []byte(`"probe"`), IfExists: queue.Keep})
	if err != nil {
		return fmt.Errorf("enqueue after the recovery: %w", err)
	}
	j.Ack("probe", nil)
	return nil
}

func CheckCreatedIn(t testing.TB, dir string, fs fsguard.FS, j *explore.Journal) error {
	ctx := context.Background()
	s, err := holdfast.Open(ctx, dir, SimOptions(fs))
	if _, acked := j.Last("create", explore.Acked); acked && err != nil {
		return fmt.Errorf("a created store: %w", err)
	}
	switch {
	case errors.Is(err, queue.ErrNoStore):
		s, err = holdfast.Create(ctx, dir, SimOptions(fs))
	case errors.Is(err, holdfast.ErrInterruptedInit):
		if _, err := holdfast.Create(ctx, dir, SimOptions(fs)); !errors.Is(err, holdfast.ErrInterruptedInit) {
			return fmt.Errorf("create over an interrupted creation: %v", err)
		}
		s, err = holdfast.ResumeCreate(ctx, dir, SimOptions(fs))
	}
	if err != nil {
		return err
	}
	defer s.Close()
	j.Ack("create", nil)
	report, err := filestore.Of(s).Verify(ctx, filestore.VerifyOptions{})
	if err != nil {
		return err
	}
	if !report.Confirmed {
		if _, err := s.Recover(ctx); err != nil {
			return err
		}
	} else if !report.OK {
		return fmt.Errorf("verify: %+v", report)
	}
	return CheckWritable(s, j)
}

func MustBeRefused(t *testing.T, dir string, want error, names string) {
	t.Helper()
	home := filepath.Dir(dir)
	before := TreeOf(t, home)
	o, w := Watched(t)
	ctx := t.Context()
	for _, way := range []struct {
		name string
		do   func(context.Context, string, *holdfast.Options) (*holdfast.Store, error)
	}{{"Open", holdfast.Open}, {"OpenReadOnly", holdfast.OpenReadOnly}, {"OpenOrCreate", holdfast.OpenOrCreate}, {"Create", holdfast.Create}, {"ResumeCreate", holdfast.ResumeCreate}} {
		if want == queue.ErrNoStore && strings.Contains(way.name, "Create") && way.name != "ResumeCreate" {
			continue // these would create a store
		}
		s, err := way.do(ctx, dir, o)
		switch {
		case err == nil:
			t.Errorf("%s: no error", way.name)
			s.Close()
		case way.name == "Create" || way.name == "ResumeCreate":
			// These return their own errors for an occupied path.
		default:
			WantError(t, way.name, err, want, names)
		}
	}
	report, err := holdfast.VerifyDir(ctx, dir, o, filestore.VerifyOptions{})
	switch {
	case want != queue.ErrCorrupt:
		WantError(t, "VerifyDir", err, want, names)
	case err != nil || report.OK || len(report.Faults) != 1:
		t.Errorf("VerifyDir: %+v, %v", report, err)
	case !strings.Contains(report.Faults[0].Reason, names) || report.Faults[0].File == "":
		t.Errorf("VerifyDir: fault %+v, want one that names %q", report.Faults[0], names)
	}
	Unchanged(t, home, before)
	if n := w.Count(WriteOps...); n > 0 {
		t.Errorf("%d write operations:\n%s", n, w.Trace())
	}
	if open := w.Open(); len(open) > 0 {
		t.Errorf("left open: %q", open)
	}
}

// MustStop checks that writes fail, that reads report owner want, and that the
// record stays.
func MustStop(t *testing.T, s *holdfast.Store, lock ExternalLock, want holdfast.Owner) {
	t.Helper()
	ctx := t.Context()
	record := lock.Record(t)
	for range 2 {
		_, err := s.Enqueue(ctx, "mail", Small("x"))
		var stale *holdfast.StaleLockError
		if !errors.Is(err, holdfast.ErrStaleLock) || !errors.As(err, &stale) || stale.Owner != want {
			t.Fatalf("enqueue: %v, want the owner %+v", err, want)
		}
		if want.Token != "" && (!strings.Contains(err.Error(), fmt.Sprint(want.PID)) || !strings.Contains(err.Error(), want.Since.Format("15:04:05"))) {
			t.Errorf("%q does not name the owner and its start time", err)
		}
	}
	st, err := filestore.Of(s).Inspect(ctx, filestore.InspectOptions{Queues: []string{"nothing"}})
	if err != nil || st.Confirmed || st.Complete() || st.Owner == nil || *st.Owner != want {
		t.Errorf("status: %+v %v", st, err)
	}
	if got := lock.Record(t); got != record {
		t.Errorf("the record %q has become %q", record, got)
	}
}

// WriteOps lists the operations that modify the filesystem.
var WriteOps = []fsguard.Op{
	fsguard.OpMkdir, fsguard.OpCreate, fsguard.OpWriteFile, fsguard.OpRename, fsguard.OpRemove,
	fsguard.OpRemoveDir, fsguard.OpWrite, fsguard.OpAllocate,
}

// TreeOf describes the metadata and contents of every file under dir.
func TreeOf(t testing.TB, dir string) map[string]string {
	t.Helper()
	tree := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		var st unix.Stat_t
		if err := unix.Lstat(path, &st); err != nil {
			return err
		}
		what := fmt.Sprintf("mode %o, inode %d, links %d, size %d, mtime %d", st.Mode, st.Ino, st.Nlink, st.Size, st.Mtim.Nano())
		switch st.Mode & unix.S_IFMT {
		case unix.S_IFREG:
			data, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			what += fmt.Sprintf(", %x", sha256.Sum256(data))
		case unix.S_IFLNK:
			target, err := os.Readlink(path)
			if err != nil {
				return err
			}
			what += " to " + target
		}
		tree[path] = what
		return nil
	})
	Must(t, err)
	return tree
}

// Unchanged fails the test if the tree is not exactly as it was.
func Unchanged(t testing.TB, dir string, before map[string]string) {
	t.Helper()
	after := TreeOf(t, dir)
	for path, was := range before {
		if is := after[path]; is != was {
			t.Errorf("%s changed:\n was %s\n  is %q", path, was, is)
		}
	}
	for path := range after {
		if _, ok := before[path]; !ok {
			t.Errorf("%s is new", path)
		}
	}
}

// Watched returns options that record operations on the real filesystem. The
// wrapper's violations fail the test.
func Watched(t testing.TB) (*holdfast.Options, *faultfs.Wrapper) {
	w := faultfs.Wrap(fsguard.OS(), faultfs.Plan{})
	t.Cleanup(func() {
		for _, v := range w.Violations() {
			t.Error(v)
		}
	})
	return Options(seam.Options{FS: w}), w
}
