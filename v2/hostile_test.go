//go:build unix

package holdfast

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/disk/disktest"
)

type badStore struct {
	name    string
	corrupt func(t *testing.T, at func(names ...string) string) // at returns a path in the namespace
	want    error
	names   string // expected in the error
}

// editFile replaces the first old in file, or all of the file if old is empty.
func editFile(file, old, with string) func(t *testing.T, at func(...string) string) {
	return func(t *testing.T, at func(...string) string) {
		was := string(mustRead(t, at(file)))
		is := with
		if old != "" {
			is = strings.Replace(was, old, with, 1)
		}
		if is == was {
			t.Fatalf("%q is not in %s", old, was)
		}
		mustDo(t, os.WriteFile(at(file), []byte(disktest.WithValidSum(is)), 0o600))
	}
}

// replaceFile moves name out of the store and calls put to create a replacement.
func replaceFile(name string, put func(path, was string) error) func(t *testing.T, at func(...string) string) {
	return func(t *testing.T, at func(...string) string) {
		was := at("..", "..", "was")
		mustDo(t, os.Rename(at(name), was), put(at(name), was))
	}
}

func symlinkTo(path, was string) error  { return os.Symlink(was, path) }
func dirInstead(path, _ string) error   { return os.Mkdir(path, 0o700) }
func fileInstead(path, _ string) error  { return os.WriteFile(path, nil, 0o600) }
func fifoInstead(path, _ string) error  { return unix.Mkfifo(path, 0o600) }
func nothing(string, string) error      { return nil }
func danglingLink(path, _ string) error { return os.Symlink("nowhere", path) }

func socketInstead(path, _ string) error {
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	short, err := os.MkdirTemp("", "s") // socket paths have a length limit
	if err != nil {
		return err
	}
	defer os.Remove(short)
	if err := unix.Bind(fd, &unix.SockaddrUnix{Name: short + "/s"}); err != nil {
		return err
	}
	return os.Rename(short+"/s", path)
}

func badStores() []badStore {
	bad := []badStore{
		{"empty state", editFile(disk.StateFile, "", ""), ErrCorrupt, disk.StateFile},
		{"foreign state", editFile(disk.StateFile, "", `{"jobs":[{"id":1}]}`), ErrCorrupt, disk.StateFile},
		{"state of zeros", editFile(disk.StateFile, "", strings.Repeat("\x00", 900)), ErrCorrupt, disk.StateFile},
		{"not JSON", editFile(disk.StateFile, "", "hello"), ErrCorrupt, disk.StateFile},
		{"future version", editFile(disk.StateFile, `"version":2`, `"version":3`), ErrVersion, "version 3"},
		{"unknown feature", editFile(disk.StateFile, `["index-3"]`, `["index-3","wings"]`), ErrVersion, `feature "wings"`},
		{"other protocol", editFile(disk.StateFile, "fs-safe-json-queue", "fs-safe-xml-queue"), ErrCorrupt, "fs-safe-xml-queue"},
		{"duplicate key", editFile(disk.StateFile, `"recoveries":`, `"recoveries":0,"recoveries":`), ErrCorrupt, "duplicate"},
		{"case variant of a key", editFile(disk.StateFile, `"recoveries":`, `"Recoveries":`), ErrCorrupt, "Recoveries"},
		{"unknown key", editFile(disk.StateFile, `"recoveries":`, `"hedge":0,"recoveries":`), ErrCorrupt, `"hedge"`},
		{"revision that is not canonical", editFile(disk.StateFile, `"revision":"`, `"revision":"0`), ErrCorrupt, disk.StateFile},
		{"other store's state", func(t *testing.T, at func(...string) string) {
			editFile(disk.StateFile, `"store":"`+namedToken("ours").String(), `"store":"`+namedToken("theirs").String())(t, at)
		}, ErrCorrupt, namedToken("theirs").String()},
		{"trailing bytes in the state", editFile(disk.StateFile, "\"}\n", "\"}\n{}"), ErrCorrupt, "invalid JSON"},

		{"empty format", editFile(disk.FormatFile, "", ""), ErrCorrupt, disk.FormatFile},
		{"foreign format", editFile(disk.FormatFile, "", `{"name":"app","version":"1.0"}`), ErrCorrupt, disk.FormatFile},
		{"format of a future version", editFile(disk.FormatFile, `"version":2`, `"version":3`), ErrVersion, disk.FormatFile},
		{"other store's format", editFile(disk.FormatFile, namedToken("ours").String(), namedToken("theirs").String()), ErrCorrupt, disk.StateFile},
		{"case variant in the format", editFile(disk.FormatFile, `"store"`, `"Store"`), ErrCorrupt, disk.FormatFile},
		{"duplicate key in the format", editFile(disk.FormatFile, `"version":2`, `"version":2,"version":2`), ErrCorrupt, disk.FormatFile},
		{"truncated format", editFile(disk.FormatFile, "\"}\n", ""), ErrCorrupt, disk.FormatFile},
		{"oversized format", editFile(disk.FormatFile, "}\n", strings.Repeat(" ", 5000)), ErrCorrupt, disk.FormatFile},

		{"root that others may write", chmod("..", 0o702), ErrUnsafe, "0702"},
		{"root that the group may write", chmod("..", 0o720), ErrUnsafe, "0720"},
		{"namespace that others may write", chmod("", 0o702), ErrUnsafe, disk.NamespaceDir},
		{"namespace that the group may write", chmod("", 0o770), ErrUnsafe, "0770"},
		{"symlink as the namespace", replaceFile("", symlinkTo), ErrUnsafe, disk.NamespaceDir},
		{"file as the namespace", replaceFile("", fileInstead), ErrUnsafe, disk.NamespaceDir},
		{"no namespace", replaceFile("", nothing), ErrNoStore, "store"},
		{"no root", func(t *testing.T, at func(...string) string) { mustDo(t, os.Rename(at(".."), at("..", "..", "was"))) }, ErrNoStore, "store"},
	}
	for _, name := range []string{disk.StateFile, disk.FormatFile, disk.LockFile, disk.ObjectsDir} {
		bad = append(bad,
			badStore{"no " + name, replaceFile(name, nothing), ErrCorrupt, name + ": missing"},
			badStore{"symlink as " + name, replaceFile(name, symlinkTo), ErrUnsafe, name},
			badStore{"dangling symlink as " + name, replaceFile(name, danglingLink), ErrUnsafe, name},
			badStore{"FIFO as " + name, replaceFile(name, fifoInstead), ErrUnsafe, name},
			badStore{"socket as " + name, replaceFile(name, socketInstead), ErrUnsafe, name},
		)
		if name == disk.ObjectsDir {
			bad = append(bad, badStore{"file as " + name, replaceFile(name, fileInstead), ErrUnsafe, name})
		} else {
			bad = append(bad, badStore{"directory as " + name, replaceFile(name, dirInstead), ErrUnsafe, name})
		}
	}
	return bad
}

