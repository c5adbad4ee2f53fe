//go:build unix

package filtered

import (
	"errors"
	"fmt"
	"io/fs"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/fsguard"
)

func TestExercise(t *testing.T) { each(t, testExercise) }

func testExercise(t *testing.T, fsys fsguard.FS) {
	dir := t.TempDir()
	ok(t, exercise(fsys, dir))
	ok(t, exercise(fsys, dir)) // the first run must have cleaned up
	ok(t, exerciseLink(fsys, dir))
	ok(t, exerciseLink(fsys, dir))
}

// exercise smoke-tests every method except Link, for use under seccomp filters.
func exercise(fsys fsguard.FS, path string) (err error) {
	d, err := fsys.OpenRoot(path)
	if err != nil {
		return err
	}
	f, err := d.Create("a")
	if err != nil {
		return err
	}
	var w fsguard.Watch
	var sub fsguard.Dir
	steps := []struct {
		name string
		step func() error
	}{
		{"stat", func() error { _, err := fsys.Stat(path); return err }},
		{"dir name", func() error { return equal(d.Name(), path) }},
		{"dir info", func() error { _, err := d.Info(); return err }},
		{"space", func() error { _, err := d.Space(); return err }},
		{"dir lock", func() error { return d.Lock(fsguard.Exclusive) }},
		{"dir try", func() error { return held(d.TryLock(fsguard.Shared)) }},
		{"dir unlock", func() error { return d.Unlock() }},
		{"file name", func() error { return equal(f.Name(), "a") }},
		{"file info", func() error { _, err := f.Info(); return err }},
		{"file lock", func() error { return f.Lock(fsguard.Shared) }},
		{"file try", func() error { return held(f.TryLock(fsguard.Exclusive)) }},
		{"file unlock", func() error { return f.Unlock() }},
		{"write", func() error { _, err := f.WriteAt([]byte("abc"), 0); return err }},
		{"allocate", func() error { return f.Allocate(100_000) }},
		{"read", func() error {
			p := make([]byte, 3)
			_, err := f.ReadAt(p, 0)
			return errors.Join(err, equal(string(p), "abc"))
		}},
		{"sync", func() error { return f.Sync() }},
		{"dup", func() error {
			dup, err := f.Dup()
			if err != nil {
				return err
			}
			return dup.Close()
		}},
		{"syncdir", func() error { return d.Sync() }},
		{"syncall", func() error { return fsys.SyncAll(f, d, f) }},
		{"close file", func() error { return f.Close() }},
		{"open", func() (err error) { f, err = d.Open("a"); return err }},
		{"close again", func() error { return f.Close() }},
		{"openwrite", func() (err error) { f, err = d.OpenWrite("a"); return err }},
		{"watch", func() (err error) { w, err = fsys.Watch(path, "a"); return err }},
		{"writefile", func() error { return d.WriteFile("b", []byte("xyz")) }},
		{"rename", func() error { return d.Rename("b", "a") }},
		{"watch channel", func() error { <-w.C(); return nil }},
		{"watch reliable", func() error { _ = w.Reliable(); return nil }},
		{"watch lost", func() error { return held(!w.Lost(), nil) }},
		{"close watch", func() error { return w.Close() }},
		{"mkdir", func() error { return d.Mkdir("sub") }},
		{"opendir", func() error { return closed(d.OpenDir("sub")) }},
		{"opendir again", func() (err error) { sub, err = d.OpenDir("sub"); return err }},
		{"move", func() error { return d.Move("a", sub, "b") }},
		{"movenew", func() error {
			return newOrNot(d.MoveNew("sub", d, "moved"), func() error { return d.Rename("sub", "moved") })
		}},
		{"movenew back", func() error {
			return newOrNot(d.MoveNew("moved", d, "sub"), func() error { return d.Rename("moved", "sub") })
		}},
		{"move back", func() error { return sub.Move("b", d, "a") }},
		{"close sub", func() error { return sub.Close() }},
		{"opendir .", func() error { return closed(d.OpenDir(".")) }},
		{"opendir of a file", func() error { _, err := d.OpenDir("a"); return is(err, fsguard.ErrNotPlain) }},
		{"open of a directory", func() error { _, err := d.OpenWrite("sub"); return is(err, fsguard.ErrNotPlain) }},
		{"open of a missing file", func() error { _, err := d.Open("c"); return is(err, fs.ErrNotExist) }},
		{"readdir", func() error {
			names, err := d.ReadDir()
			return errors.Join(err, equal(fmt.Sprint(names), "[a sub]"))
		}},
		{"remove", func() error { return d.Remove("a") }},
		{"removedir", func() error { return d.RemoveDir("sub") }},
		{"lstat", func() error { _, err := d.Lstat("a"); return is(err, fs.ErrNotExist) }},
		{"close file at the end", func() error { return f.Close() }},
		{"close", func() error { return d.Close() }},
	}
	for _, s := range steps {
		if err := s.step(); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	return nil
}

// exerciseLink is exercise for the one call that an Android app may not make.
func exerciseLink(fsys fsguard.FS, path string) error {
	d, err := fsys.OpenRoot(path)
	if err != nil {
		return err
	}
	defer d.Close()
	f, err := d.Create("a")
	if err != nil {
		return err
	}
	defer f.Close()
	if err := d.Link("a", d, "b"); err != nil {
		return err
	}
	info, err := f.Info()
	return errors.Join(err, equal(fmt.Sprint(info.Links), "2"), d.Remove("a"), d.Remove("b"))
}

// newOrNot returns MoveNew's error, or calls other if MoveNew is unsupported.
func newOrNot(err error, other func() error) error {
	if errors.Is(err, errors.ErrUnsupported) || errors.Is(err, unix.EINVAL) {
		return other()
	}
	return err
}

func equal(got, want string) error {
	if got != want {
		return fmt.Errorf("got %q, want %q", got, want)
	}
	return nil
}

func held(got bool, err error) error {
	if err == nil && !got {
		return errors.New("the lock was not acquired")
	}
	return err
}

func closed(d fsguard.Dir, err error) error {
	if err != nil {
		return err
	}
	return d.Close()
}

func is(err, want error) error {
	if !errors.Is(err, want) {
		return fmt.Errorf("got %v, want %v", err, want)
	}
	return nil
}
