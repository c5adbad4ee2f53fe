//go:build unix

package fsguard

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/testrun"
)

// twoNames are the operations on two names.
var twoNames = []struct {
	op Op
	do func(d Dir, oldName string, to Dir, newName string) error
}{
	{OpMove, Dir.Move},
	{OpMoveNew, Dir.MoveNew},
	{OpLink, Dir.Link},
}

// needMoveNew skips the test if MoveNew is unsupported.
func needMoveNew(t *testing.T, d Dir) {
	t.Helper()
	mustCreate(t, d, "probe", "")
	err := d.MoveNew("probe", d, "probed")
	if errors.Is(err, errors.ErrUnsupported) || errors.Is(err, unix.EINVAL) {
		skip(t, "no-replace rename is unsupported: "+err.Error())
	}
	ok(t, err)
	ok(t, d.Remove("probed"))
}

// Move, MoveNew and Link, with every type of source and target.
func TestTwoNames(t *testing.T) { each(t, testTwoNames) }

func testTwoNames(t *testing.T, fsys FS) {
	for _, tt := range []struct {
		name, from, to      string
		move, moveNew, link error
	}{
		{"to a free name", "a", "free", nil, nil, nil},
		{"over a file", "a", "target", nil, fs.ErrExist, fs.ErrExist},
		{"over a symlink", "a", "symlink", nil, fs.ErrExist, fs.ErrExist},
		{"over a symlink to a directory", "a", "symlink-dir", nil, fs.ErrExist, fs.ErrExist},
		{"over a dangling symlink", "a", "dangling", nil, fs.ErrExist, fs.ErrExist},
		{"over a FIFO", "a", "fifo", nil, fs.ErrExist, fs.ErrExist},
		{"over a linked file", "a", "linked", nil, fs.ErrExist, fs.ErrExist},
		{"over a directory", "a", "directory", unix.EISDIR, fs.ErrExist, fs.ErrExist},
		{"of a missing file", "missing", "free", fs.ErrNotExist, fs.ErrNotExist, fs.ErrNotExist},
		{"of a symlink", "symlink", "free", nil, nil, nil},
		{"of a symlink to a directory", "symlink-dir", "free", nil, nil, nil},
		{"of a dangling symlink", "dangling", "free", nil, nil, nil},
		{"of a FIFO", "fifo", "free", nil, nil, nil},
		{"of a linked file", "linked", "free", nil, nil, nil},
		{"of a directory", "directory", "free", nil, nil, unix.EPERM},
		{"of a directory over a file", "directory", "target", unix.ENOTDIR, fs.ErrExist, fs.ErrExist},
	} {
		for i, o := range twoNames {
			want := []error{tt.move, tt.moveNew, tt.link}[i]
			for _, across := range []bool{false, true} {
				name := string(o.op) + "/" + tt.name + map[bool]string{true: "/across"}[across]
				t.Run(name, func(t *testing.T) {
					from, to := twoDirs(t, fsys, across)
					if o.op == OpMoveNew {
						needMoveNew(t, from)
					}
					wantTwoNames(t, o.op, from, tt.from, to, tt.to, want, func() error {
						return o.do(from, tt.from, to, tt.to)
					})
				})
			}
		}
	}
}

// twoDirs returns populated directories, which are the same unless across is
// set.
func twoDirs(t *testing.T, fsys FS, across bool) (from, to Dir) {
	t.Helper()
	from, path := tempDir(t, fsys)
	specialFiles(t, path)
	mustCreate(t, from, "a", "moved")
	if !across {
		return from, from
	}
	to, path = tempDir(t, fsys)
	specialFiles(t, path)
	return from, to
}

// wantTwoNames checks the error of do and that its effect was all or nothing.
func wantTwoNames(t *testing.T, op Op, from Dir, oldName string, to Dir, newName string, want error, do func() error) {
	t.Helper()
	fromBefore, toBefore := everything(t, from), everything(t, to)
	source := fromBefore[oldName]
	err := do()
	fromAfter, toAfter := everything(t, from), everything(t, to)
	if want != nil {
		wantErr(t, err, op, want)
		if !maps.Equal(fromBefore, fromAfter) || !maps.Equal(toBefore, toAfter) {
			t.Errorf("the failed call changed the directories:\n%v\n%v\nbefore:\n%v\n%v", fromAfter, toAfter, fromBefore, toBefore)
		}
		return
	}
	ok(t, err)
	if op == OpLink {
		source.Links++
		if got := fromAfter[oldName]; got != source {
			t.Errorf("%s: got %+v, want %+v", oldName, got, source)
		}
	} else if _, exists := fromAfter[oldName]; exists {
		t.Errorf("%s still exists", oldName)
	}
	if got := toAfter[newName]; got != source {
		t.Errorf("%s: got %+v, want %+v", newName, got, source)
	}
	for _, changed := range []map[string]Info{fromBefore, toBefore, fromAfter, toAfter} {
		delete(changed, oldName)
		delete(changed, newName)
		for name := range changed { // names whose link count may change with another's
			if name == "linked" || name == "linked-2" {
				info := changed[name]
				info.Links = 0
				changed[name] = info
			}
		}
	}
	if !maps.Equal(fromBefore, fromAfter) || !maps.Equal(toBefore, toAfter) {
		t.Errorf("other names changed:\n%v\n%v\nbefore:\n%v\n%v", fromAfter, toAfter, fromBefore, toBefore)
	}
}

