//go:build unix

package migrate

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.com/holdfast/internal/filestore"
	v1 "example.com/holdfast/v1"
	v2 "example.com/holdfast/v2"
)

// revertStore runs an import, then replaces the store with a copy taken before the
// import or at the given step.
func revertStore(t *testing.T, s *fixture, at string) *v2.Store {
	t.Helper()
	ctx := context.Background()
	copied := filepath.Join(s.dir, "copy")
	o := s.options()
	o.step = func(step string) {
		if step == at {
			must(t, os.CopyFS(copied, os.DirFS(s.store)))
		}
	}
	o.step("")
	st := s.open()
	_, err := Import(ctx, st, o)
	must(t, err, st.Close(), os.RemoveAll(s.store), os.Rename(copied, s.store), os.Chmod(s.store, 0o700))
	older, err := v2.Open(ctx, s.store, &v2.Options{OnDeadOwner: v2.AutoRecover})
	must(t, err)
	t.Cleanup(func() { must(t, older.Close()) })
	return older
}

// If the store is older than a closed marker, every call reports that and
// changes nothing. The documented remedy works.
func TestRestoredStore(t *testing.T) {
	ctx := context.Background()
	for name, at := range map[string]string{"from before the import": "", "while it was open": "added"} {
		t.Run(name, func(t *testing.T) {
			s := roleFixture(t)
			older := revertStore(t, s, at)
			before, open := s.tree(), at != ""
			into, missing, away := s.options(), s.options(), filepath.Join(s.dir, "away")
			into.Queue, missing.Failed = "news", ""
			for _, o := range []Options{s.options(), into, missing} {
				for call, err := range map[string]error{
					"import":  func() error { _, err := Import(ctx, older, o); return err }(),
					"dry run": func() error { o := o; o.DryRun = true; _, err := Import(ctx, older, o); return err }(),
					"abandon": func() error { _, err := Abandon(ctx, older, o); return err }(),
					"remove":  func() error { o := o; o.Queue = ""; _, err := RemoveSource(ctx, older, o); return err }(),
				} {
					var m *MarkerError
					if !errors.As(err, &m) || !errors.Is(err, ErrNotClosed) || errors.Is(err, ErrClosedSource) || !strings.Contains(err.Error(), "restored") ||
						!m.NotInStore || m.Open != open || m.OtherStore || m.Queue != "mail" || m.Dir != s.from || m.FailedDir != s.fails {
						t.Errorf("%s of %+v: %v, %+v", call, o, err, m)
					}
				}
			}
			if after := s.tree(); after != before {
				t.Errorf("changed\n%s\nto\n%s", before, after)
			}

			// The error omits a failed directory that is missing or belongs to
			// another import.
			var m *MarkerError
			must(t, os.Rename(s.fails, away))
			if _, err := Import(ctx, older, missing); !errors.As(err, &m) || !m.NotInStore || m.FailedDir != "" {
				t.Errorf("without the failed directory: %v, %+v", err, m)
			}
			must(t, os.Mkdir(s.fails, 0o700))
			if _, err := Import(ctx, older, missing); !errors.As(err, &m) || !m.NotInStore || m.FailedDir != "" {
				t.Errorf("with an empty one: %v, %+v", err, m)
			}
			others := filepath.Join(s.fails, ".holdfast-import")
			text, err := os.ReadFile(filepath.Join(away, ".holdfast-import"))
			must(t, err, os.WriteFile(others, []byte(strings.ReplaceAll(string(text), m.Token, filestore.NewImportToken().String())), 0o600))
			if _, err := Import(ctx, older, missing); !errors.As(err, &m) || !m.NotInStore || m.FailedDir != "" {
				t.Errorf("with another import's: %v, %+v", err, m)
			}
			must(t, os.Remove(others))
			moved := s.options()
			moved.Failed = away
			if _, err := Import(ctx, older, moved); !errors.As(err, &m) || !m.NotInStore || m.FailedDir != away {
				t.Errorf("with the failed directory elsewhere: %v, %+v", err, m)
			}
			must(t, os.Remove(s.fails), os.Rename(away, s.fails))

			if open {
				_, err := Abandon(ctx, older, Options{Queue: "mail"})
				must(t, err)
				if _, err := Import(ctx, older, s.options()); !errors.As(err, &m) || !m.NotInStore || m.Open {
					t.Errorf("Abandon: %v", err)
				}
			}
			must(t, os.Remove(filepath.Join(s.from, ".holdfast-import")), os.Remove(filepath.Join(s.fails, ".holdfast-import")))
			_, err = Import(ctx, older, s.options())
			must(t, err)
			if diff := diffMessages(s.holds(older), s.want); diff != "" {
				t.Error(diff)
			}
			if got, err := RemoveSource(ctx, older, s.options()); err != nil || got.Removed != 2 {
				t.Errorf("removed %+v, %v", got, err)
			}
		})
	}
}

