//go:build unix

package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

// Create either makes a store or leaves the path untouched.
func TestCreateDestinations(t *testing.T) {
	t.Parallel()
	inside := func(names ...string) func(t *testing.T, dir string) {
		return func(t *testing.T, dir string) {
			for _, name := range names {
				if strings.HasSuffix(name, "/") {
					mustDo(t, os.MkdirAll(filepath.Join(dir, name), 0o700))
				} else {
					mustDo(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700), os.WriteFile(filepath.Join(dir, name), []byte("x"), 0o600))
				}
			}
		}
	}
	mode := func(perm fs.FileMode) func(t *testing.T, dir string) {
		return func(t *testing.T, dir string) { mustDo(t, os.Mkdir(dir, 0o700), os.Chmod(dir, perm)) }
	}
	store := func(t *testing.T, dir string) {
		s, err := holdfast.Create(t.Context(), dir, nil)
		mustDo(t, err)
		s.Close()
	}
	for _, c := range []struct {
		name    string
		prepare func(t *testing.T, dir string)
		o       holdfast.Options
		want    error
		names   string // expected in the error
	}{
		{name: "nothing", prepare: func(*testing.T, string) {}},
		{name: "an empty directory", prepare: inside("./")},
		{name: "an empty directory that others may read", prepare: mode(0o755)},
		{name: "a directory by a symlink", prepare: func(t *testing.T, dir string) {
			mustDo(t, os.Mkdir(dir+"-real", 0o700), os.Symlink(dir+"-real", dir))
		}},
		{name: "no parent", prepare: func(t *testing.T, dir string) { mustDo(t, os.Remove(filepath.Dir(dir))) }, want: fs.ErrNotExist, names: "home"},
		{name: "a file", prepare: func(t *testing.T, dir string) { mustDo(t, os.WriteFile(dir, nil, 0o600)) }, want: queue.ErrUnsafe, names: "store"},
		{name: "a dangling symlink", prepare: func(t *testing.T, dir string) { mustDo(t, os.Symlink("nowhere", dir)) }, want: fs.ErrNotExist, names: "store"},
		{name: "a FIFO", prepare: func(t *testing.T, dir string) { mustDo(t, unix.Mkfifo(dir, 0o600)) }, want: queue.ErrUnsafe, names: "store"},
		{name: "an unrelated file", prepare: inside("notes.txt"), want: queue.ErrNotEmpty, names: `"notes.txt"`},
		{name: "a hidden file", prepare: inside(".nomedia"), want: queue.ErrNotEmpty, names: `".nomedia"`},
		{name: "an unrelated directory", prepare: inside("lost+found/"), want: queue.ErrNotEmpty, names: `"lost+found"`},
		{name: "a store", prepare: store, want: queue.ErrExists, names: "store"},
		{name: "a store and a file", prepare: func(t *testing.T, dir string) { store(t, dir); inside("zebra")(t, dir) }, want: queue.ErrExists, names: "store"},
		{name: "an empty namespace", prepare: inside(disk.NamespaceDir + "/"), want: holdfast.ErrInterruptedInit, names: "store"},
		{name: "a foreign namespace", prepare: inside(disk.NamespaceDir + "/notes.txt"), want: queue.ErrCorrupt, names: "notes.txt"},
		{name: "a namespace with an object", prepare: inside(disk.NamespaceDir + "/objects/a/"), want: queue.ErrCorrupt, names: "objects/"},
		{name: "a file as the namespace", prepare: inside(disk.NamespaceDir), want: queue.ErrUnsafe, names: disk.NamespaceDir},
		{name: "a symlink as the namespace", prepare: func(t *testing.T, dir string) {
			store(t, dir+"-other")
			mustDo(t, os.Mkdir(dir, 0o700), os.Symlink(filepath.Join(dir+"-other", disk.NamespaceDir), filepath.Join(dir, disk.NamespaceDir)))
		}, want: queue.ErrUnsafe, names: disk.NamespaceDir},
		{name: "a directory that the world may write", prepare: mode(0o707), want: queue.ErrUnsafe, names: "0707"},
		{name: "a directory that the group may write", prepare: mode(0o770), want: queue.ErrUnsafe, names: "0770"},
		{name: "a volume with fsGroup", prepare: mode(0o775 | fs.ModeSetgid), want: queue.ErrUnsafe, names: "Options.AllowUnsafeRoot"},
		{name: "a sticky world-writable directory", prepare: mode(0o777 | fs.ModeSticky), want: queue.ErrUnsafe, names: "0777"},
		{name: "a directory that others may write, allowed", prepare: mode(0o777), o: holdfast.Options{AllowUnsafeRoot: true}},
	} {
		t.Run(c.name, func(t *testing.T) {
			home := filepath.Join(t.TempDir(), "home")
			dir := filepath.Join(home, "store")
			mustDo(t, os.Mkdir(home, 0o700))
			c.prepare(t, dir)
			before := storetest.TreeOf(t, filepath.Dir(home))
			o, w := storetest.Watched(t)
			o.AllowUnsafeRoot = c.o.AllowUnsafeRoot
			s, err := holdfast.Create(t.Context(), dir, o)
			if c.want != nil {
				storetest.WantError(t, "create", err, c.want, c.names)
				if errors.Is(c.want, holdfast.ErrInterruptedInit) { // ResumeCreate would succeed
					return
				}
				storetest.Unchanged(t, filepath.Dir(home), before)
				if _, err := holdfast.ResumeCreate(t.Context(), dir, o); err == nil {
					t.Error("resume: no error")
				}
				storetest.Unchanged(t, filepath.Dir(home), before)
				if !strings.HasPrefix(c.name, "a store") {
					_, err := holdfast.OpenOrCreate(t.Context(), dir, o)
					storetest.WantError(t, "open or create", err, c.want, c.names)
				}
				storetest.Unchanged(t, filepath.Dir(home), before)
				if open := w.Open(); len(open) > 0 {
					t.Errorf("left open: %q", open)
				}
				return
			}
			mustDo(t, err)
			mustEnqueue(t, s, "mail", small("a"))
			mustDo(t, s.Close())
			s, err = holdfast.Open(t.Context(), dir, o)
			mustDo(t, err)
			pendingAre(1)(t, s)
			mustDo(t, s.Close())
			if open := w.Open(); len(open) > 0 {
				t.Errorf("left open: %q", open)
			}
		})
	}
}

