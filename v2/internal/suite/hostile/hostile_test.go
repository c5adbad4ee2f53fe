//go:build unix

package hostile

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/storetest"
)

type badStore struct {
	name    string
	corrupt func(t *testing.T, at func(names ...string) string) // at returns a path in the namespace
	want    error
	names   string // expected in the error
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
		{"empty state", storetest.EditFile(disk.StateFile, "", ""), queue.ErrCorrupt, disk.StateFile},
		{"foreign state", storetest.EditFile(disk.StateFile, "", `{"jobs":[{"id":1}]}`), queue.ErrCorrupt, disk.StateFile},
		{"state of zeros", storetest.EditFile(disk.StateFile, "", strings.Repeat("\x00", 900)), queue.ErrCorrupt, disk.StateFile},
		{"not JSON", storetest.EditFile(disk.StateFile, "", "hello"), queue.ErrCorrupt, disk.StateFile},
		{"future version", storetest.EditFile(disk.StateFile, `"version":2`, `"version":3`), queue.ErrVersion, "version 3"},
		{"unknown feature", storetest.EditFile(disk.StateFile, `"],"settings"`, `","wings"],"settings"`), queue.ErrVersion, `feature "wings"`},
		{"later layout", storetest.EditFile(disk.StateFile, `["index-`, `["index-9`), queue.ErrVersion, "later release"},
		{"other protocol", storetest.EditFile(disk.StateFile, "fs-safe-json-queue", "fs-safe-xml-queue"), queue.ErrCorrupt, "fs-safe-xml-queue"},
		{"duplicate key", storetest.EditFile(disk.StateFile, `"recoveries":`, `"recoveries":0,"recoveries":`), queue.ErrCorrupt, "duplicate"},
		{"case variant of a key", storetest.EditFile(disk.StateFile, `"recoveries":`, `"Recoveries":`), queue.ErrCorrupt, "Recoveries"},
		{"unknown key", storetest.EditFile(disk.StateFile, `"recoveries":`, `"hedge":0,"recoveries":`), queue.ErrCorrupt, `"hedge"`},
		{"revision that is not canonical", storetest.EditFile(disk.StateFile, `"revision":"`, `"revision":"0`), queue.ErrCorrupt, disk.StateFile},
		{"other store's state", func(t *testing.T, at func(...string) string) {
			storetest.EditFile(disk.StateFile, `"store":"`+storetest.NamedToken("ours").String(), `"store":"`+storetest.NamedToken("theirs").String())(t, at)
		}, queue.ErrCorrupt, storetest.NamedToken("theirs").String()},
		{"trailing bytes in the state", storetest.EditFile(disk.StateFile, "\"}\n", "\"}\n{}"), queue.ErrCorrupt, "invalid JSON"},

		{"empty format", storetest.EditFile(disk.FormatFile, "", ""), queue.ErrCorrupt, disk.FormatFile},
		{"foreign format", storetest.EditFile(disk.FormatFile, "", `{"name":"app","version":"1.0"}`), queue.ErrCorrupt, disk.FormatFile},
		{"format of a future version", storetest.EditFile(disk.FormatFile, `"version":2`, `"version":3`), queue.ErrVersion, disk.FormatFile},
		{"other store's format", storetest.EditFile(disk.FormatFile, storetest.NamedToken("ours").String(), storetest.NamedToken("theirs").String()), queue.ErrCorrupt, disk.StateFile},
		{"case variant in the format", storetest.EditFile(disk.FormatFile, `"store"`, `"Store"`), queue.ErrCorrupt, disk.FormatFile},
		{"duplicate key in the format", storetest.EditFile(disk.FormatFile, `"version":2`, `"version":2,"version":2`), queue.ErrCorrupt, disk.FormatFile},
		{"truncated format", storetest.EditFile(disk.FormatFile, "\"}\n", ""), queue.ErrCorrupt, disk.FormatFile},
		{"oversized format", storetest.EditFile(disk.FormatFile, "}\n", strings.Repeat(" ", 5000)), queue.ErrCorrupt, disk.FormatFile},

		{"root that others may write", chmod("..", 0o702), queue.ErrUnsafe, "0702"},
		{"root that the group may write", chmod("..", 0o720), queue.ErrUnsafe, "0720"},
		{"namespace that others may write", chmod("", 0o702), queue.ErrUnsafe, disk.NamespaceDir},
		{"namespace that the group may write", chmod("", 0o770), queue.ErrUnsafe, "0770"},
		{"symlink as the namespace", replaceFile("", symlinkTo), queue.ErrUnsafe, disk.NamespaceDir},
		{"file as the namespace", replaceFile("", fileInstead), queue.ErrUnsafe, disk.NamespaceDir},
		{"no namespace", replaceFile("", nothing), queue.ErrNoStore, "store"},
		{"no root", func(t *testing.T, at func(...string) string) { mustDo(t, os.Rename(at(".."), at("..", "..", "was"))) }, queue.ErrNoStore, "store"},
	}
	for _, name := range []string{disk.StateFile, disk.FormatFile, disk.LockFile, disk.ObjectsDir} {
		if name == disk.LockFile {
			bad = append(bad, badStore{"no " + name, replaceFile(name, nothing), holdfast.ErrLockMissing, "lock file"})
		} else {
			bad = append(bad, badStore{"no " + name, replaceFile(name, nothing), queue.ErrCorrupt, name + ": missing"})
		}
		bad = append(bad,
			badStore{"symlink as " + name, replaceFile(name, symlinkTo), queue.ErrUnsafe, name},
			badStore{"dangling symlink as " + name, replaceFile(name, danglingLink), queue.ErrUnsafe, name},
			badStore{"FIFO as " + name, replaceFile(name, fifoInstead), queue.ErrUnsafe, name},
			badStore{"socket as " + name, replaceFile(name, socketInstead), queue.ErrUnsafe, name},
		)
		if name == disk.ObjectsDir {
			bad = append(bad, badStore{"file as " + name, replaceFile(name, fileInstead), queue.ErrUnsafe, name})
		} else {
			bad = append(bad, badStore{"directory as " + name, replaceFile(name, dirInstead), queue.ErrUnsafe, name})
		}
	}
	return bad
}

