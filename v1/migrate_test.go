//go:build unix

package holdfast

import (
	"context"
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/fsguard"
)

type migrateKey struct{}

func migrateTo(payload []byte, err error) *LoadOptions {
	return &LoadOptions{Migrate: func(context.Context, string, []byte) ([]byte, error) { return payload, err }}
}

// A Claim stays valid after its own migration.
func TestMigrate(t *testing.T) {
	eachVariant(t, func(t *testing.T, w variant) {
		for _, batch := range []bool{false, true} {
			s, d := newTestStore(t, w)
			ctx := context.WithValue(t.Context(), migrateKey{}, "ours")
			mustWrite(t, d.at("a.json"), `{"v":1}`)
			migrate := func(ctx context.Context, id string, payload []byte) ([]byte, error) {
				if ctx.Value(migrateKey{}) != "ours" || id != "a" || string(payload) != `{"v":1}` {
					t.Errorf("called with %v, %s, %s", ctx, id, payload)
				}
				// The callback runs without the transfer lock.
				d.wantNames(t, `a.processing {"v":1}`, "")
				mustEnqueue(t, s, "a", `"newer"`)
				return []byte(`{"v":2}`), nil
			}
			var c *Claim
			var err error
			if batch {
				var b Batch
				b, err = s.LoadPending(ctx, &BatchOptions{Migrate: migrate})
				if len(b.Claims) == 1 {
					c = b.Claims[0]
				}
			} else {
				c, err = s.Load(ctx, "a", &LoadOptions{Migrate: migrate})
			}
			const want = "{\n  \"v\": 2\n}"
			if err != nil || c == nil || string(c.Payload) != want {
				t.Fatalf("loaded %+v, %v", c, err)
			}
			d.wantNames(t, `a.json "newer", a.processing `+want, "")
			again := wantLoad(t, s, "a", want)
			if again.identity() != c.identity() {
				t.Error("the Claim does not refer to the file on disk")
			}
			mustDo(t, s.Fail(ctx, c))
			d.wantNames(t, `a.json "newer"`, "a.json "+want)
		}
	})
}

// A nil or failed migration leaves the claim unchanged.
func TestMigrateNothing(t *testing.T) {
	failed := errors.New("too old")
	for _, c := range []struct {
		name string
		o    *LoadOptions
		want error
	}{
		{"no options", nil, nil},
		{"no callback", &LoadOptions{}, nil},
		{"nil", migrateTo(nil, nil), nil},
		{"an error", migrateTo(nil, failed), failed},
		{"both an error and a payload", migrateTo([]byte(`2`), failed), failed},
		{"invalid JSON", migrateTo([]byte(`{"v":`), nil), ErrMigration},
		{"empty", migrateTo([]byte{}, nil), ErrMigration},
		{"too large", migrateTo([]byte(`"`+strings.Repeat("x", 99)+`"`), nil), ErrMigration},
	} {
		t.Run(c.name, func(t *testing.T) {
			eachVariant(t, func(t *testing.T, w variant) {
				d := newTestDirs(t)
				watch := faultfs.Wrap(w.hookFS(t, nil, nil), faultfs.Plan{})
				s := d.open(t, w, Options{MaxEntryBytes: 100, fs: watch})
				writeClaimed(t, d, "a", `1`)
				before, open := d.tree(t), len(watch.Open())
				claim, err := s.Load(t.Context(), "a", c.o)
				if errors.Is(err, ErrInvalidJSON) || errors.Is(err, ErrTooLarge) {
					t.Errorf("%v blames the entry", err)
				}
				if !errors.Is(err, c.want) || (claim != nil) != (c.want == nil) {
					t.Errorf("loaded %+v, %v; want %v", claim, err, c.want)
				}
				var batch BatchOptions
				if c.o != nil {
					batch.Migrate = c.o.Migrate
				}
				b, berr := s.LoadPending(t.Context(), &batch)
				if !errors.Is(berr, c.want) || (len(b.Claims) == 1) != (c.want == nil) || len(b.Skipped) > 0 {
					t.Errorf("batch %+v, %v; want %v", b, berr, c.want)
				}
				wantUnchanged(t, before, d.tree(t))
				if c.want != nil {
					if left := watch.Open(); len(left) != open {
						t.Errorf("left open: %q", left)
					}
				}
				mustDo(t, s.Ack(t.Context(), wantLoad(t, s, "a", "1")))
			})
		})
	}
}