func TestRootOfAnotherUser(t *testing.T) {
	for _, part := range []string{"", disk.NamespaceDir} {
		d, s := storetest.SimStore(t, nil)
		mustEnqueue(t, s, "mail", small("a"))
		s.Close()
		d.Chown(filepath.Join(simDir, part), 4711)
		d.Chmod(filepath.Join(simDir, part), 0o755)
		before := d.Tree()
		names := filepath.Base(filepath.Join(simDir, part))
		_, err := holdfast.Open(t.Context(), simDir, storetest.Options(seam.Options{FS: d.Process()}))
		storetest.WantError(t, "open", err, queue.ErrUnsafe, names)
		if part == "" {
			_, err = holdfast.Create(t.Context(), simDir, storetest.Options(seam.Options{FS: d.Process()}))
			storetest.WantError(t, "create", err, queue.ErrUnsafe, names)
			_, err = holdfast.ResumeCreate(t.Context(), simDir, storetest.Options(seam.Options{FS: d.Process()}))
			storetest.WantError(t, "resume", err, queue.ErrUnsafe, names)
		}
		if d.Tree() != before {
			t.Errorf("changed:\n%s", d.Tree())
		}
	}
}

// Exactly one concurrent Create wins. Concurrent OpenOrCreate calls share a
// store.
func TestRacingCreates(t *testing.T) {
	t.Parallel()
	for range 100 {
		d := storetest.NewDisk()
		raceToCreate(t, func() fsguard.FS { return d.Process() }, simDir)
	}
	for range 5 {
		dir := filepath.Join(t.TempDir(), "store")
		raceToCreate(t, fsguard.OS, dir)
		storetest.MustVerify(t, dir)
		storetest.MustVerify(t, dir+"-2")
	}
}

func raceToCreate(t *testing.T, fsys func() fsguard.FS, dir string) {
	t.Helper()
	race := func(dir string, way func(context.Context, string, *holdfast.Options) (*holdfast.Store, error)) (ids []string, errs []error) {
		const racers = 4
		ids, errs = make([]string, racers), make([]error, racers)
		var wg sync.WaitGroup
		start := make(chan struct{})
		for i := range racers {
			wg.Go(func() {
				<-start
				s, err := way(t.Context(), dir, storetest.Options(seam.Options{FS: fsys()}))
				if errs[i] = err; err == nil {
					ids[i] = s.ID()
					s.Close()
				}
			})
		}
		close(start)
		wg.Wait()
		return ids, errs
	}
	won := 0
	_, errs := race(dir, holdfast.Create)
	for _, err := range errs {
		switch {
		case err == nil:
			won++
		case !errors.Is(err, queue.ErrExists):
			t.Errorf("create: %v", err)
		}
	}
	if won != 1 {
		t.Errorf("%d creates won", won)
	}
	ids, errs := race(dir+"-2", holdfast.OpenOrCreate)
	for i, err := range errs {
		if err != nil || ids[i] != ids[0] {
			t.Errorf("open or create: %v; stores %q", err, ids)
		}
	}
}

