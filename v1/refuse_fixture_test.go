//go:build unix

package holdfast

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/internal/fsguard"
)

// hookFS intercepts calls with hooks that receive the paths and the real
// call.
type hookFS struct {
	fsguard.FS
	link, moveNew hookFunc                                                                   // nil: the true call
	open          func(path string, call func() (fsguard.File, error)) (fsguard.File, error) // the same
}

type hookFunc func(old, new string, call func() error) error

// hookFS gives the filesystem of a mechanism with hooks.
func (w variant) hookFS(t testing.TB, link, moveNew hookFunc) fsguard.FS {
	t.Helper()
	inner, err := w.mechanism.open()
	mustDo(t, err)
	return &hookFS{FS: inner, link: link, moveNew: moveNew}
}

func (f *hookFS) OpenRoot(path string) (fsguard.Dir, error) {
	d, err := f.FS.OpenRoot(path)
	if err != nil {
		return nil, err
	}
	return &hookDir{d, f, path}, nil
}

type hookDir struct {
	fsguard.Dir
	fs   *hookFS
	path string
}

func (d *hookDir) OpenDir(name string) (fsguard.Dir, error) {
	sub, err := d.Dir.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return &hookDir{sub, d.fs, filepath.Join(d.path, name)}, nil
}

func (d *hookDir) Open(name string) (fsguard.File, error) {
	call := func() (fsguard.File, error) { return d.Dir.Open(name) }
	if d.fs.open == nil {
		return call()
	}
	return d.fs.open(filepath.Join(d.path, name), call)
}

func (d *hookDir) Move(old string, to fsguard.Dir, name string) error {
	return d.Dir.Move(old, to.(*hookDir).Dir, name)
}

func (d *hookDir) Link(old string, to fsguard.Dir, name string) error {
	return d.hooked(d.fs.link, d.Dir.Link, old, to, name)
}

func (d *hookDir) MoveNew(old string, to fsguard.Dir, name string) error {
	return d.hooked(d.fs.moveNew, d.Dir.MoveNew, old, to, name)
}

func (d *hookDir) hooked(hook hookFunc, do func(string, fsguard.Dir, string) error, old string, to fsguard.Dir, name string) error {
	inner := to.(*hookDir)
	call := func() error { return do(old, inner.Dir, name) }
	if hook == nil {
		return call()
	}
	return hook(filepath.Join(d.path, old), filepath.Join(inner.path, name), call)
}

// always returns a hook that fails with err.
func always(err error) hookFunc {
	return func(old, new string, _ func() error) error {
		return &fsguard.Error{Op: fsguard.OpLink, Name: filepath.Base(old) + " to " + filepath.Base(new), Err: err}
	}
}

// onEntries applies hook to everything but temporary files.
func onEntries(hook hookFunc) hookFunc {
	return func(old, new string, call func() error) error {
		if isTemp(old) {
			return call()
		}
		return hook(old, new, call)
	}
}

// refuseFixture is an operation that needs Link or MoveNew.
type refuseFixture struct {
	name  string
	build func(t testing.TB, d testDirs)
	do    func(ctx context.Context, s *Store) error

	queue, failed string // expected contents after success
}

var refuseFixtures = []refuseFixture{
	{"claim", func(t testing.TB, d testDirs) {
		mustWrite(t, d.at("a.json"), `1`)
	}, func(ctx context.Context, s *Store) error {
		return loadAndClose(ctx, s, "a", "1")
	}, "a.processing 1", ""},

	{"batch claim", func(t testing.TB, d testDirs) {
		mustWrite(t, d.at("a.json"), `1`)
		mustWrite(t, d.at("b.json"), `2`)
		writeClaimed(t, d, "c", `3`)
	}, func(ctx context.Context, s *Store) error {
		b, err := s.LoadPending(ctx, nil)
		for _, c := range b.Claims {
			err = errors.Join(err, c.Close())
		}
		if want := 1; err != nil && len(b.Claims) != want || err == nil && len(b.Claims) != 3 || len(b.Skipped) != 0 {
			return fmt.Errorf("got %d claims and %d skipped with error %v", len(b.Claims), len(b.Skipped), err)
		}
		return err
	}, "a.processing 1, b.processing 2, c.processing 3", ""},

	{"quarantine", func(t testing.TB, d testDirs) {
		writeClaimed(t, d, "a", `1`)
		mustWrite(t, d.at("a.json"), `2`)
	}, func(ctx context.Context, s *Store) error {
		c, err := s.Load(ctx, "a", nil)
		if err != nil {
			return err
		}
		return errors.Join(s.Fail(ctx, c), c.Close())
	}, "a.json 2", "a.json 1"},

	{"quarantine by ID", func(t testing.TB, d testDirs) {
		writeClaimed(t, d, "a", `1`)
	}, func(ctx context.Context, s *Store) error {
		return s.FailID(ctx, "a")
	}, "", "a.json 1"},

	{"quarantine of a pending entry", func(t testing.TB, d testDirs) {
		mustWrite(t, d.at("a.json"), `1`)
	}, func(ctx context.Context, s *Store) error {
		return s.FailID(ctx, "a")
	}, "", "a.json 1"},

	{"restoration before a load", writeRetirement, func(ctx context.Context, s *Store) error {
		return loadAndClose(ctx, s, "a", "1")
	}, "a.json 2, a.processing 1", ""},

	{"restoration before an ack", writeRetirement, func(ctx context.Context, s *Store) error {
		return s.AckID(ctx, "a")
	}, "a.json 2", ""},

	{"restoration before a quarantine", writeRetirement, func(ctx context.Context, s *Store) error {
		return s.FailID(ctx, "a")
	}, "a.json 2", "a.json 1"},
}

