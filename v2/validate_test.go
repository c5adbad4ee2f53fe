//go:build unix

package holdfast_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/storetest"
)

var simFormat = storetest.InSim(disk.FormatFile)

// A tampering changes a simulated store and returns a function that undoes that.
type tampering func(d *simfs.Disk) (undo func())

func setMode(path string, perm fs.FileMode) tampering {
	return func(d *simfs.Disk) func() {
		before, _ := d.Process().Stat(path) // Chmod panics if path is missing
		d.Chmod(path, perm)
		return func() { d.Chmod(path, before.Mode) }
	}
}

func giveAway(path string, perm fs.FileMode) tampering {
	return func(d *simfs.Disk) func() {
		restoreMode := setMode(path, perm)(d)
		d.Chown(path, 4711)
		return func() {
			d.Chown(path, uint32(os.Geteuid()))
			restoreMode()
		}
	}
}

// editFormat passes the edited content of format.json to put.
func editFormat(put func(d *simfs.Disk, path string, text []byte), edit func([]byte) []byte) tampering {
	return func(d *simfs.Disk) func() {
		before := d.ReadRaw(simFormat)
		put(d, simFormat, edit(before))
		return func() { d.Replace(simFormat, before) }
	}
}

func emptied([]byte) []byte    { return nil }
func extended(b []byte) []byte { return append(bytes.Clone(b), '\n') }
func otherStore([]byte) []byte { return disk.EncodeFormat(storetest.NamedToken("other")) }
func laterFormat(b []byte) []byte {
	return bytes.Replace(b, []byte(`"version":2`), []byte(`"version":3`), 1)
}

var (
	inPlace  = (*simfs.Disk).WriteRaw
	byRename = (*simfs.Disk).Replace
)

// tamperings has a case for each check of Open. TestReplacedWhileOpen covers
// directories and lock files that are moved or replaced.
var tamperings = []struct {
	name   string
	tamper tampering
	want   error // from Open with the default options
	gone   bool  // an open handle returns ErrReplaced instead
}{
	{name: "root 0750", tamper: setMode(simDir, 0o750)},
	{name: "root 0770", tamper: setMode(simDir, 0o770), want: queue.ErrUnsafe},
	{name: "root 0702", tamper: setMode(simDir, 0o702), want: queue.ErrUnsafe},
	{name: "root unreadable", tamper: setMode(simDir, 0o300), want: fs.ErrPermission},
	{name: "root of another user", tamper: giveAway(simDir, 0o755), want: queue.ErrUnsafe},
	{name: "root with another file", tamper: func(d *simfs.Disk) func() {
		d.WriteRaw(simDir+"/notes", nil)
		return func() { d.Remove(simDir + "/notes") }
	}},
	{name: "store directory 0755", tamper: setMode(storetest.InSim(), 0o755)},
	{name: "store directory 0720", tamper: setMode(storetest.InSim(), 0o720), want: queue.ErrUnsafe},
	{name: "store directory unreadable", tamper: setMode(storetest.InSim(), 0o300), want: fs.ErrPermission},
	{name: "store directory of another user", tamper: giveAway(storetest.InSim(), 0o777), want: queue.ErrUnsafe},
	{name: "objects 0777", tamper: setMode(storetest.InSim(disk.ObjectsDir), 0o777)},
	{name: "objects unreadable", tamper: setMode(storetest.InSim(disk.ObjectsDir), 0o300), want: fs.ErrPermission},
	{name: "lock 0666", tamper: setMode(storetest.InSim(disk.LockFile), 0o666)},
	{name: "lock read-only", tamper: setMode(storetest.InSim(disk.LockFile), 0o400), want: fs.ErrPermission},
	{name: "format read-only", tamper: setMode(simFormat, 0o400)},
	{name: "format unreadable", tamper: setMode(simFormat, 0o200), want: fs.ErrPermission},
	{name: "format of another user", tamper: giveAway(simFormat, 0o600), want: fs.ErrPermission},
	{name: "format touched", tamper: editFormat(inPlace, bytes.Clone)},
	{name: "format emptied", tamper: editFormat(inPlace, emptied), want: queue.ErrCorrupt},
	{name: "format extended", tamper: editFormat(inPlace, extended), want: queue.ErrCorrupt},
	{name: "format of another store", tamper: editFormat(inPlace, otherStore), want: queue.ErrCorrupt},
	{name: "format of a later version", tamper: editFormat(inPlace, laterFormat), want: queue.ErrVersion},
	{name: "format replaced by a copy", tamper: editFormat(byRename, bytes.Clone)},
	{name: "format replaced by an empty file", tamper: editFormat(byRename, emptied), want: queue.ErrCorrupt},
	{name: "format hard-linked", want: queue.ErrUnsafe, tamper: func(d *simfs.Disk) func() {
		d.HardLink(simFormat, "/data/link")
		return func() { d.Remove("/data/link") }
	}},
	{name: "format removed", want: queue.ErrCorrupt, gone: true,
		tamper: editFormat(func(d *simfs.Disk, path string, _ []byte) { d.Remove(path) }, emptied)},
	{name: "format a symlink", want: queue.ErrUnsafe, gone: true,
		tamper: editFormat(func(d *simfs.Disk, path string, text []byte) {
			d.WriteRaw("/data/copy", text)
			d.Remove(path)
			d.Symlink("/data/copy", path)
		}, bytes.Clone)},
}

