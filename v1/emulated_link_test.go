//go:build unix

package holdfast

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// emulateLink does what proot does for a link, on the real disk.
func emulateLink(t testing.TB) hookFunc {
	return func(old, new string, _ func() error) error {
		if _, err := os.Lstat(new); err == nil {
			return syscall.EEXIST
		}
		info, err := os.Lstat(old)
		if err != nil {
			return syscall.ENOENT
		}
		to := filepath.Join(filepath.Dir(old), ".l2s."+filepath.Base(old))
		if info.Mode().IsRegular() {
			mustDo(t, os.Rename(old, to), os.Symlink(to, old))
		}
		mustDo(t, os.Symlink(to, new))
		return nil
	}
}

func wantEmulated(t testing.TB, what string, err error) {
	t.Helper()
	var link *LinkError
	wantError(t, what, err, ErrHelperUnavailable, "emulates", "RenameNoReplace")
	if !errors.As(err, &link) || !link.Emulated || link.Errno != 0 || link.Route != HardLink {
		t.Errorf("%s: got %+v, want an emulated link", what, link)
	}
}

// The probe detects emulated links without touching any entry.
func TestEmulatedLink(t *testing.T) {
	t.Parallel()
	for _, w := range variants[:3] {
		for _, fx := range refuseFixtures {
			t.Run(w.String()+"/"+fx.name, func(t *testing.T) {
				d := newTestDirs(t)
				fx.build(t, d)
				before := d.tree(t)
				emulating := d.open(t, w, Options{fs: w.hookFS(t, emulateLink(t), nil)})
				for range 2 {
					wantEmulated(t, fx.name, fx.do(t.Context(), emulating))
				}
				left, err := filepath.Glob(d.at(".l2s.*" + tempSuffix))
				if err != nil || len(left) == 0 {
					t.Fatalf("no probe was made: %q, %v", left, err)
				}
				for _, path := range left { // temporary files, which age removes
					mustDo(t, os.Remove(path))
				}
				wantUnchanged(t, before, d.tree(t))
				mustDo(t, fx.do(t.Context(), d.open(t, variant{w.mechanism, RenameNoReplace}, Options{})))
				d.wantNames(t, fx.queue, fx.failed)
			})
		}
	}
}

// Emulation that starts after the probe is detected too. The payload stays
// readable, but is no longer treated as an entry.
func TestLinkEmulatedAfterProbe(t *testing.T) {
	t.Parallel()
	for _, w := range variants[:3] {
		for _, fx := range refuseFixtures {
			t.Run(w.String()+"/"+fx.name, func(t *testing.T) {
				d := newTestDirs(t)
				fx.build(t, d)
				var made []string
				hook := func(old, new string, call func() error) error {
					made = append(made, old, new)
					return emulateLink(t)(old, new, call)
				}
				s := d.open(t, w, Options{fs: w.hookFS(t, onEntries(hook), nil)})
				wantEmulated(t, fx.name, fx.do(t.Context(), s))
				if len(made) == 0 {
					t.Fatal("no link was emulated")
				}
				want := "1"
				if strings.HasPrefix(fx.name, "restoration") {
					want = "2"
				}
				for i, path := range made {
					if i == 2 {
						want = "2" // the batch's second
					}
					text, err := os.ReadFile(path)
					if err != nil || string(text) != want {
						t.Errorf("%s holds %q, %v; want %s", path, text, err, want)
					}
				}
				before := d.tree(t)
				_, err := s.Load(t.Context(), "a", nil)
				if !errors.Is(err, ErrNotFile) && !errors.Is(err, ErrPathMismatch) && !errors.Is(err, ErrHelperUnavailable) {
					t.Errorf("load afterwards: %v", err)
				}
				wantUnchanged(t, before, d.tree(t))
			})
		}
	}
}

func TestProbeOnce(t *testing.T) {
	d := newTestDirs(t)
	w := variant{Auto, HardLink}
	probes := 0
	s := d.open(t, w, Options{fs: w.hookFS(t, func(old, new string, call func() error) error {
		if isTemp(old) {
			probes++
		}
		return call()
	}, nil)})
	for _, id := range []string{"a", "b", "c"} {
		mustEnqueue(t, s, id, `1`)
		mustDo(t, s.FailID(t.Context(), id))
	}
	if probes != 1 {
		t.Errorf("%d probes, want 1", probes)
	}
	d.wantNames(t, "", "a.json 1, b.json 1, c.json 1")
}