// A claim replaced during the callback is kept, even with identical content.
func TestMigrateChangedClaim(t *testing.T) {
	for _, c := range []struct {
		name   string
		tamper func(t *testing.T, s *Store, d testDirs)
	}{
		{"acked", func(t *testing.T, s *Store, d testDirs) { mustDo(t, s.AckID(t.Context(), "a")) }},
		{"quarantined", func(t *testing.T, s *Store, d testDirs) { mustDo(t, s.FailID(t.Context(), "a")) }},
		{"acked, and a newer one claimed", func(t *testing.T, s *Store, d testDirs) {
			mustEnqueue(t, s, "a", `1`)
			mustDo(t, s.AckID(t.Context(), "a"))
			wantLoad(t, s, "a", "1")
		}},
		{"migrated by another", func(t *testing.T, s *Store, d testDirs) {
			c, err := s.Load(t.Context(), "a", migrateTo([]byte(`1`), nil))
			mustDo(t, err)
			mustDo(t, c.Close())
		}},
		{"linked", func(t *testing.T, s *Store, d testDirs) { mustDo(t, os.Link(d.at("a.processing"), d.at("other"))) }},
		{"a directory", func(t *testing.T, s *Store, d testDirs) {
			mustDo(t, os.Remove(d.at("a.processing")), os.Mkdir(d.at("a.processing"), 0o700))
		}},
		{"a symlink to the original", func(t *testing.T, s *Store, d testDirs) {
			mustDo(t, os.Rename(d.at("a.processing"), d.at("was")), os.Symlink("was", d.at("a.processing")))
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			eachVariant(t, func(t *testing.T, w variant) {
				s, d := newTestStore(t, w)
				writeClaimed(t, d, "a", `1`)
				var before string
				claim, err := s.Load(t.Context(), "a", &LoadOptions{Migrate: func(context.Context, string, []byte) ([]byte, error) {
					c.tamper(t, s, d)
					before = d.tree(t)
					return []byte(`2`), nil
				}})
				wantError(t, "load", err, ErrPathMismatch, "a.processing")
				if claim != nil {
					t.Error("got both a claim and an error")
				}
				wantUnchanged(t, before, d.tree(t))
			})
		})
	}
}

// After any failure the payload is old or new, with no temporary file left.
func TestMigrateFails(t *testing.T) {
	for n := 1; ; n++ {
		d := newTestDirs(t)
		w := faultfs.Wrap(fsguard.OS(), faultfs.Plan{})
		s := d.open(t, variant{Auto, RenameNoReplace}, Options{fs: w})
		writeClaimed(t, d, "a", `1`)
		w.Arm(faultfs.FailAt(n, syscall.EIO))
		claim, err := s.Load(t.Context(), "a", migrateTo([]byte(`2`), nil))
		if !w.Fired() {
			if err != nil || n < 8 {
				t.Errorf("after %d operations: %v", n, err)
			}
			mustDo(t, claim.Close())
			return
		}
		wantError(t, "load", err, syscall.EIO)
		if claim != nil {
			t.Error("got both a claim and an error")
		}
		names := listFiles(t, d.queue)
		lock := namesOf("a").lock
		if strings.Contains(names, lock) { // its removal is what failed
			mustDo(t, os.Remove(d.at(lock)))
			names = listFiles(t, d.queue)
		}
		if names != "a.processing 1" && names != "a.processing 2" {
			t.Errorf("operation %d: the queue holds %q\n%s", n, names, w.Trace())
		}
		if v := w.Violations(); len(v) > 0 {
			t.Error(v)
		}
		mustDo(t, s.Ack(t.Context(), wantLoad(t, s, "a", strings.TrimPrefix(names, "a.processing "))))
	}
}