// verdict returns the error of this list that err matches, or else err.
func verdict(err error) error {
	for _, kind := range []error{queue.ErrUnsafe, queue.ErrVersion, queue.ErrCorrupt, fs.ErrPermission, queue.ErrReplaced} {
		if errors.Is(err, kind) {
			return kind
		}
	}
	return err
}

// A handle accepts and refuses what a new Open with the same options does.
func TestTransactionsAgreeWithOpen(t *testing.T) {
	t.Parallel()
	for _, c := range tamperings {
		for _, mode := range []string{"default", "AllowUnsafeRoot", "read-only"} {
			t.Run(c.name+"/"+mode, func(t *testing.T) {
				ctx := t.Context()
				d, creator := storetest.SimStore(t, nil)
				mustEnqueue(t, creator, "mail", small("a"))
				open := func() (*holdfast.Store, error) {
					o := storetest.SimOptions(d.Process())
					o.AllowUnsafeRoot = mode == "AllowUnsafeRoot"
					if mode == "read-only" {
						return holdfast.OpenReadOnly(ctx, simDir, o)
					}
					return holdfast.Open(ctx, simDir, o)
				}
				s, err := open()
				mustDo(t, err)
				defer s.Close()
				transact := func() map[string]error {
					errs := map[string]error{"Status": second(s.Status(ctx, queue.StatusOptions{}))}
					if mode != "read-only" {
						errs["Enqueue"] = second(s.Enqueue(ctx, "mail", queue.Message{Payload: []byte("1")}))
						errs["Claim"] = second(s.Claim(ctx, "mail", queue.ClaimOptions{}))
						errs["Recover"] = second(s.Recover(ctx))
						errs["Collect"] = second(filestore.Of(s).Collect(ctx, filestore.CollectOptions{}))
					}
					return errs
				}

				undo := c.tamper(d)
				fresh, err := open()
				if err == nil {
					mustDo(t, fresh.Close())
				}
				want := verdict(err)
				if mode == "default" && want != c.want {
					t.Fatalf("Open: %v, want %v", err, c.want)
				}
				before := d.Tree()
				for name, err := range transact() {
					if got := verdict(err); got != want && (!c.gone || got != queue.ErrReplaced) {
						t.Errorf("%s: %v, want %v", name, err, want)
					}
				}
				if want != nil && d.Tree() != before {
					t.Errorf("a refused call changed the store:\n%s", d.Tree())
				}

				undo()
				for name, err := range transact() {
					if err != nil {
						t.Errorf("%s after the change was undone: %v", name, err)
					}
				}
			})
		}
	}
}

