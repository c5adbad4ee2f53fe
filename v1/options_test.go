//go:build unix

package holdfast

import (
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"example.com/holdfast/internal/fsguard"
)

// The zero value, and no options at all, mean the defaults.
func TestOptionDefaults(t *testing.T) {
	for name, o := range map[string]*Options{"nil": nil, "zero": {}} {
		got, err := o.checked()
		if err != nil || got.FailedDir != "" || got.ClaimBy != HardLink || got.Mechanism != Auto || got.MaxEntryBytes != 16<<20 || got.TempPrefix != "holdfast" {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
		if got.fs == nil || got.now == nil || got.sleep == nil {
			t.Errorf("%s: defaults are missing: %+v", name, got)
		}
	}
	zero := &Options{}
	if _, err := zero.checked(); err != nil || !reflect.DeepEqual(*zero, Options{}) {
		t.Errorf("the caller's options became %+v, %v", zero, err)
	}
}

func TestOptionsRefused(t *testing.T) {
	base := t.TempDir()
	for _, c := range []struct {
		name     string
		o        Options
		wantText string
	}{
		{"route", Options{ClaimBy: 2}, "ClaimBy is 2"},
		{"negative route", Options{ClaimBy: -1}, "ClaimBy is -1"},
		{"mechanism", Options{Mechanism: "Auto"}, `"Auto"`},
		{"size", Options{MaxEntryBytes: -1}, "MaxEntryBytes is -1"},
		{"prefix with a slash", Options{TempPrefix: "a/b"}, "TempPrefix"},
		{"prefix that is a path", Options{TempPrefix: "../x"}, "TempPrefix"},
		{"prefix beyond ASCII", Options{TempPrefix: "\u00e9"}, "TempPrefix"},
		{"prefix with a NUL", Options{TempPrefix: "a\x00"}, "TempPrefix"},
		{"prefix too long", Options{TempPrefix: strings.Repeat("x", maxTempPrefix+1)}, "TempPrefix"},
	} {
		t.Run(c.name, func(t *testing.T) {
			for _, open := range []func(string, *Options) (*Store, error){Open, OpenOrCreate} {
				s, err := open(base+"/queue", &c.o)
				wantError(t, "open", err, ErrOptions, c.wantText)
				if s != nil {
					t.Error("got both a store and an error")
				}
			}
		})
	}
	if left, err := os.ReadDir(base); err != nil || len(left) > 0 {
		t.Errorf("a refused call made %v, %v", left, err)
	}
}

// Temporary files are named as the npm package names its own, with the caller's prefix.
func TestTempPrefix(t *testing.T) {
	for _, prefix := range []string{"", "x", strings.Repeat("x", maxTempPrefix), "..", "-"} {
		d := newTestDirs(t)
		var seen []string
		w := variant{Auto, HardLink}
		hook := func(old, new string, call func() error) error {
			if isTemp(old) {
				entries, err := os.ReadDir(d.queue)
				mustDo(t, err)
				for _, e := range entries {
					if isTemp(e.Name()) {
						seen = append(seen, e.Name())
					}
				}
			}
			return call()
		}
		s := d.open(t, w, Options{TempPrefix: prefix, fs: w.hookFS(t, hook, nil)})
		mustEnqueue(t, s, "a", `1`)
		wantLoad(t, s, "a", "1")
		if prefix == "" {
			prefix = "holdfast"
		}
		form := regexp.MustCompile(`^` + regexp.QuoteMeta(prefix) + `\.[0-9]+\.[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\.tmp$`)
		if len(seen) != 1 || !form.MatchString(seen[0]) || len(seen[0]) > 255 {
			t.Errorf("prefix %q: saw %q", prefix, seen)
		}
	}
}

// Off never asks for calls relative to a directory; Require insists on them.
func TestMechanisms(t *testing.T) {
	relative, paths := reflect.TypeOf(fsguard.OS()), reflect.TypeOf(fsguard.Paths())
	if relative == paths {
		t.Fatal("the two filesystems are indistinguishable")
	}
	for m, want := range map[Mechanism]reflect.Type{Off: paths, Auto: relative, Require: relative} {
		got, err := m.open()
		if err != nil || reflect.TypeOf(got) != want {
			t.Errorf("%s: got %T, %v; want %v", m, got, err, want)
		}
	}
}

func TestWithoutFailedDir(t *testing.T) {
	eachVariant(t, func(t *testing.T, w variant) {
		d := newTestDirs(t)
		s, err := Open(d.queue, &Options{ClaimBy: w.route, Mechanism: w.mechanism})
		mustDo(t, err)
		defer s.Close()
		mustEnqueue(t, s, "a", `1`)
		mustEnqueue(t, s, "b", `2`)
		c := wantLoad(t, s, "a", "1")
		before := d.tree(t)
		wantError(t, "fail", s.Fail(t.Context(), c), ErrOptions)
		wantError(t, "fail by ID", s.FailID(t.Context(), "b"), ErrOptions)
		wantUnchanged(t, before, d.tree(t))
		if st, err := s.Status(t.Context()); err != nil || st.Pending != 1 || st.Processing != 1 || st.Failed != 0 {
			t.Errorf("status %+v, %v", st, err)
		}
		mustDo(t, s.Ack(t.Context(), c))
		// A store without FailedDir cannot complete an interrupted Fail.
		mustWrite(t, d.at("c.processing"), `3`)
		mustDo(t, os.Link(d.at("c.processing"), d.failed+"/c.json"))
		before = d.tree(t)
		_, err = s.Load(t.Context(), "c", nil)
		wantError(t, "load", err, ErrPathMismatch, "c.processing", "failed directory")
		wantUnchanged(t, before, d.tree(t))
	})
}

func TestRouteText(t *testing.T) {
	if HardLink.String() != "hard-link" || RenameNoReplace.String() != "rename-no-replace" {
		t.Errorf("got %v and %v", HardLink, RenameNoReplace)
	}
}