// everything returns the metadata of d's entries, without ctimes and directory
// link counts, which a move may change.
func everything(t *testing.T, d Dir) map[string]Info {
	t.Helper()
	all := map[string]Info{}
	for _, name := range must(d.ReadDir())(t) {
		info := must(d.Lstat(name))(t)
		info.CtimeNanos = 0
		if info.Mode.IsDir() {
			info.Links = 0
		}
		all[name] = info
	}
	return all
}

// rename(2) silently does nothing if both names refer to the same file.
func TestTwoNamesOfOneFile(t *testing.T) { each(t, testTwoNamesOfOneFile) }

func testTwoNamesOfOneFile(t *testing.T, fsys FS) {
	for _, o := range twoNames {
		for _, names := range [][2]string{{"linked", "linked-2"}, {"a", "a"}} {
			t.Run(string(o.op)+"/"+names[0]+"-"+names[1], func(t *testing.T) {
				d, _ := twoDirs(t, fsys, false)
				if o.op == OpMoveNew {
					needMoveNew(t, d)
				}
				before := everything(t, d)
				err := o.do(d, names[0], d, names[1])
				if o.op == OpMove {
					ok(t, err)
				} else {
					wantErr(t, err, o.op, fs.ErrExist)
				}
				if after := everything(t, d); !maps.Equal(after, before) {
					t.Errorf("got %v, want %v", after, before)
				}
			})
		}
	}
}

// With OS, moves follow the open directories even after they are renamed.
func TestMoveBetweenOpenDirectories(t *testing.T) {
	base := t.TempDir()
	ok(t, os.Mkdir(base+"/a", 0o700))
	ok(t, os.Mkdir(base+"/b", 0o700))
	a, b := must(OS().OpenRoot(base+"/a"))(t), must(OS().OpenRoot(base+"/b"))(t)
	defer a.Close()
	defer b.Close()
	mustCreate(t, a, "file", "x")
	ok(t, os.Rename(base+"/a", base+"/c"))
	ok(t, os.Rename(base+"/b", base+"/a")) // b takes over a's path
	ok(t, a.Link("file", b, "one"))
	ok(t, a.Move("file", b, "two"))
	for _, name := range []string{"one", "two"} {
		if got := string(must(os.ReadFile(base + "/a/" + name))(t)); got != "x" {
			t.Errorf("%s: got %q, want x", name, got)
		}
	}
}

func TestAcrossFilesystems(t *testing.T) { each(t, testAcrossFilesystems) }

func testAcrossFilesystems(t *testing.T, fsys FS) {
	testrun.UseDisk(t)
	path, err := os.MkdirTemp("/dev/shm", "fsguard")
	if err != nil {
		skip(t, "no other filesystem here: "+err.Error())
	}
	defer os.RemoveAll(path)
	other := must(fsys.OpenRoot(path))(t)
	defer other.Close()
	d, _ := twoDirs(t, fsys, false)
	if must(d.Info())(t).Dev == must(other.Info())(t).Dev {
		skip(t, "the temporary files are on the filesystem of /dev/shm")
	}
	for _, o := range twoNames {
		if o.op == OpMoveNew {
			needMoveNew(t, d)
		}
		wantTwoNames(t, o.op, d, "a", other, "b", unix.EXDEV, func() error { return o.do(d, "a", other, "b") })
	}
}

// A Dir from another FS causes an error, not a panic.
func TestForeignDirectory(t *testing.T) { each(t, testForeignDirectory) }

func testForeignDirectory(t *testing.T, fsys FS) {
	d, path := tempDir(t, fsys)
	mustCreate(t, d, "a", "x")
	for _, s := range systems {
		if s.fsys == fsys {
			continue
		}
		other := must(s.fsys.OpenRoot(path))(t)
		defer other.Close()
		for _, to := range []Dir{other, struct{ Dir }{d}, nil} {
			for _, o := range twoNames {
				wantErr(t, o.do(d, "a", to, "b"), o.op, ErrForeign)
			}
		}
	}
	if got := len(must(d.ReadDir())(t)); got != 1 {
		t.Errorf("%d names, want 1", got)
	}
}