// A change is noticed up to the rename, and a harmless one is checked only once.
func TestChangeInsideACommit(t *testing.T) {
	t.Parallel()
	for _, c := range tamperings {
		t.Run(c.name, func(t *testing.T) {
			d, s, w := wrappedSimStore(t)
			before := d.ReadRaw(storetest.InSim(disk.StateFile))
			w.Arm(hookAt(fsguard.OpSyncDir, disk.ObjectsDir, func() { c.tamper(d) }))
			_, err := s.Enqueue(t.Context(), "mail", small("a"))
			want := c.want
			if c.gone {
				want = queue.ErrReplaced
			}
			if verdict(err) != want {
				t.Fatalf("Enqueue: %v, want %v", err, want)
			}
			if want != nil {
				if !bytes.Equal(d.ReadRaw(storetest.InSim(disk.StateFile)), before) {
					t.Error("a refused commit replaced the state")
				}
				return
			}
			w.Arm(faultfs.Plan{})
			mustEnqueue(t, s, "mail", small("b"))
			if w.Count(fsguard.OpOpenRoot) > 0 {
				t.Errorf("the next commit opened the store again:\n%s", w.Trace())
			}
		})
	}
}

// stoppedClock is a filesystem on which all changes fall into one clock tick.
type stoppedClock struct{ fsguard.FS }

func (s stoppedClock) OpenRoot(path string) (fsguard.Dir, error) {
	d, err := s.FS.OpenRoot(path)
	return stoppedDir{d}, err
}

type stoppedDir struct{ fsguard.Dir }

func (d stoppedDir) OpenDir(name string) (fsguard.Dir, error) {
	sub, err := d.Dir.OpenDir(name)
	return stoppedDir{sub}, err
}

func (d stoppedDir) Open(name string) (fsguard.File, error) {
	f, err := d.Dir.Open(name)
	return stoppedFile{f}, err
}

func (d stoppedDir) Lstat(name string) (fsguard.Info, error) { return withoutTimes(d.Dir.Lstat(name)) }

type stoppedFile struct{ fsguard.File }

func (f stoppedFile) Info() (fsguard.Info, error) { return withoutTimes(f.File.Info()) }

func withoutTimes(info fsguard.Info, err error) (fsguard.Info, error) {
	info.CtimeNanos = 0
	info.MtimeNanos = 0
	return info, err
}

// A rewrite of format.json is noticed even if stat shows no change.
func TestFormatRewrittenWithinAClockTick(t *testing.T) {
	_, dir := storetest.New(t, nil)
	s, err := holdfast.Open(t.Context(), dir, storetest.SimOptions(stoppedClock{fsguard.OS()}))
	mustDo(t, err)
	defer s.Close()
	path := filepath.Join(dir, disk.NamespaceDir, disk.FormatFile)
	format := storetest.MustRead(t, path)
	for i, c := range []struct {
		text []byte
		want error
	}{{laterFormat(format), queue.ErrVersion}, {otherStore(format), queue.ErrCorrupt}, {format, nil}} {
		mustDo(t, os.WriteFile(path, c.text, 0o600))
		if _, err := s.Enqueue(t.Context(), "mail", small(fmt.Sprint(i))); !errors.Is(err, c.want) {
			t.Errorf("Enqueue with %s: %v, want %v", c.text, err, c.want)
		}
	}
}

// Open accepts this store, but it is not the one whose receipts the handle issues.
func TestOverwrittenByAnotherStore(t *testing.T) {
	d, s := storetest.SimStore(t, nil)
	other, newer := storetest.SimStore(t, nil)
	mustEnqueue(t, newer, "mail", small("theirs"))
	for _, path := range []string{simFormat, storetest.InSim(disk.StateFile)} {
		d.WriteRaw(path, other.ReadRaw(path))
	}
	storetest.WantError(t, "Enqueue", second(s.Enqueue(t.Context(), "mail", small("a"))), queue.ErrReplaced, "different store")
}

func TestRecreateLockInUnsafeStoreDirectory(t *testing.T) {
	d, _ := storetest.SimStore(t, nil)
	d.Remove(storetest.InSim(disk.LockFile))
	d.Chmod(storetest.InSim(), 0o777)
	o := storetest.SimOptions(d.Process())
	storetest.WantError(t, "RecreateLock", holdfast.RecreateLock(t.Context(), simDir, o), queue.ErrUnsafe, disk.NamespaceDir)
	o.AllowUnsafeRoot = true
	mustDo(t, holdfast.RecreateLock(t.Context(), simDir, o))
}
