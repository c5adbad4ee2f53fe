//go:build unix

package holdfast

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/fsguard"
)

func (d testDirs) openSource(t testing.TB, o Options) *Source {
	t.Helper()
	if o.FailedDir == "" {
		o.FailedDir = d.failed
	}
	x, err := OpenSource(d.queue, &o)
	mustDo(t, err)
	t.Cleanup(func() { mustDo(t, x.Close()) })
	return x
}

// sourceText formats a survey.
func sourceText(v Survey) string {
	var b strings.Builder
	for _, e := range v.Entries {
		fmt.Fprintf(&b, "%v %s %s size %d links %d plain %v\n", e.State, e.ID, filepath.Base(e.File), e.Size, e.Links, e.Plain)
	}
	for _, l := range v.Locks {
		fmt.Fprintf(&b, "lock %s of %q by %q, reclaim %v, stale %v\n", l.File, l.ID, l.Owner, l.Reclaim, l.Stale())
	}
	for _, r := range v.Records {
		fmt.Fprintf(&b, "record %s of %q: %s\n", r.File, r.ID, r.Why)
	}
	for _, names := range [][]string{v.Delivered, v.Temps, v.Strays} {
		for i := range names {
			names[i] = filepath.Base(names[i])
		}
		fmt.Fprintln(&b, names)
	}
	return b.String()
}

