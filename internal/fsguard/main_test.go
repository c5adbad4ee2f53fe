//go:build unix

package fsguard

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/testrun"
)

// roles holds the entry points for child processes.
var roles = map[string]func(args []string) error{}

func TestMain(m *testing.M) { testrun.Main(m, roles) }

func child(t *testing.T, role string, args ...string) *exec.Cmd {
	t.Helper()
	cmd := testrun.RoleCommand(t, role, args...)
	cmd.Stderr = nil // let the caller capture it
	// The race detector would sleep for a second at each exit.
	cmd.Env = append(cmd.Env, "GORACE=atexit_sleep_ms=0")
	return cmd
}

var skip = testrun.Skip

var systems = []struct {
	name string
	fsys FS
}{{"os", OS()}, {"paths", Paths()}}

// each runs test against OS and Paths.
func each(t *testing.T, test func(t *testing.T, fsys FS)) {
	t.Helper()
	for _, s := range systems {
		t.Run(s.name, func(t *testing.T) { test(t, s.fsys) })
	}
}

func handleOf(d Dir) *dirHandle { return d.(interface{ base() *dirHandle }).base() }

func tempDir(t *testing.T, fsys FS) (Dir, string) {
	t.Helper()
	path := t.TempDir()
	d, err := fsys.OpenRoot(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := d.Close(); err != nil && !errors.Is(err, fs.ErrClosed) {
			t.Error(err)
		}
	})
	return d, path
}

// must returns v or ends the test.
func must[T any](v T, err error) func(t *testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// ok ends the test on an error.
func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// wantErr checks that err is an *Error of op that wraps want.
func wantErr(t *testing.T, err error, op Op, want error) {
	t.Helper()
	var e *Error
	if !errors.As(err, &e) {
		t.Fatalf("got %T %v, want an *Error", err, err)
	}
	if e.Op != op || !errors.Is(err, want) {
		t.Fatalf("got %q (op %s), want op %s and %q", err, e.Op, op, want)
	}
}

// mustCreate makes a file with content and closes it.
func mustCreate(t *testing.T, d Dir, name, content string) {
	t.Helper()
	f := must(d.Create(name))(t)
	defer f.Close()
	if n, err := f.WriteAt([]byte(content), 0); err != nil || n != len(content) {
		t.Fatalf("write %s: got %d, %v", name, n, err)
	}
}

// content reads a file through the package.
func content(t *testing.T, d Dir, name string) string {
	t.Helper()
	f := must(d.Open(name))(t)
	defer f.Close()
	return string(must(ReadAll(f, 1<<20))(t))
}

// specialFiles fills dir with special files and returns the errors expected from
// opening each as a file and as a directory.
func specialFiles(t *testing.T, dir string) []specialFile {
	t.Helper()
	at := func(name string) string { return filepath.Join(dir, name) }
	ok(t, os.WriteFile(at("target"), []byte("secret"), 0o600))
	ok(t, os.Mkdir(at("directory"), 0o700))
	ok(t, os.Symlink("target", at("symlink")))
	ok(t, os.Symlink("directory", at("symlink-dir")))
	ok(t, os.Symlink("nothing", at("dangling")))
	ok(t, os.Symlink("loop", at("loop")))
	ok(t, syscall.Mkfifo(at("fifo"), 0o600))
	ok(t, os.WriteFile(at("linked"), []byte("twice"), 0o600))
	ok(t, os.Link(at("linked"), at("linked-2")))
	return []specialFile{
		{"directory", ErrNotPlain, nil, fs.ModeDir, 2},
		{"symlink", ErrSymlink, ErrSymlink, fs.ModeSymlink, 1},
		{"symlink-dir", ErrSymlink, ErrSymlink, fs.ModeSymlink, 1},
		{"dangling", ErrSymlink, ErrSymlink, fs.ModeSymlink, 1},
		{"loop", ErrSymlink, ErrSymlink, fs.ModeSymlink, 1},
		{"fifo", ErrNotPlain, ErrNotPlain, fs.ModeNamedPipe, 1},
		{"linked", ErrLinked, ErrNotPlain, 0, 2},
		{"linked-2", ErrLinked, ErrNotPlain, 0, 2},
		{"target", nil, ErrNotPlain, 0, 1},
		{"missing", fs.ErrNotExist, fs.ErrNotExist, 0, 0},
	}
}

type specialFile struct {
	name          string
	asFile, asDir error
	mode          fs.FileMode
	links         uint64 // 0: nothing is there
}

var badNames = []string{"", ".", "..", "/", "a/b", "/a", "a/", "../a", "./a", "a\x00b"}