// ResumeCreate finishes a Create that was killed at any operation, even if it is
// killed itself and repeated.
func TestResumeAfterEveryPrefix(t *testing.T) {
	testrun.NeedFull(t, "makes many stores")
	t.Parallel()
	d := storetest.NewDisk()
	ops := interruptCreate(d, holdfast.Create, faultfs.Plan{Mode: faultfs.StoppingBefore})
	found := map[string]int{}
	step := 1
	if !testrun.Exhaustive() {
		step = 11
	}
	for n := 1; n <= ops; n++ {
		for _, mode := range []faultfs.Mode{faultfs.StoppingBefore, faultfs.StoppingAfter} {
			d := storetest.NewDisk()
			interruptCreate(d, holdfast.Create, faultfs.Plan{Mode: mode, N: n})
			at := fmt.Sprintf("create interrupted at %d of %d", n, ops)
			state := classifyStore(t, d, at)
			found[state]++
			checkResume(t, d.Clone(), at, state)
			if state != "interrupted" || mode == faultfs.StoppingBefore {
				continue
			}
			resumeOps := interruptCreate(d.Clone(), holdfast.ResumeCreate, faultfs.Plan{Mode: faultfs.StoppingBefore})
			for m := 1 + n%step; m <= resumeOps; m += step {
				d := d.Clone()
				interruptCreate(d, holdfast.ResumeCreate, faultfs.Plan{Mode: faultfs.StoppingAfter, N: m})
				at := fmt.Sprintf("%s, resume at %d of %d", at, m, resumeOps)
				checkResume(t, d, at, classifyStore(t, d, at))
			}
		}
	}
	t.Logf("%d operations; found: %v", ops, found)
	for _, state := range []string{"nothing", "interrupted", "whole"} {
		if found[state] == 0 {
			t.Errorf("no prefix was found as %s", state)
		}
	}
}

// interruptCreate runs a creation until plan kills it, and returns its operation
// count.
func interruptCreate(d *simfs.Disk, way func(context.Context, string, *holdfast.Options) (*holdfast.Store, error), plan faultfs.Plan) int {
	p := d.Process()
	plan.SplitWrites, plan.OnStop = true, p.Kill
	w := faultfs.Wrap(p, plan)
	if s, err := way(context.Background(), simDir, storetest.Options(seam.Options{FS: w})); err == nil {
		s.Close()
	}
	p.Kill()
	return w.Ops()
}

// classifyStore classifies the result of Open, which must not change the disk.
func classifyStore(t *testing.T, d *simfs.Disk, at string) string {
	t.Helper()
	before := d.Tree()
	p := d.Process()
	s, err := holdfast.Open(t.Context(), simDir, storetest.Options(seam.Options{FS: p}))
	state := ""
	switch {
	case err == nil:
		state = "whole"
		s.Close()
	case errors.Is(err, queue.ErrNoStore):
		state = "nothing"
	case errors.Is(err, holdfast.ErrInterruptedInit):
		state = "interrupted"
	default:
		t.Errorf("%s: open: %v\n%s", at, err, before)
	}
	_, err = holdfast.OpenReadOnly(t.Context(), simDir, storetest.Options(seam.Options{FS: p}))
	if (err == nil) != (state == "whole") {
		t.Errorf("%s: %s, but open read-only: %v", at, state, err)
	}
	if d.Tree() != before {
		t.Errorf("%s: opening changed\n%sinto\n%s", at, before, d.Tree())
	}
	return state
}

func checkResume(t *testing.T, d *simfs.Disk, at, state string) {
	t.Helper()
	before := d.Tree()
	o := storetest.Options(seam.Options{FS: d.Process()})
	if state == "interrupted" {
		for name, way := range map[string]func(context.Context, string, *holdfast.Options) (*holdfast.Store, error){"create": holdfast.Create, "open or create": holdfast.OpenOrCreate} {
			if _, err := way(t.Context(), simDir, o); !errors.Is(err, holdfast.ErrInterruptedInit) || d.Tree() != before {
				t.Errorf("%s: %s: %v\n%s", at, name, err, d.Tree())
			}
		}
	}
	s, err := holdfast.ResumeCreate(t.Context(), simDir, o)
	want := map[string]error{"interrupted": nil, "nothing": queue.ErrNoStore, "whole": queue.ErrExists}[state]
	if !errors.Is(err, want) {
		t.Errorf("%s: %s: resume: %v", at, state, err)
		return
	}
	if err != nil && d.Tree() != before {
		t.Errorf("%s: %s: resume changed\n%sinto\n%s", at, state, before, d.Tree())
	}
	if err != nil {
		if s, err = holdfast.OpenOrCreate(t.Context(), simDir, o); err != nil {
			t.Errorf("%s: %s: open or create: %v", at, state, err)
			return
		}
	}
	mustEnqueue(t, s, "mail", small("a"))
	r, err := filestore.Of(s).Verify(t.Context(), filestore.VerifyOptions{})
	if err != nil || !r.OK || !r.Confirmed || r.Temps > 0 || r.Messages != 1 {
		t.Errorf("%s: %s: verify: %+v, %v", at, state, r, err)
	}
	s.Close()
}