// IDs that only the npm package accepts are refused or skipped. Their files
// still take part in the check for changes.
func TestImportOfLongIDs(t *testing.T) {
	ctx := context.Background()
	long := strings.Repeat("l", 247)
	for _, state := range []v1.EntryState{v1.EntryPending, v1.EntryFailed} {
		t.Run(state.String(), func(t *testing.T) {
			s := roleFixture(t)
			s.put(state, long, "1", 3)
			delete(s.want, state.String()+"/"+long)
			st := s.open()
			roleRefused(t, s, st, s.options(), ErrUnimportable, long+".json", "247", "128")
			o := s.options()
			o.SkipInvalid = true
			rep, err := Import(ctx, st, o)
			if must(t, err); len(rep.Skipped) != 1 || !strings.HasSuffix(rep.Skipped[0].File, long+".json") || len(rep.Strays) != 0 {
				t.Errorf("%+v", rep)
			}
			if diff := diffMessages(s.holds(st), s.want); diff != "" {
				t.Error(diff)
			}
			got, err := RemoveSource(ctx, st, s.options())
			if must(t, err); got.Removed != 2 || len(got.Left) != 1 {
				t.Errorf("removed %+v", got)
			}
			if _, err := os.Lstat(s.path(state, long)); err != nil {
				t.Error(err)
			}
		})
	}
	t.Run("source changed", func(t *testing.T) {
		s := roleFixture(t)
		o := s.options()
		o.step = func(step string) {
			if step == "added" {
				s.put(v1.EntryPending, long, "1", 3)
			}
		}
		if _, err := Import(ctx, s.open(), o); !errors.Is(err, ErrSourceChanged) || !strings.Contains(err.Error(), long) {
			t.Errorf("got %v", err)
		}
	})
}

// RemoveSource cleans the queue directory even if the failed one is missing.
func TestRemoveSourceWithoutTheFailedDirectory(t *testing.T) {
	ctx := context.Background()
	s := roleFixture(t)
	st := s.open()
	_, err := Import(ctx, st, s.options())
	must(t, err)
	away := filepath.Join(s.dir, "away")
	must(t, os.Rename(s.fails, away))
	wrong := s.options()
	wrong.Failed = filepath.Join(s.dir, "wrong")
	if _, err := RemoveSource(ctx, st, wrong); !errors.Is(err, v1.ErrNoDirectory) {
		t.Errorf("a missing failed directory: %v", err)
	}
	o := s.options()
	o.Failed = ""
	got, err := RemoveSource(ctx, st, o)
	if must(t, err); got.FailedGone != s.fails || got.Removed != 1 || got.Gone != 1 || len(got.Kept)+len(got.Left) > 0 {
		t.Errorf("%+v", got)
	}
	if names := s.names(s.from); names != ".holdfast-import" {
		t.Errorf("left %q", names)
	}
	o.Failed = away // it was only moved
	got, err = RemoveSource(ctx, st, o)
	if must(t, err); got.FailedGone != "" || got.Removed != 1 || got.Gone != 1 {
		t.Errorf("moved: %+v", got)
	}
	must(t, os.Remove(filepath.Join(away, ".holdfast-import")), os.Remove(away), os.RemoveAll(s.from))
	if _, err := RemoveSource(ctx, st, s.options()); !errors.Is(err, v1.ErrNoDirectory) {
		t.Errorf("the queue directory is gone: %v", err)
	}
}
