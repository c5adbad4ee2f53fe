//go:build unix

package holdfast

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// A variant is a mechanism and a route.
type variant struct {
	mechanism Mechanism
	route     Route
}

func (w variant) String() string { return string(w.mechanism) + ", " + w.route.String() }

// variants lists every combination. All must behave the same.
var variants = []variant{
	{Off, HardLink}, {Auto, HardLink}, {Require, HardLink},
	{Off, RenameNoReplace}, {Auto, RenameNoReplace}, {Require, RenameNoReplace},
}

// eachVariant runs a test in every variant.
func eachVariant(t *testing.T, f func(t *testing.T, w variant)) {
	t.Helper()
	t.Parallel()
	for _, w := range variants {
		t.Run(w.String(), func(t *testing.T) { f(t, w) })
	}
}

// testDirs are the directories of a store.
type testDirs struct{ queue, failed string }

func newTestDirs(t testing.TB) testDirs {
	t.Helper()
	base := t.TempDir()
	d := testDirs{filepath.Join(base, "queue"), filepath.Join(base, "failed")}
	mustDo(t, os.Mkdir(d.queue, 0o700), os.Mkdir(d.failed, 0o700))
	return d
}

// open opens a store on d. By default it uses the real clock and must not wait.
func (d testDirs) open(t testing.TB, w variant, o Options) *Store {
	t.Helper()
	o.Mechanism, o.ClaimBy = w.mechanism, w.route
	if o.FailedDir == "" {
		o.FailedDir = d.failed
	}
	if o.sleep == nil {
		o.sleep = func(context.Context, time.Duration) error {
			t.Error("waited for a transfer lock")
			return errors.New("waited")
		}
	}
	s, err := Open(d.queue, &o)
	mustDo(t, err)
	t.Cleanup(func() { mustDo(t, s.Close()) })
	return s
}

// newTestStore opens a store on fresh directories.
func newTestStore(t testing.TB, w variant) (*Store, testDirs) {
	t.Helper()
	d := newTestDirs(t)
	return d.open(t, w, Options{}), d
}

// at returns a path in the queue directory.
func (d testDirs) at(names ...string) string {
	return filepath.Join(append([]string{d.queue}, names...)...)
}

func mustDo(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// wantError checks that err is want and that its text has each of the words.
func wantError(t testing.TB, what string, err, want error, words ...string) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("%s: got %v, want %v", what, err, want)
		return
	}
	for _, word := range words {
		if !strings.Contains(err.Error(), word) {
			t.Errorf("%s: %q does not contain %q", what, err, word)
		}
	}
}

// treeOf snapshots dirs, without timestamps, for comparison.
func treeOf(t testing.TB, dirs ...string) string {
	t.Helper()
	var b strings.Builder
	for _, dir := range dirs {
		err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			info, err := e.Info()
			if err != nil {
				return err
			}
			st := info.Sys().(*syscall.Stat_t)
			fmt.Fprintf(&b, "%s %v ino %d", path, info.Mode(), st.Ino)
			switch {
			case info.Mode().IsRegular():
				text, err := os.ReadFile(path)
				if err != nil {
					return err
				}
				fmt.Fprintf(&b, " links %d %.1000q", st.Nlink, text)
			case info.Mode().Type() == fs.ModeSymlink:
				to, err := os.Readlink(path)
				if err != nil {
					return err
				}
				fmt.Fprintf(&b, " -> %s", to)
			}
			b.WriteByte('\n')
			return nil
		})
		mustDo(t, err)
	}
	return b.String()
}

func (d testDirs) tree(t testing.TB) string {
	t.Helper()
	return treeOf(t, d.queue, d.failed)
}

// listFiles lists a directory with what is in its files.
func listFiles(t testing.TB, dir string) string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	mustDo(t, err)
	var out []string
	for _, e := range entries {
		if e.Name() == retirementsDir {
			inside, err := os.ReadDir(filepath.Join(dir, e.Name()))
			mustDo(t, err)
			if len(inside) == 0 {
				continue // may stay forever
			}
		}
		var text []byte
		if e.Type().IsRegular() {
			text, err = os.ReadFile(filepath.Join(dir, e.Name()))
			mustDo(t, err)
		}
		out = append(out, strings.TrimSpace(e.Name()+" "+string(text)))
	}
	return strings.Join(out, ", ")
}

// wantNames checks what both directories hold.
func (d testDirs) wantNames(t testing.TB, queue, failed string) {
	t.Helper()
	if got := listFiles(t, d.queue); got != queue {
		t.Errorf("the queue holds %q, want %q", got, queue)
	}
	if got := listFiles(t, d.failed); got != failed {
		t.Errorf("the failed directory holds %q, want %q", got, failed)
	}
}

func wantUnchanged(t testing.TB, before, after string) {
	t.Helper()
	if before != after {
		t.Errorf("the directory changed: got\n%swant\n%s", after, before)
	}
}

func mustWrite(t testing.TB, path, text string) {
	t.Helper()
	mustDo(t, os.WriteFile(path, []byte(text), 0o600))
}

func mustEnqueue(t testing.TB, s *Store, id, payload string) {
	t.Helper()
	got, err := s.Enqueue(t.Context(), id, []byte(payload))
	if err != nil || got != id {
		t.Fatalf("enqueued %q, %v", got, err)
	}
}

// wantLoad loads an entry that must be there with that payload.
func wantLoad(t testing.TB, s *Store, id, payload string) *Claim {
	t.Helper()
	c, err := s.Load(t.Context(), id, nil)
	mustDo(t, err)
	t.Cleanup(func() { c.Close() })
	if string(c.Payload) != payload || c.ID != id {
		t.Fatalf("loaded %s %q, want %s %q", c.ID, c.Payload, id, payload)
	}
	return c
}

// fakeClock is a fake clock that advances on sleep.
type fakeClock struct {
	mu    sync.Mutex
	at    time.Time
	slept []time.Duration
	slow  time.Duration                // added to every sleep
	while func(n int, d time.Duration) // runs in the n-th pause, from 1
}

func newFakeClock() *fakeClock {
	return &fakeClock{at: time.Date(2026, 3, 4, 5, 6, 7, 89e6, time.UTC)}
}

func (c *fakeClock) now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.at
}

func (c *fakeClock) sleep(ctx context.Context, d time.Duration) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	c.mu.Lock()
	c.at = c.at.Add(d + c.slow)
	c.slept = append(c.slept, d)
	n, while := len(c.slept), c.while
	c.mu.Unlock()
	if while != nil {
		while(n, d)
	}
	return nil
}

// on puts the clock into options.
func (c *fakeClock) on(o Options) Options {
	o.now, o.sleep = c.now, c.sleep
	return o
}
