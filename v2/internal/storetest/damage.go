//go:build unix

package storetest

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/disk/disktest"
)

// FileDamages lists the ways in which a disk that ignores fsync can damage a
// file.
var FileDamages = map[string]func(whole []byte) []byte{
	"gone":  func([]byte) []byte { return nil },
	"empty": func([]byte) []byte { return []byte{} },
	"half":  func(whole []byte) []byte { return whole[:len(whole)/2] },
	"zeros": func(whole []byte) []byte { return make([]byte, len(whole)) },
}

// EditFile replaces the first old in file, or all of the file if old is empty.
func EditFile(file, old, with string) func(t *testing.T, at func(...string) string) {
	return func(t *testing.T, at func(...string) string) {
		was := string(MustRead(t, at(file)))
		is := with
		if old != "" {
			is = strings.Replace(was, old, with, 1)
		}
		if is == was {
			t.Fatalf("%q is not in %s", old, was)
		}
		Must(t, os.WriteFile(at(file), []byte(disktest.WithValidSum(is)), 0o600))
	}
}

// GoodStore creates a valid store with the ID namedToken("ours").
func GoodStore(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "good")
	s, err := holdfast.Create(t.Context(), dir, nil)
	Must(t, err)
	MustEnqueue(t, s, "mail", Small("a"), Small("b"), Small("c"))
	claimed := MustClaim(t, s, "mail", queue.ClaimOptions{})
	Must(t, Second(s.Fail(t.Context(), claimed[0].Receipt, queue.FailOptions{Error: "no"})))
	id := s.ID()
	Must(t, s.Close())
	for _, file := range []string{disk.FormatFile, disk.StateFile} {
		path := filepath.Join(dir, disk.NamespaceDir, file)
		Must(t, os.WriteFile(path, []byte(disktest.WithValidSum(strings.Replace(string(MustRead(t, path)), id, NamedToken("ours").String(), 1))), 0o600))
	}
	MustVerify(t, dir)
	return dir
}

// CopyOf copies a store with modes 0700 and 0600. at returns a path in the
// copy's namespace.
func CopyOf(t *testing.T, store string) (dir string, at func(names ...string) string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "store")
	CopyTo(t, store, dir)
	return dir, func(names ...string) string {
		return filepath.Join(append([]string{dir, disk.NamespaceDir}, names...)...)
	}
}

// CopyTo copies an idle store to the new directory dir.
func CopyTo(t testing.TB, store, dir string) {
	t.Helper()
	Must(t, filepath.WalkDir(store, func(path string, e fs.DirEntry, err error) error {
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
}

// CopyStore copies an idle store to a temporary directory.
func CopyStore(t *testing.T, store string) string {
	dir, _ := CopyOf(t, store)
	return dir
}