func TestSourceSurvey(t *testing.T) {
	d := newTestDirs(t)
	began := time.Now()
	for i, name := range []string{"late.json", "early.json", "c.processing", "s.processing"} {
		mustWrite(t, d.at(name), "1")
		at := began.Add(-time.Duration(i) * time.Minute)
		mustDo(t, os.Chtimes(d.at(name), at, at))
	}
	record := func(id string) string { return d.at(retirementsDir, id+".json") }
	for _, id := range []string{"c", "none", "more", "link", "s"} {
		mustDo(t, os.MkdirAll(record(id), 0o700))
	}
	mustWrite(t, d.at(retirementsDir, "plain.json"), "1")
	mustWrite(t, d.at(retirementsDir, "x"), "1")
	mustWrite(t, filepath.Join(record("c"), "entry"), "1")
	mustWrite(t, filepath.Join(record("none"), "entry"), "1")
	mustWrite(t, filepath.Join(record("more"), "entry"), "1")
	mustWrite(t, filepath.Join(record("more"), "other"), "1")
	mustDo(t, os.Symlink("x", filepath.Join(record("link"), "entry")))
	old := namesOf("c").lock
	mustWrite(t, d.at(old), "{\"ownerToken\":\"me\",\"createdAt\":\"2020-01-01T00:00:00.000Z\"}")
	fresh := lockPrefix + strings.Repeat("ab", 16) + lockSuffix
	mustWrite(t, d.at(fresh), "{")
	mustDo(t, os.Mkdir(d.at(fresh+reclaimSuffix), 0o700), os.Mkdir(d.at("dir.json"), 0o700), os.Symlink("late.json", d.at("sym.json")))
	mustDo(t, os.Link(d.at("late.json"), filepath.Join(d.failed, "late.json")))
	for _, name := range []string{"gone.delivered", "a.1.x.tmp", "notes", "ä.json", markerFile} {
		mustWrite(t, d.at(name), "1")
	}
	mustWrite(t, filepath.Join(d.failed, "junk"), "1")

	v, err := d.openSource(t, Options{}).Survey()
	mustDo(t, err)
	want := fmt.Sprintf(`claimed s s.processing size 1 links 1 plain true
claimed c c.processing size 1 links 1 plain true
pending early early.json size 1 links 1 plain true
pending late late.json size 1 links 2 plain true
failed late late.json size 1 links 2 plain true
lock %[1]s of "c" by "me", reclaim false, stale true
lock %[2]s of "" by "", reclaim false, stale false
lock %[2]s.reclaim of "" by "", reclaim true, stale false
record .fs-safe-retirements/c.json of "c": 
record .fs-safe-retirements/link.json of "link": its entry is not a regular file
record .fs-safe-retirements/more.json of "more": it must contain exactly one entry
record .fs-safe-retirements/none.json of "none": it has no matching claim
record .fs-safe-retirements/plain.json of "plain": it is not a directory
record .fs-safe-retirements/s.json of "s": 
record .fs-safe-retirements/x of "": its name is not an entry name
[gone.delivered]
[a.1.x.tmp]
[dir.json notes sym.json ä.json junk]
`, old, fresh)
	if old > fresh { // by name
		lines := strings.SplitAfter(want, "\n")
		lines[5], lines[6], lines[7] = lines[6], lines[7], lines[5]
		want = strings.Join(lines, "")
	}
	if got := sourceText(v); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

// Recover finishes whatever was cut off, by either route, and by RenameNoReplace without
// a link.
func TestSourceRecover(t *testing.T) {
	for name, c := range map[string]struct {
		set           func(d testDirs)
		queue, failed string
	}{
		"a claim with two names": {func(d testDirs) {
			mustWrite(t, d.at("a.processing"), "1")
			mustDo(t, os.Link(d.at("a.processing"), d.at("a.json")))
		}, "a.processing=1", ""},
		"a record that holds the claim": {func(d testDirs) {
			mustWrite(t, d.at("a.processing"), "1")
			mustDo(t, os.MkdirAll(d.at(retirementsDir, "a.json"), 0o700), os.Link(d.at("a.processing"), d.at(retirementsDir, "a.json", "entry")))
		}, "a.processing=1", ""},
		"a record that holds a newer entry": {func(d testDirs) {
			mustWrite(t, d.at("a.processing"), "1")
			mustDo(t, os.MkdirAll(d.at(retirementsDir, "a.json"), 0o700))
			mustWrite(t, d.at(retirementsDir, "a.json", "entry"), "2")
		}, "a.json=2 a.processing=1", ""},
		"an empty record": {func(d testDirs) {
			mustWrite(t, d.at("a.json"), "1")
			mustDo(t, os.MkdirAll(d.at(retirementsDir, "a.json"), 0o700))
		}, "a.json=1", ""},
		"a quarantine with two names": {func(d testDirs) {
			mustWrite(t, d.at("a.processing"), "1")
			mustDo(t, os.Link(d.at("a.processing"), filepath.Join(d.failed, "a.json")))
		}, "", "a.json=1"},
		"nothing": {func(d testDirs) { mustWrite(t, d.at("a.json"), "1") }, "a.json=1", ""},
	} {
		for _, route := range []Route{HardLink, RenameNoReplace} {
			t.Run(name+" by "+route.String(), func(t *testing.T) {
				d := newTestDirs(t)
				c.set(d)
				noLink := faultfs.FailMatching(func(op fsguard.Op, _ string) bool { return op == fsguard.OpLink && route == RenameNoReplace }, syscall.EACCES, 0)
				x := d.openSource(t, Options{ClaimBy: route, fs: faultfs.Wrap(fsguard.OS(), noLink)})
				for range 2 {
					mustDo(t, x.Recover(context.Background(), "a"), x.Sync())
					if got := strings.TrimSuffix(sourceFiles(t, d.queue), " "); got != c.queue {
						t.Errorf("queue: %q, want %q", got, c.queue)
					}
					if got := sourceFiles(t, d.failed); got != c.failed {
						t.Errorf("failed: %q, want %q", got, c.failed)
					}
				}
			})
		}
	}
}

// sourceFiles lists the plain files of a directory and what is in them.
func sourceFiles(t testing.TB, dir string) string {
	t.Helper()
	listed, err := os.ReadDir(dir)
	mustDo(t, err)
	var out []string
	for _, e := range listed {
		if e.Type().IsRegular() {
			text, err := os.ReadFile(filepath.Join(dir, e.Name()))
			mustDo(t, err)
			out = append(out, e.Name()+"="+string(text))
		}
	}
	return strings.Join(out, " ")
}

// Read and Remove reject a file that changed since the survey.
func TestSourceReadAndRemove(t *testing.T) {
	for name, swap := range map[string]func(path string) error{
		"another file of the same bytes": func(path string) error {
			return errors.Join(os.WriteFile(path+"2", []byte("1"), 0o600), os.Rename(path+"2", path))
		},
		"other bytes in it": func(path string) error { return os.WriteFile(path, []byte("22"), 0o600) },
		"a symlink":         func(path string) error { return errors.Join(os.Remove(path), os.Symlink("b", path)) },
		"a second link":     func(path string) error { return os.Link(path, path+"2") },
	} {
		for _, state := range []EntryState{EntryPending, EntryClaimed, EntryFailed} {
			t.Run(name+", "+state.String(), func(t *testing.T) {
				d := newTestDirs(t)
				x := d.openSource(t, Options{})
				path := filepath.Join(d.queue, x.File("a", state))
				if state == EntryFailed {
					path = x.File("a", state)
				}
				mustWrite(t, path, "1")
				v, err := x.Survey()
				mustDo(t, err)
				e := v.Entries[0]
				if e.File != x.File("a", state) || e.State != state {
					t.Fatalf("found %+v", e)
				}
				got, err := x.Read(e)
				if mustDo(t, err); string(got) != "1" {
					t.Errorf("read %q", got)
				}
				if removed, err := x.Remove(e, sha256.Sum256([]byte("2"))); removed || !errors.Is(err, ErrChanged) {
					t.Errorf("removed %v despite a different checksum: %v", removed, err)
				}
				mustDo(t, swap(path))
				before := d.tree(t)
				if got, err := x.Read(e); err == nil {
					t.Errorf("read %q", got)
				}
				if removed, err := x.Remove(e, sha256.Sum256([]byte("1"))); removed || err == nil {
					t.Errorf("removed %v", removed)
				}
				if after := d.tree(t); after != before {
					t.Errorf("changed to\n%s", after)
				}
			})
		}
	}
	d := newTestDirs(t)
	x := d.openSource(t, Options{})
	mustWrite(t, d.at("a.json"), "1")
	v, err := x.Survey()
	mustDo(t, err)
	for i, want := range []bool{true, false} {
		if removed, err := x.Remove(v.Entries[0], sha256.Sum256([]byte("1"))); removed != want || err != nil {
			t.Errorf("try %d: removed %v, %v", i, removed, err)
		}
	}
	d.wantNames(t, "", "")
}

func TestSourceRemoveLock(t *testing.T) {
	d := newTestDirs(t)
	x := d.openSource(t, Options{})
	name := namesOf("a").lock
	mustWrite(t, d.at(name), "{\"ownerToken\":\"me\",\"createdAt\":\"2020-01-01T00:00:00.000Z\"}")
	mustDo(t, os.Mkdir(d.at(name+reclaimSuffix), 0o700))
	mustWrite(t, d.at("a.json"), "1")
	for _, bad := range []string{"a.json", "", ".fs-safe-transfer-x.lock", "../" + name, name + ".x"} {
		if _, err := x.RemoveLock(bad); !errors.Is(err, ErrInvalidPath) {
			t.Errorf("%q: %v", bad, err)
		}
	}
	v, err := x.Survey()
	mustDo(t, err)
	l, err := x.RemoveLock(name)
	if mustDo(t, err); l.Owner != "me" || !l.Stale() || l.ID != "a" || v.Locks[0].ID != "a" {
		t.Errorf("removed %+v of %+v", l, v.Locks)
	}
	l, err = x.RemoveLock(name + reclaimSuffix)
	if mustDo(t, err); !l.Reclaim || l.Stale() || l.ID != "a" {
		t.Errorf("removed %+v", l)
	}
	if _, err := x.RemoveLock(name); !errors.Is(err, ErrNotFound) {
		t.Errorf("again: %v", err)
	}
	d.wantNames(t, "a.json 1", "")
}

// Hold excludes importers; only the marker excludes v1 stores.
func TestSourceMarker(t *testing.T) {
	d := newTestDirs(t)
	x := d.openSource(t, Options{})
	if _, exists, err := x.Marker(); exists || err != nil {
		t.Errorf("none: %v, %v", exists, err)
	}
	for _, text := range []string{"one", "another"} {
		mustDo(t, x.SetMarker([]byte(text)))
		if got, exists, err := x.Marker(); string(got) != text || !exists || err != nil {
			t.Errorf("got %q, %v, %v", got, exists, err)
		}
	}
	if _, err := Open(d.queue, nil); !errors.Is(err, ErrImported) {
		t.Errorf("opened: %v", err)
	}
	other := d.openSource(t, Options{})
	mustDo(t, x.Hold())
	if err := other.Hold(); !errors.Is(err, ErrSourceBusy) {
		t.Errorf("held twice: %v", err)
	}
	mustDo(t, x.RemoveMarker(), x.RemoveMarker())
	s, err := Open(d.queue, nil)
	mustDo(t, err, s.Close())
	d.wantNames(t, "", "")
}

// The failed directory's marker does not block Open.
func TestSourceFailedMarker(t *testing.T) {
	d := newTestDirs(t)
	none, err := OpenSource(d.queue, nil)
	mustDo(t, err)
	if err := none.SetFailedMarker([]byte("x")); !errors.Is(err, ErrOptions) {
		t.Errorf("without a failed directory: %v", err)
	}
	_, exists, err := none.FailedMarker()
	if mustDo(t, err, none.RemoveFailedMarker(), none.Close()); exists {
		t.Error("a marker without a failed directory")
	}
	x := d.openSource(t, Options{FailedDir: d.failed})
	if _, exists, err := x.FailedMarker(); exists || err != nil {
		t.Errorf("none: %v, %v", exists, err)
	}
	mustDo(t, x.SetFailedMarker([]byte("one")))
	got, exists, err := x.FailedMarker()
	if mustDo(t, err); string(got) != "one" || !exists {
		t.Errorf("got %q, %v", got, exists)
	}
	if _, exists, err := x.Marker(); exists || err != nil {
		t.Errorf("of the queue directory: %v, %v", exists, err)
	}
	s, err := Open(d.queue, &Options{FailedDir: d.failed})
	mustDo(t, err, s.Close())
	v, err := x.Survey()
	if mustDo(t, err); len(v.Strays)+len(v.Misplaced) > 0 {
		t.Errorf("the marker was reported as %v, %v", v.Strays, v.Misplaced)
	}
	other := testDirs{t.TempDir(), d.failed}.openSource(t, Options{})
	mustDo(t, x.Hold())
	if err := other.Hold(); !errors.Is(err, ErrSourceBusy) {
		t.Errorf("the failed directory was held twice: %v", err)
	}
	mustDo(t, x.RemoveFailedMarker(), x.RemoveFailedMarker())
	d.wantNames(t, "", "")
}

func TestSourceDistinguishesDirectories(t *testing.T) {
	lock := namesOf("a").lock
	for _, try := range []struct {
		names   []string
		queue   bool // only a queue directory has one of them
		isQueue bool
		inFail  int // names that are in the way in a failed directory
	}{
		{nil, false, false, 0},
		{[]string{"a.json"}, false, true, 0},
		{[]string{"a.json", "b.1.2.tmp"}, false, true, 0},
		{[]string{"b.1.2.tmp"}, false, false, 0},
		{[]string{"package.json", "README"}, false, false, 0},
		{[]string{"a.processing", "README"}, true, true, 1},
		{[]string{"a.delivered"}, true, true, 1},
		{[]string{lock}, true, true, 1},
		{[]string{lock + reclaimSuffix}, true, true, 1},
		{[]string{retirementsDir}, true, true, 1},
		{[]string{markerFile}, false, true, 0},
		{[]string{".processing", "x.lock"}, false, false, 0},
	} {
		t.Run(strings.Join(try.names, " "), func(t *testing.T) {
			d := newTestDirs(t)
			for _, name := range try.names {
				for _, path := range []string{d.at(name), filepath.Join(d.failed, name)} {
					if name == retirementsDir {
						mustDo(t, os.Mkdir(path, 0o700))
					} else {
						mustWrite(t, path, "1")
					}
				}
			}
			v, err := d.openSource(t, Options{FailedDir: d.failed}).Survey()
			if mustDo(t, err); v.Queue != try.queue || len(v.Misplaced) != try.inFail {
				t.Errorf("queue %v, misplaced %v; want %v, %d", v.Queue, v.Misplaced, try.queue, try.inFail)
			}
			if got := LooksLikeQueue(try.names); got != try.isQueue {
				t.Errorf("looks like a queue: got %v, want %v", got, try.isQueue)
			}
		})
	}
}