// interruptedFixtures lists crash leftovers whose recovery needs neither call.
var interruptedFixtures = []refuseFixture{
	{"claim of two links", func(t testing.TB, d testDirs) {
		writeClaimed(t, d, "a", `1`)
		mustDo(t, os.Link(d.at("a.processing"), d.at("a.json")))
	}, func(ctx context.Context, s *Store) error {
		return loadAndClose(ctx, s, "a", "1")
	}, "a.processing 1", ""},

	{"record of the claim itself", func(t testing.TB, d testDirs) {
		writeClaimed(t, d, "a", `1`)
		mustDo(t, os.MkdirAll(d.at(retirementsDir, "a.json"), 0o700),
			os.Link(d.at("a.processing"), d.at(retirementsDir, "a.json", retiredEntry)))
	}, func(ctx context.Context, s *Store) error {
		return loadAndClose(ctx, s, "a", "1")
	}, "a.processing 1", ""},

	{"superseded record", func(t testing.TB, d testDirs) {
		writeRetirement(t, d)
		mustWrite(t, d.at("a.json"), `3`)
	}, func(ctx context.Context, s *Store) error {
		return loadAndClose(ctx, s, "a", "1")
	}, "a.json 3, a.processing 1", ""},

	{"empty record", func(t testing.TB, d testDirs) {
		writeClaimed(t, d, "a", `1`)
		mustDo(t, os.MkdirAll(d.at(retirementsDir, "a.json"), 0o700))
	}, func(ctx context.Context, s *Store) error {
		return s.AckID(ctx, "a")
	}, "", ""},

	{"quarantine interrupted with both names", func(t testing.TB, d testDirs) {
		writeClaimed(t, d, "a", `1`)
		mustDo(t, os.Link(d.at("a.processing"), filepath.Join(d.failed, "a.json")))
	}, func(ctx context.Context, s *Store) error {
		if err := loadAndClose(ctx, s, "a", "1"); !errors.Is(err, ErrNotFound) {
			return fmt.Errorf("load: got %v, want %v", err, ErrNotFound)
		}
		return nil
	}, "", "a.json 1"},

	{"delivered marker", func(t testing.TB, d testDirs) {
		mustWrite(t, d.at("a.delivered"), `1`)
	}, func(ctx context.Context, s *Store) error {
		_, err := s.LoadPending(ctx, nil)
		return err
	}, "", ""},
}

func loadAndClose(ctx context.Context, s *Store, id, payload string) error {
	c, err := s.Load(ctx, id, nil)
	if err != nil {
		return err
	}
	if string(c.Payload) != payload {
		err = fmt.Errorf("loaded %q, want %q", c.Payload, payload)
	}
	return errors.Join(err, c.Close())
}

// writeClaimed makes a claimed entry without any call that may be refused.
func writeClaimed(t testing.TB, d testDirs, id, payload string) {
	t.Helper()
	mustWrite(t, d.at(id+processingSuffix), payload)
}

// writeRetirement leaves a retirement that took a newer entry and did not restore it.
func writeRetirement(t testing.TB, d testDirs) {
	t.Helper()
	writeClaimed(t, d, "a", `1`)
	mustDo(t, os.MkdirAll(d.at(retirementsDir, "a.json"), 0o700))
	mustWrite(t, d.at(retirementsDir, "a.json", retiredEntry), `2`)
}

// wantRefusal checks that err is a LinkError with route and errno.
func wantRefusal(err error, route Route, errno syscall.Errno) error {
	var refused *LinkError
	var code Code
	switch {
	case !errors.Is(err, ErrHelperUnavailable), !errors.As(err, &code), code != ErrHelperUnavailable:
		return fmt.Errorf("got %v, want %v", err, ErrHelperUnavailable)
	case !errors.As(err, &refused):
		return fmt.Errorf("got %T %v, want a *LinkError", err, err)
	case refused.Errno != errno || !errors.Is(err, errno) || refused.Route != route || refused.Emulated:
		return fmt.Errorf("got %+v, want %v by %v", refused, errno, route)
	case refused.From == "" || refused.To == "" || !strings.Contains(err.Error(), errno.Error()):
		return fmt.Errorf("%q lacks details", err)
	}
	return nil
}

var (
	linkErrnos   = []syscall.Errno{syscall.EACCES, syscall.EPERM, syscall.EXDEV, syscall.ENOTSUP, syscall.EOPNOTSUPP, syscall.ENOSYS}
	renameErrnos = []syscall.Errno{syscall.EINVAL, syscall.EXDEV, syscall.ENOTSUP, syscall.EOPNOTSUPP, syscall.ENOSYS}
)

// refusals are the errnos by which the call of a route is refused, each number once.
func (w variant) refusals() []syscall.Errno {
	errnos := linkErrnos
	if w.route == RenameNoReplace {
		errnos = renameErrnos
	}
	if w.mechanism != Auto && !exhaustive() {
		errnos = errnos[:1]
	}
	return slices.Compact(slices.Clone(errnos))
}

// hooked intercepts this route's call and forbids the other route's.
func (w variant) hooked(t testing.TB, hook hookFunc) fsguard.FS {
	t.Helper()
	forbidden := func(old, new string, call func() error) error {
		t.Errorf("%v made the other route's call, from %s to %s", w, old, new)
		return call()
	}
	if w.route == RenameNoReplace {
		return w.hookFS(t, forbidden, hook)
	}
	return w.hookFS(t, hook, forbidden)
}