func chmod(name string, mode fs.FileMode) func(t *testing.T, at func(...string) string) {
	return func(t *testing.T, at func(...string) string) { mustDo(t, os.Chmod(at(name), mode)) }
}

// goodStore creates a valid store with the ID namedToken("ours").
func goodStore(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "good")
	s, err := Create(t.Context(), dir, nil)
	mustDo(t, err)
	mustEnqueue(t, s, "mail", small("a"), small("b"), small("c"))
	claimed := mustClaim(t, s, "mail", queue.ClaimOptions{})
	mustDo(t, second(s.Fail(t.Context(), claimed[0].Receipt, queue.FailOptions{Cause: "no"})))
	id := s.ID()
	mustDo(t, s.Close())
	for _, file := range []string{disk.FormatFile, disk.StateFile} {
		path := filepath.Join(dir, disk.NamespaceDir, file)
		mustDo(t, os.WriteFile(path, []byte(disktest.WithValidSum(strings.Replace(string(mustRead(t, path)), id, namedToken("ours").String(), 1))), 0o600))
	}
	mustVerify(t, dir)
	return dir
}

// copyOf copies a store with modes 0700 and 0600. at returns a path in the
// copy's namespace.
func copyOf(t *testing.T, store string) (dir string, at func(names ...string) string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "store")
	mustDo(t, filepath.WalkDir(store, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		to := dir + strings.TrimPrefix(path, store)
		if e.IsDir() {
			return os.Mkdir(to, 0o700)
		}
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(to, data, 0o600)
	}))
	return dir, func(names ...string) string {
		return filepath.Join(append([]string{dir, disk.NamespaceDir}, names...)...)
	}
}

// Every way to open an invalid store returns a typed error and changes nothing.
func TestBadStores(t *testing.T) {
	t.Parallel()
	good := goodStore(t)
	for _, c := range badStores() {
		t.Run(c.name, func(t *testing.T) {
			dir, at := copyOf(t, good)
			c.corrupt(t, at)
			mustBeRefused(t, dir, c.want, c.names)
		})
	}
}

