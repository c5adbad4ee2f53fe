//go:build unix

package fsguard

import (
	"io/fs"
	"os"
	"testing"
)

func TestCreate(t *testing.T) { each(t, testCreate) }

func testCreate(t *testing.T, fsys FS) {
	d, path := tempDir(t, fsys)
	for _, s := range specialFiles(t, path) {
		_, err := d.Create(s.name)
		if s.links > 0 {
			wantErr(t, err, OpCreate, fs.ErrExist)
		} else {
			ok(t, err)
		}
		err = d.Mkdir(s.name)
		wantErr(t, err, OpMkdir, fs.ErrExist)
	}
	if _, err := d.Lstat("nothing"); err == nil {
		t.Error("a dangling symlink was followed")
	}
	f := must(d.Create("new"))(t)
	defer f.Close()
	must(f.WriteAt([]byte("abc"), 0))(t)
	if got := string(must(ReadAll(f, 10))(t)); got != "abc" {
		t.Errorf("read back: got %q, want abc", got)
	}
}

func TestMkdirInheritedSetgid(t *testing.T) { each(t, testMkdirInheritedSetgid) }

func testMkdirInheritedSetgid(t *testing.T, fsys FS) {
	d, path := tempDir(t, fsys)
	ok(t, os.Chmod(path, fs.ModeSetgid|0o755))
	ok(t, d.Mkdir("sub"))
	if got := must(d.Lstat("sub"))(t).Mode.Perm(); got != dirMode {
		t.Errorf("got %v, want %#o", got, dirMode)
	}
}
