//go:build unix

package migrate

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	v1 "example.com/holdfast/v1"
	v2 "example.com/holdfast/v2"
)

// roleFixture returns a fixture with one pending and one failed entry.
func roleFixture(t *testing.T) *fixture {
	s := newFixture(t, t.TempDir())
	s.put(v1.EntryPending, "a", `"pending"`, 1)
	s.put(v1.EntryFailed, "f", `"failed"`, 2)
	return s
}

// roleRefused checks that Import fails as described and changes nothing.
func roleRefused(t *testing.T, s *fixture, st *v2.Store, o Options, what error, words ...string) {
	t.Helper()
	for _, dry := range []bool{true, false} {
		o.DryRun = dry
		before, status := s.tree(), queueStatus(t, st)
		_, err := Import(context.Background(), st, o)
		if !errors.Is(err, what) {
			t.Fatalf("dry run %v: got %v, want %v", dry, err, what)
		}
		for _, word := range words {
			if !strings.Contains(err.Error(), word) {
				t.Errorf("%q does not contain %q", err, word)
			}
		}
		if after := s.tree(); after != before || queueStatus(t, st) != status {
			t.Errorf("changed\n%s\nto\n%s", before, after)
		}
	}
}

// A marked directory cannot change its role, and a failed directory belongs to
// one import only.
func TestDirectoryHasOneRole(t *testing.T) {
	ctx := context.Background()
	for _, cutAt := range []string{"import open", ""} {
		name := "open"
		if cutAt == "" {
			name = "closed"
		}
		t.Run(name, func(t *testing.T) {
			s, other := roleFixture(t), roleFixture(t)
			st := s.open()
			o := s.options()
			part, cut := context.WithCancel(ctx)
			defer cut()
			o.step = func(step string) {
				if step == cutAt {
					cut()
				}
			}
			if _, err := Import(part, st, o); (err == nil) != (cutAt == "") {
				t.Fatal(err)
			}
			o.step = nil
			into := Options{Queue: "news", SourceStopped: true}

			into.From, into.Failed = s.fails, ""
			roleRefused(t, s, st, into, ErrOtherImport, s.fails, "the failed directory of "+s.from)
			into.From, into.Failed = other.from, s.from
			roleRefused(t, other, st, into, ErrOtherImport, s.from, "it is a queue directory")
			into.From, into.Failed = other.from, s.fails
			roleRefused(t, other, st, into, ErrOtherImport, s.fails, s.from)
			for _, call := range []string{"abandon", "remove"} {
				into.From, into.Failed = s.fails, ""
				if err := operations[call](ctx, st, into); !errors.Is(err, ErrOtherImport) {
					t.Errorf("%s: %v", call, err)
				}
			}

			if cutAt != "" { // Abandon frees the failed directory
				_, err := Abandon(ctx, st, o)
				must(t, err)
				if got := s.names(s.from) + s.names(s.fails); got != "a.jsonf.json" {
					t.Errorf("left %q", got)
				}
				into.From, into.Failed = other.from, s.fails
				_, err = Import(ctx, st, into)
				must(t, err)
				return
			}
			_, err := RemoveSource(ctx, st, o)
			must(t, err)
			if got := s.names(s.from) + " " + s.names(s.fails); got != ".holdfast-import .holdfast-import" {
				t.Errorf("left %q", got)
			}
			into.From, into.Failed = other.from, s.fails
			roleRefused(t, other, st, into, ErrOtherImport)
			into.Failed = ""
			rep, err := Import(ctx, st, into)
			if must(t, err); rep.Pending != 1 || rep.Failed != 0 || rep.FailedDir != "" {
				t.Errorf("without: %+v", rep)
			}
		})
	}
}

// If an import stops between its two markers and another takes the failed
// directory, the first can be abandoned but not resumed.
func TestFailedDirectoryIsTakenMeanwhile(t *testing.T) {
	ctx := context.Background()
	s, other := roleFixture(t), roleFixture(t)
	st := s.open()
	o := s.options()
	o.step = func(step string) {
		if step == "marked" {
			must(t, os.WriteFile(filepath.Join(s.fails, ".holdfast-import"), roleMark(t, other, st), 0o600))
		}
	}
	if _, err := Import(ctx, st, o); !errors.Is(err, ErrOtherImport) {
		t.Fatalf("got %v", err)
	}
	o.step = nil
	if _, err := Import(ctx, st, o); !errors.Is(err, ErrOtherImport) {
		t.Errorf("again: %v", err)
	}
	_, err := Abandon(ctx, st, o)
	must(t, err)
	if got := s.names(s.from) + " " + s.names(s.fails); got != "a.json .holdfast-import f.json" {
		t.Errorf("left %q", got) // the other one's marker stays
	}
}