func mustBeRefused(t *testing.T, dir string, want error, names string) {
	t.Helper()
	home := filepath.Dir(dir)
	before := treeOf(t, home)
	o, w := watched(t)
	ctx := t.Context()
	for _, way := range []struct {
		name string
		do   func(context.Context, string, *Options) (*Store, error)
	}{{"Open", Open}, {"OpenReadOnly", OpenReadOnly}, {"OpenOrCreate", OpenOrCreate}, {"Create", Create}, {"ResumeCreate", ResumeCreate}} {
		if want == ErrNoStore && strings.Contains(way.name, "Create") && way.name != "ResumeCreate" {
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
			wantError(t, way.name, err, want, names)
		}
	}
	report, err := VerifyDir(ctx, dir, o, VerifyOptions{})
	switch {
	case want != ErrCorrupt:
		wantError(t, "VerifyDir", err, want, names)
	case err != nil || report.OK || len(report.Faults) != 1:
		t.Errorf("VerifyDir: %+v, %v", report, err)
	case !strings.Contains(report.Faults[0].Reason, names) || report.Faults[0].File == "":
		t.Errorf("VerifyDir: fault %+v, want one that names %q", report.Faults[0], names)
	}
	unchanged(t, home, before)
	if n := w.Count(writeOps...); n > 0 {
		t.Errorf("%d write operations:\n%s", n, w.Trace())
	}
	if open := w.Open(); len(open) > 0 {
		t.Errorf("left open: %q", open)
	}
}

func TestAllowUnsafeRoot(t *testing.T) {
	dir, at := copyOf(t, goodStore(t))
	mustDo(t, os.Chmod(dir, 0o777), os.Chmod(at(), 0o777))
	s, err := Open(t.Context(), dir, &Options{AllowUnsafeRoot: true})
	mustDo(t, err)
	mustEnqueue(t, s, "mail", small("d"))
	mustDo(t, s.Close())
}

// ResumeCreate refuses a directory with anything that Create does not write.
func TestResumeRefusesForeignFiles(t *testing.T) {
	t.Parallel()
	good := goodStore(t)
	for _, c := range []badStore{
		{"an object", func(t *testing.T, at func(...string) string) {
			mustDo(t, os.Mkdir(at(disk.ObjectsDir, namedToken("x").String()), 0o700))
		}, ErrCorrupt, disk.StateFile},
		{"a file in holders/", func(t *testing.T, at func(...string) string) {
			mustDo(t, os.WriteFile(at(disk.HoldersDir, namedToken("x").String()), nil, 0o600))
		}, ErrCorrupt, disk.StateFile},
		{"a foreign file", func(t *testing.T, at func(...string) string) {
			mustDo(t, os.WriteFile(at("notes.txt"), []byte("mine"), 0o600))
		}, ErrCorrupt, "notes.txt"},
		{"a foreign directory", func(t *testing.T, at func(...string) string) { mustDo(t, os.Mkdir(at("old"), 0o700)) }, ErrCorrupt, "old"},
		{"a directory as the reserve", func(t *testing.T, at func(...string) string) {
			mustDo(t, os.Remove(at(disk.ReserveFile)), os.MkdirAll(at(disk.ReserveFile, "photos"), 0o700))
		}, ErrUnsafe, disk.ReserveFile},
		{"a symlink as the format", replaceFile(disk.FormatFile, symlinkTo), ErrUnsafe, disk.FormatFile},
		{"a FIFO as the lock", replaceFile(disk.LockFile, fifoInstead), ErrUnsafe, disk.LockFile},
		{"a file as objects/", replaceFile(disk.ObjectsDir, fileInstead), ErrUnsafe, disk.ObjectsDir},
		{"a symlink as holders/", replaceFile(disk.HoldersDir, symlinkTo), ErrUnsafe, disk.HoldersDir},
		{"a directory named as a temp", func(t *testing.T, at func(...string) string) {
			mustDo(t, os.Mkdir(at(disk.StateTemp(namedToken("x"))), 0o700))
		}, ErrUnsafe, disk.StateTemp(namedToken("x"))},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir, at := copyOf(t, good)
			mustDo(t, os.Remove(at(disk.StateFile)), os.RemoveAll(at(disk.ObjectsDir)), os.Mkdir(at(disk.ObjectsDir), 0o700), os.RemoveAll(at(disk.HoldersDir)), os.Mkdir(at(disk.HoldersDir), 0o700))
			c.corrupt(t, at)
			before := treeOf(t, filepath.Dir(dir))
			o, w := watched(t)
			_, err := ResumeCreate(t.Context(), dir, o)
			wantError(t, "resume", err, c.want, c.names)
			_, err = Create(t.Context(), dir, o)
			wantError(t, "create", err, c.want, c.names)
			unchanged(t, filepath.Dir(dir), before)
			if n := w.Count(writeOps...); n > 0 {
				t.Errorf("%d write operations:\n%s", n, w.Trace())
			}
		})
	}
}

func copyStore(t *testing.T, store string) string {
	dir, _ := copyOf(t, store)
	return dir
}
