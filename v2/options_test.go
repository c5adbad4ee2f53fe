//go:build unix

package holdfast_test

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

// rerunInChild reruns the current test in a child with extra environment
// variables.
func rerunInChild(t *testing.T, dir string, env ...string) string {
	t.Helper()
	testrun.StartsProcess(t)
	exe, err := os.Executable()
	mustDo(t, err)
	cmd := exec.CommandContext(t.Context(), exe, "-test.run=^"+t.Name()+"$", "-test.v")
	if testing.CoverMode() != "" { // env may leave the child no temporary directory
		cmd.Args = append(cmd.Args, "-test.gocoverdir="+t.TempDir())
	}
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()) {
		t.Fatalf("the other process: %v\n%s", err, out)
	}
	return string(out)
}

func TestOptions(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	for _, c := range []struct {
		name  string
		o     *holdfast.Options
		names string // expected in the error; empty for success
	}{
		{"nil", nil, ""},
		{"zero", &holdfast.Options{}, ""},
		{"all set", &holdfast.Options{MaxPayloadBytes: 1, MaxPayloadDepth: 1, MinFreeBytes: 1, AllowUnsafeRoot: true, OnDeadOwner: holdfast.AutoRecover, ReadLockTimeout: time.Second}, ""},
		{"no floor", &holdfast.Options{MinFreeBytes: -1}, ""},
		{"maximum values", &holdfast.Options{MaxPayloadBytes: math.MaxInt, MaxPayloadDepth: math.MaxInt, ReadLockTimeout: math.MaxInt64}, ""},
		{"payload bytes", &holdfast.Options{MaxPayloadBytes: -1}, "MaxPayloadBytes"},
		{"payload depth", &holdfast.Options{MaxPayloadDepth: -1}, "MaxPayloadDepth"},
		{"read lock timeout", &holdfast.Options{ReadLockTimeout: -1}, "ReadLockTimeout"},
		{"on dead owner", &holdfast.Options{OnDeadOwner: "guess"}, `"guess"`},
		{"on dead owner in upper case", &holdfast.Options{OnDeadOwner: "Stop"}, `"Stop"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := filepath.Join(home, strings.ReplaceAll(c.name, " ", "-"))
			s, err := holdfast.Create(t.Context(), dir, c.o)
			if c.names != "" {
				storetest.WantError(t, "create", err, queue.ErrInvalid, c.names)
				if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) {
					t.Errorf("a refused create left %s: %v", dir, err)
				}
				_, err = holdfast.Open(t.Context(), dir, c.o)
				storetest.WantError(t, "open", err, queue.ErrInvalid, c.names)
				return
			}
			mustDo(t, err)
			defer s.Close()
			mustEnqueue(t, s, "mail", queue.Message{ID: "a", Payload: []byte("1")})
			other, err := holdfast.Open(t.Context(), dir, c.o)
			mustDo(t, err)
			defer other.Close()
			pendingAre(1)(t, other)
			set, err := filestore.Of(other).Settings(t.Context())
			want := holdfast.Stop
			if c.o != nil && c.o.OnDeadOwner != "" {
				want = c.o.OnDeadOwner
			}
			if err != nil || holdfast.DeadOwnerPolicy(set.OnDeadOwner) != want {
				t.Errorf("settings %+v, %v; want %s", set, err, want)
			}
		})
	}
}

func TestOptionsAreCopied(t *testing.T) {
	o := &holdfast.Options{}
	s, err := holdfast.Create(t.Context(), filepath.Join(t.TempDir(), "store"), o)
	mustDo(t, err)
	defer s.Close()
	if *o != (holdfast.Options{}) {
		t.Errorf("the caller's options became %+v", o)
	}
	o.MaxPayloadBytes = 1
	mustEnqueue(t, s, "mail", small("a"))
}

// The store needs neither HOME nor TMPDIR and writes only under its root.
func TestNoHomeOrTempDir(t *testing.T) {
	t.Parallel()
	if dir := os.Getenv("HOLDFAST_TEST_DIR"); dir != "" { // the child
		w := faultfs.Wrap(fsguard.OS(), faultfs.Plan{})
		s, err := holdfast.Create(t.Context(), dir, storetest.WithSeams(holdfast.Options{OnDeadOwner: holdfast.AutoRecover}, seam.Options{FS: w}))
		mustDo(t, err)
		mustEnqueue(t, s, "mail", small("a"), small("b"))
		d := mustClaim(t, s, "mail", queue.ClaimOptions{Max: 2})
		mustDo(t, s.Ack(t.Context(), d[0].Receipt))
		writeOwnerRecord(t, dir, disk.EncodeOwner(holdfast.Owner{Token: storetest.NamedToken("dead").String(), Host: "localhost"}))
		mustDo(t, s.Release(t.Context(), d[1].Receipt, queue.ReleaseOptions{}), s.Close())
		for _, e := range w.Events() {
			if e.Op == fsguard.OpOpenRoot && e.Path != dir && e.Path != filepath.Dir(dir) {
				t.Errorf("opened %s", e.Path)
			}
		}
		storetest.MustVerify(t, dir)
		return
	}
	for _, c := range []struct {
		name string
		env  func(home string) []string
	}{
		{"no HOME, no TMPDIR", func(string) []string { return []string{"HOME=", "TMPDIR="} }},
		{"TMPDIR missing", func(home string) []string { return []string{"HOME=" + home, "TMPDIR=" + home + "/nowhere"} }},
		{"TMPDIR read-only, on another disk", func(home string) []string { return []string{"HOME=" + home + "/ro", "TMPDIR=/proc"} }},
		{"TMPDIR beside", func(home string) []string { return []string{"HOME=" + home, "TMPDIR=" + home} }},
	} {
		home, parent := t.TempDir(), t.TempDir()
		mustDo(t, os.Mkdir(home+"/ro", 0o500))
		before := storetest.TreeOf(t, home)
		dir := filepath.Join(parent, "store")
		rerunInChild(t, home, append(c.env(home), "HOLDFAST_TEST_DIR="+dir)...)
		storetest.Unchanged(t, home, before)
		if names, err := os.ReadDir(parent); err != nil || len(names) != 1 {
			t.Errorf("%s: found %v next to the store, %v", c.name, names, err)
		}
		storetest.MustVerify(t, dir)
	}
}

// writeOwnerRecord writes record to the lock file.
func writeOwnerRecord(t testing.TB, dir string, record []byte) {
	t.Helper()
	f, err := os.OpenFile(filepath.Join(dir, disk.NamespaceDir, disk.LockFile), os.O_WRONLY, 0)
	mustDo(t, err)
	_, err = f.WriteAt(record, 0)
	mustDo(t, err, f.Close())
}

type manualClock struct{ core.Instant }

func (c *manualClock) Now() core.Instant { return c.Instant }

// Directories have mode 0700 and files 0600, for any umask and parent mode.
func TestFileModes(t *testing.T) {
	t.Parallel()
	if dir := os.Getenv("HOLDFAST_TEST_DIR"); dir != "" { // in a child, because umask is per process
		for _, c := range []struct {
			umask  int
			parent fs.FileMode
		}{{0, 0o700}, {0o022, 0o755}, {0o077, 0o700}, {0o777, 0o700}, {0o022, 0o755 | fs.ModeSetgid}, {0o777, 0o755 | fs.ModeSetgid}} {
			under := filepath.Join(dir, fmt.Sprintf("%03o-%s", c.umask, c.parent))
			mustDo(t, os.Mkdir(under, 0o700), os.Chmod(under, c.parent))
			old := unix.Umask(c.umask)
			checkModes(t, filepath.Join(under, "store"))
			unix.Umask(old)
		}
		return
	}
	rerunInChild(t, "", "HOLDFAST_TEST_DIR="+t.TempDir())
}

func checkModes(t *testing.T, dir string) {
	checkTree := func(exactly bool) {
		err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			info, err := e.Info()
			if errors.Is(err, fs.ErrNotExist) {
				return nil
			}
			want := fs.FileMode(0o600)
			if e.IsDir() {
				want = 0o700
			}
			if perm := info.Mode().Perm(); perm&^want != 0 || exactly && perm != want {
				t.Errorf("%s has mode %04o, want %04o", path, perm, want)
			}
			return err
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Error(err)
		}
	}
	// Check the modes before each write and fsync.
	watch := faultfs.FailMatching(func(op fsguard.Op, _ string) bool {
		if slices.Contains(storetest.WriteOps, op) || op == fsguard.OpSync {
			checkTree(true)
		}
		return false
	}, nil, 0)
	w := faultfs.Wrap(fsguard.OS(), watch)
	s, err := holdfast.Create(t.Context(), dir, storetest.Options(seam.Options{FS: w}))
	mustDo(t, err)
	for i := range 5 {
		mustEnqueue(t, s, "mail", small(fmt.Sprint(i)))
	}
	for i := range 50 {
		if i == 2 { // check the rest only at the end
			w.Arm(faultfs.Plan{})
		}
		d := mustClaim(t, s, "mail", queue.ClaimOptions{})
		mustDo(t, s.Release(t.Context(), d[0].Receipt, queue.ReleaseOptions{}))
	}
	mustDo(t, s.Close())
	checkTree(true)
	storetest.MustVerify(t, dir)
}