// roleMark returns the marker that an import writes to the failed directory.
func roleMark(t *testing.T, s *fixture, st *v2.Store) []byte {
	t.Helper()
	o := s.options()
	o.Queue = "other"
	_, err := Import(context.Background(), st, o)
	must(t, err)
	text, err := os.ReadFile(filepath.Join(s.fails, ".holdfast-import"))
	must(t, err)
	return text
}

// Resuming requires the original failed directory, which may have been moved.
func TestOtherFailedDirectory(t *testing.T) {
	ctx := context.Background()
	s := roleFixture(t)
	st := s.open()
	o := s.options()
	part, cut := context.WithCancel(ctx)
	o.step = func(step string) {
		if step == "import open" {
			cut()
		}
	}
	if _, err := Import(part, st, o); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	o.step = nil
	wrong := o
	wrong.Failed = filepath.Join(s.dir, "wrong")
	must(t, os.Mkdir(wrong.Failed, 0o700))
	roleRefused(t, s, st, wrong, ErrOtherImport, s.fails, wrong.Failed)
	if _, err := Abandon(ctx, st, wrong); !errors.Is(err, ErrOtherImport) {
		t.Errorf("abandon with another: %v", err)
	}
	moved := o
	moved.Failed = filepath.Join(s.dir, "moved")
	must(t, os.Rename(s.fails, moved.Failed))
	rep, err := Import(ctx, st, moved)
	if must(t, err); !rep.Closed || rep.Failed != 1 {
		t.Errorf("moved: %+v", rep)
	}
	if _, err := RemoveSource(ctx, st, wrong); !errors.Is(err, ErrOtherImport) {
		t.Errorf("remove with another: %v", err)
	}
	got, err := RemoveSource(ctx, st, moved)
	if must(t, err); got.Removed != 2 {
		t.Errorf("removed %+v", got)
	}
}

// Unsuitable directories are refused before anything is written.
func TestWrongDirectories(t *testing.T) {
	const lock = ".fs-safe-transfer-0123456789abcdef0123456789abcdef.lock"
	for name, c := range map[string]struct {
		set  func(s *fixture, o *Options)
		want error
		word string
	}{
		"swapped, a claim":                      {func(s *fixture, o *Options) { s.put(v1.EntryClaimed, "c", "1", 1); roleSwap(o) }, errSwapped, "c.processing"},
		"swapped, a delivered marker":           {func(s *fixture, o *Options) { roleFile(s, "d.delivered"); roleSwap(o) }, errSwapped, "d.delivered"},
		"swapped, a lock":                       {func(s *fixture, o *Options) { roleFile(s, lock); roleSwap(o) }, errSwapped, lock},
		"swapped, a retirement":                 {func(s *fixture, o *Options) { roleDir(s, ".fs-safe-retirements"); roleSwap(o) }, errSwapped, ".fs-safe-retirements"},
		"a store":                               {func(s *fixture, o *Options) { o.From = s.store }, errInStore, "is a store"},
		"inside a store":                        {func(s *fixture, o *Options) { o.From = filepath.Join(s.store, storeDir) }, errInStore, "inside the store " + "/"},
		"above a store":                         {func(s *fixture, o *Options) { o.From = s.dir }, errInStore, "store"},
		"far above the store":                   {func(s *fixture, o *Options) { o.From = filepath.Dir(s.dir) }, errInStore, "store"},
		"the failed directory is a store":       {func(s *fixture, o *Options) { o.Failed = s.store }, errInStore, "is a store"},
		"the failed directory contains a store": {func(s *fixture, o *Options) { o.Failed = s.dir }, errInStore, "store"},
		"by a symlink": {func(s *fixture, o *Options) {
			o.From = filepath.Join(s.from, "..", "..", "link")
			o.From = filepath.Join(s.t.TempDir(), "link")
			must(s.t, os.Symlink(s.store, o.From))
		}, errInStore, "is a store"},
		"empty": {func(s *fixture, o *Options) { must(s.t, os.Remove(s.path(v1.EntryPending, "a"))) }, ErrEmptySource, "v1"},
		"unrelated files": {func(s *fixture, o *Options) {
			must(s.t, os.Remove(s.path(v1.EntryPending, "a")))
			roleFile(s, "README")
		}, ErrEmptySource, "v1"},
	} {
		t.Run(name, func(t *testing.T) {
			s := roleFixture(t)
			st := s.open()
			o := s.options()
			c.set(s, &o)
			roleRefused(t, s, st, o, c.want, c.word)
		})
	}

	// A drained queue directory is accepted.
	s := roleFixture(t)
	must(t, os.Remove(s.path(v1.EntryPending, "a")))
	roleDir(s, ".fs-safe-retirements")
	rep, err := Import(context.Background(), s.open(), s.options())
	if must(t, err); rep.Failed != 1 || !rep.Closed {
		t.Errorf("drained queue: %+v", rep)
	}
}