func chmod(name string, mode fs.FileMode) func(t *testing.T, at func(...string) string) {
	return func(t *testing.T, at func(...string) string) { mustDo(t, os.Chmod(at(name), mode)) }
}

// Every way to open an invalid store returns a typed error and changes nothing.
func TestBadStores(t *testing.T) {
	t.Parallel()
	good := storetest.GoodStore(t)
	for _, c := range badStores() {
		t.Run(c.name, func(t *testing.T) {
			dir, at := storetest.CopyOf(t, good)
			c.corrupt(t, at)
			storetest.MustBeRefused(t, dir, c.want, c.names)
		})
	}
}

func TestAllowUnsafeRoot(t *testing.T) {
	dir, at := storetest.CopyOf(t, storetest.GoodStore(t))
	mustDo(t, os.Chmod(dir, 0o777), os.Chmod(at(), 0o777))
	s, err := holdfast.Open(t.Context(), dir, &holdfast.Options{AllowUnsafeRoot: true})
	mustDo(t, err)
	mustEnqueue(t, s, "mail", small("d"))
	mustDo(t, s.Close())
}

// ResumeCreate refuses a directory with anything that Create does not write.
func TestResumeRefusesForeignFiles(t *testing.T) {
	t.Parallel()
	good := storetest.GoodStore(t)
	for _, c := range []badStore{
		{"an object", func(t *testing.T, at func(...string) string) {
			mustDo(t, os.Mkdir(at(disk.ObjectsDir, storetest.NamedToken("x").String()), 0o700))
		}, queue.ErrCorrupt, disk.StateFile},
		{"a file in holders/", func(t *testing.T, at func(...string) string) {
			mustDo(t, os.WriteFile(at(disk.HoldersDir, storetest.NamedToken("x").String()), nil, 0o600))
		}, queue.ErrCorrupt, disk.StateFile},
		{"a foreign file", func(t *testing.T, at func(...string) string) {
			mustDo(t, os.WriteFile(at("notes.txt"), []byte("mine"), 0o600))
		}, queue.ErrCorrupt, "notes.txt"},
		{"a foreign directory", func(t *testing.T, at func(...string) string) { mustDo(t, os.Mkdir(at("old"), 0o700)) }, queue.ErrCorrupt, "old"},
		{"a directory as the reserve", func(t *testing.T, at func(...string) string) {
			mustDo(t, os.Remove(at(disk.ReserveFile)), os.MkdirAll(at(disk.ReserveFile, "photos"), 0o700))
		}, queue.ErrUnsafe, disk.ReserveFile},
		{"a symlink as the format", replaceFile(disk.FormatFile, symlinkTo), queue.ErrUnsafe, disk.FormatFile},
		{"a FIFO as the lock", replaceFile(disk.LockFile, fifoInstead), queue.ErrUnsafe, disk.LockFile},
		{"a file as objects/", replaceFile(disk.ObjectsDir, fileInstead), queue.ErrUnsafe, disk.ObjectsDir},
		{"a symlink as holders/", replaceFile(disk.HoldersDir, symlinkTo), queue.ErrUnsafe, disk.HoldersDir},
		{"a directory named as a temp", func(t *testing.T, at func(...string) string) {
			mustDo(t, os.Mkdir(at(disk.StateTemp(storetest.NamedToken("x"))), 0o700))
		}, queue.ErrUnsafe, disk.StateTemp(storetest.NamedToken("x"))},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir, at := storetest.CopyOf(t, good)
			mustDo(t, os.Remove(at(disk.StateFile)), os.RemoveAll(at(disk.ObjectsDir)), os.Mkdir(at(disk.ObjectsDir), 0o700), os.RemoveAll(at(disk.HoldersDir)), os.Mkdir(at(disk.HoldersDir), 0o700))
			c.corrupt(t, at)
			before := storetest.TreeOf(t, filepath.Dir(dir))
			o, w := storetest.Watched(t)
			_, err := holdfast.ResumeCreate(t.Context(), dir, o)
			storetest.WantError(t, "resume", err, c.want, c.names)
			_, err = holdfast.Create(t.Context(), dir, o)
			storetest.WantError(t, "create", err, c.want, c.names)
			storetest.Unchanged(t, filepath.Dir(dir), before)
			if n := w.Count(storetest.WriteOps...); n > 0 {
				t.Errorf("%d write operations:\n%s", n, w.Trace())
			}
		})
	}
}
