//go:build unix

package holdfast

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/fsguard"
)

// An unreadable entry stays claimed and can be failed.
func TestLoadUnreadable(t *testing.T) {
	for _, c := range []struct {
		name, text string
		want       error
		wantText   string
	}{
		{"invalid JSON", `{"a":`, ErrInvalidJSON, "a.processing"},
		{"invalid UTF-8", "\"\xff\"", ErrInvalidJSON, "UTF-8"},
		{"empty", "", ErrInvalidJSON, "a.processing"},
		{"zeros", "\x00\x00\x00", ErrInvalidJSON, "a.processing"},
		{"one byte too long", `"` + strings.Repeat("x", 99) + `"`, ErrTooLarge, "MaxEntryBytes"},
	} {
		t.Run(c.name, func(t *testing.T) {
			eachVariant(t, func(t *testing.T, w variant) {
				d := newTestDirs(t)
				s := d.open(t, w, Options{MaxEntryBytes: 100})
				mustWrite(t, d.at("a.json"), c.text)
				for range 2 {
					got, err := s.Load(t.Context(), "a", nil)
					wantError(t, "load", err, c.want, c.wantText)
					if got != nil {
						t.Error("got both a claim and an error")
					}
					d.wantNames(t, strings.TrimSpace("a.processing "+c.text), "")
				}
				mustDo(t, s.FailID(t.Context(), "a"))
				d.wantNames(t, "", strings.TrimSpace("a.json "+c.text))
			})
		})
	}
	t.Run("maximum size", func(t *testing.T) {
		d := newTestDirs(t)
		s := d.open(t, variant{}, Options{MaxEntryBytes: 100})
		mustWrite(t, d.at("a.json"), `"`+strings.Repeat("x", 98)+`"`)
		wantLoad(t, s, "a", `"`+strings.Repeat("x", 98)+`"`)
	})
}

// An entry with an extra hard link can be neither claimed nor read.
func TestLoadLinked(t *testing.T) {
	eachVariant(t, func(t *testing.T, w variant) {
		s, d := newTestStore(t, w)
		mustWrite(t, d.at("a.json"), `1`)
		writeClaimed(t, d, "b", `2`)
		mustWrite(t, d.at("c.json"), `3`)
		elsewhere := filepath.Join(t.TempDir(), "elsewhere")
		mustDo(t, os.Link(d.at("a.json"), elsewhere), os.Link(d.at("b.processing"), elsewhere+"-b"), os.Link(d.at("c.json"), d.at("d.json")))
		before := d.tree(t)
		for id, name := range map[string]string{"a": "a.json", "b": "b.processing", "c": "c.json", "d": "d.json"} {
			_, err := s.Load(t.Context(), id, nil)
			wantError(t, id, err, ErrPathMismatch, name)
			var code Code
			if !errors.As(err, &code) || code != "path-mismatch" {
				t.Errorf("%s: the code is %q", id, code)
			}
		}
		b, err := s.LoadPending(t.Context(), nil)
		if err != nil || len(b.Claims) != 0 || len(b.Skipped) != 4 {
			t.Errorf("batch %+v, %v", b, err)
		}
		for _, skipped := range b.Skipped {
			wantError(t, skipped.ID, skipped.Err, ErrPathMismatch)
		}
		wantUnchanged(t, before, d.tree(t))
		mustDo(t, os.Remove(elsewhere), os.Remove(elsewhere+"-b"), os.Remove(d.at("d.json")))
		b, err = s.LoadPending(t.Context(), nil)
		if err != nil || len(b.Claims) != 3 {
			t.Errorf("batch %+v, %v", b, err)
		}
	})
}

// Load detects a claim that is replaced during the read.
func TestLoadSwapped(t *testing.T) {
	swap := func(t *testing.T, path string) {
		mustWrite(t, path+".new", `"another"`)
		mustDo(t, os.Rename(path+".new", path))
	}
	for _, c := range []struct {
		name          string
		before, after func(t *testing.T, path string)
		want          error
	}{
		{"before it is opened", swap, nil, ErrChanged},
		{"after it was opened", nil, swap, ErrChanged},
		{"gone before it is opened", func(t *testing.T, path string) { mustDo(t, os.Remove(path)) }, nil, ErrNotFound},
		{"gone after it was opened", nil, func(t *testing.T, path string) { mustDo(t, os.Remove(path)) }, ErrNotFound},
		{"a symlink before it is opened", func(t *testing.T, path string) {
			mustDo(t, os.Remove(path), os.Symlink("elsewhere", path))
		}, nil, ErrNotFile},
		{"a FIFO before it is opened", func(t *testing.T, path string) {
			mustDo(t, os.Remove(path), syscall.Mkfifo(path, 0o600))
		}, nil, ErrNotFile},
		{"a second link before it is opened", func(t *testing.T, path string) { mustDo(t, os.Link(path, path+".too")) }, nil, ErrPathMismatch},
		{"a second link after it was opened", nil, func(t *testing.T, path string) { mustDo(t, os.Link(path, path+".too")) }, ErrPathMismatch},
	} {
		t.Run(c.name, func(t *testing.T) {
			eachVariant(t, func(t *testing.T, w variant) {
				for _, batch := range []bool{false, true} {
					d := newTestDirs(t)
					writeClaimed(t, d, "a", `1`)
					hooked := w.hookFS(t, nil, nil).(*hookFS)
					hooked.open = func(path string, call func() (fsguard.File, error)) (fsguard.File, error) {
						if path != d.at("a.processing") {
							return call()
						}
						if c.before != nil {
							c.before(t, path)
						}
						f, err := call()
						if c.after != nil {
							c.after(t, path)
						}
						return f, err
					}
					watch := faultfs.Wrap(hooked, faultfs.Plan{})
					s := d.open(t, w, Options{fs: watch})
					open := len(watch.Open())
					if batch {
						b, err := s.LoadPending(t.Context(), nil)
						switch {
						case err != nil || len(b.Claims) > 0:
							t.Errorf("batch %+v, %v", b, err)
						case c.want == ErrNotFound && len(b.Skipped) > 0, c.want != ErrNotFound && len(b.Skipped) != 1:
							t.Errorf("skipped %+v", b.Skipped)
						case c.want != ErrNotFound:
							wantError(t, "skipped", b.Skipped[0].Err, c.want, "a.processing")
						}
					} else {
						_, err := s.Load(t.Context(), "a", nil)
						wantError(t, "load", err, c.want, "a.processing")
					}
					if left := watch.Open(); len(left) != open {
						t.Errorf("left open: %q", left)
					}
				}
			})
		})
	}
}