func roleSwap(o *Options) { o.From, o.Failed = o.Failed, o.From }

func roleFile(s *fixture, name string) {
	must(s.t, os.WriteFile(filepath.Join(s.from, name), []byte("{}"), 0o600))
}

func roleDir(s *fixture, name string) { must(s.t, os.Mkdir(filepath.Join(s.from, name), 0o700)) }

// A validation error leaves locks and interrupted transitions untouched. After
// a later error, the report lists exactly the completed steps.
func TestReportAfterAnError(t *testing.T) {
	ctx := context.Background()
	set := func(t *testing.T) (*fixture, Options) {
		s := newFixture(t, t.TempDir())
		s.populate()
		o := s.options()
		o.RemoveLocks = []string{staleLock, ".fs-safe-transfer-00000000000000000000000000000000.lock"}
		return s, o
	}
	t.Run("refused", func(t *testing.T) {
		s, o := set(t)
		roleFile(s, "dot..json")
		before := s.tree()
		rep, err := Import(ctx, s.open(), o)
		if !errors.Is(err, ErrUnimportable) || len(rep.LocksRemoved)+len(rep.Recovered)+len(rep.Skipped) > 0 {
			t.Errorf("got %v, %+v", err, rep)
		}
		if after := s.tree(); after != before {
			t.Errorf("changed\n%s\nto\n%s", before, after)
		}
	})
	t.Run("interrupted", func(t *testing.T) {
		s, o := set(t)
		part, cut := context.WithCancel(ctx)
		o.step = func(step string) {
			if step == "recovered" {
				cut()
			}
		}
		rep, err := Import(part, s.open(), o)
		if !errors.Is(err, context.Canceled) || len(rep.LocksRemoved) != 1 || len(rep.Recovered) != 1 || rep.Token != "" {
			t.Errorf("got %v, %+v", err, rep)
		}
		if len(rep.LocksMissing) != 1 || rep.LocksMissing[0] != o.RemoveLocks[1] {
			t.Errorf("missing %v", rep.LocksMissing)
		}
	})
}

// The error identifies a marker of another store, whatever its queue or state.
func TestMarkerOfAnotherStore(t *testing.T) {
	ctx := context.Background()
	s, other := roleFixture(t), roleFixture(t)
	st, otherStore := s.open(), other.open()
	_, err := Import(ctx, st, s.options())
	must(t, err)
	for call, do := range operations {
		var where *MarkerError
		if err := do(ctx, otherStore, s.options()); !errors.As(err, &where) || !where.OtherStore || where.Store != st.ID() || !strings.Contains(err.Error(), st.ID()) {
			t.Errorf("%s elsewhere: %v", call, err)
		}
		o := s.options()
		o.Queue = "news"
		if err := do(ctx, st, o); !errors.As(err, &where) || where.OtherStore || where.Queue != "mail" {
			t.Errorf("%s into another queue: %v", call, err)
		}
	}
}

// An omitted failed directory can be imported later with an empty queue
// directory. A missing failed directory does not prevent Abandon.
func TestForgottenFailedDirectory(t *testing.T) {
	ctx := context.Background()
	s := roleFixture(t)
	st := s.open()
	o := s.options()
	o.Failed = ""
	_, err := Import(ctx, st, o)
	must(t, err)
	roleRefused(t, s, st, s.options(), ErrClosedSource, "without a failed directory", "docs/guides/from-v1.md")
	withFailed := s.options()
	withFailed.From = filepath.Join(s.dir, "evidence")
	must(t, os.MkdirAll(filepath.Join(withFailed.From, ".fs-safe-retirements"), 0o700))
	part, cut := context.WithCancel(ctx)
	withFailed.step = func(step string) {
		if step == "import open" {
			cut()
		}
	}
	if _, err = Import(part, st, withFailed); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	away := s.fails + ".away"
	must(t, os.Rename(s.fails, away))
	withFailed.step = nil
	_, err = Abandon(ctx, st, withFailed)
	must(t, err, os.Rename(away, s.fails), os.Remove(filepath.Join(s.fails, ".holdfast-import")))
	_, err = Import(ctx, st, withFailed)
	must(t, err)
	if diff := diffMessages(s.holds(st), s.want); diff != "" {
		t.Error(diff)
	}
}
