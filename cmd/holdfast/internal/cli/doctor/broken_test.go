//go:build unix

package doctor

import (
	"context"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/internal/fsguard"
)

// A brokenDir is a filesystem whose calls succeed with the wrong effect.
type brokenDir struct {
	fsguard.FS
	dir     func(fsguard.Dir) fsguard.Dir
	signals chan struct{}
}

func (l brokenDir) OpenRoot(path string) (fsguard.Dir, error) {
	d, err := l.FS.OpenRoot(path)
	if err != nil {
		return nil, err
	}
	return brokenRoot{d, l.dir}, nil
}

func (l brokenDir) Watch(string, string) (fsguard.Watch, error) { return silentWatch{l.signals}, nil }

// A brokenRoot wraps the directories opened through it.
type brokenRoot struct {
	fsguard.Dir
	dir func(fsguard.Dir) fsguard.Dir
}

func (r brokenRoot) OpenDir(name string) (fsguard.Dir, error) {
	d, err := r.Dir.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return r.dir(d), nil
}

type silentWatch struct{ signals chan struct{} }

func (w silentWatch) C() <-chan struct{} { return w.signals }
func (silentWatch) Lost() bool           { return false }
func (silentWatch) Reliable() bool       { return true }
func (silentWatch) Close() error         { return nil }

type (
	renamesNothing   struct{ fsguard.Dir }
	replacesAll      struct{ fsguard.Dir }
	copiesLinks      struct{ fsguard.Dir }
	foldsCase        struct{ fsguard.Dir }
	createsTwice     struct{ fsguard.Dir }
	opensModes       struct{ fsguard.Dir }
	nonExclusiveLock struct{ fsguard.Dir }
	countsOneLink    struct{ fsguard.Dir }
)

func (renamesNothing) Rename(string, string) error { return nil }

func (d replacesAll) MoveNew(from string, to fsguard.Dir, name string) error {
	return d.Dir.Rename(from, name)
}

func (d copiesLinks) Link(from string, to fsguard.Dir, name string) error {
	return d.Dir.WriteFile(name, []byte(from))
}

func (d countsOneLink) Link(from string, _ fsguard.Dir, name string) error {
	return d.Dir.Link(from, d.Dir, name)
}

func (d countsOneLink) Lstat(name string) (fsguard.Info, error) {
	info, err := d.Dir.Lstat(name)
	info.Links = 1
	return info, err
}

func (d foldsCase) Lstat(name string) (fsguard.Info, error) {
	return d.Dir.Lstat(strings.ToLower(name))
}

func (d createsTwice) Create(name string) (fsguard.File, error) {
	f, err := d.Dir.Create(name)
	if err != nil {
		return d.Dir.OpenWrite(name)
	}
	return f, nil
}

func (d opensModes) Lstat(name string) (fsguard.Info, error) {
	info, err := d.Dir.Lstat(name)
	info.Mode |= 0o060
	return info, err
}

func (d nonExclusiveLock) Create(name string) (fsguard.File, error) {
	f, err := d.Dir.Create(name)
	return lockedByAll{f}, err
}

func (d nonExclusiveLock) OpenWrite(name string) (fsguard.File, error) {
	f, err := d.Dir.OpenWrite(name)
	return lockedByAll{f}, err
}

type lockedByAll struct{ fsguard.File }

func (lockedByAll) Lock(fsguard.LockMode) error            { return nil }
func (lockedByAll) TryLock(fsguard.LockMode) (bool, error) { return true, nil }
func (lockedByAll) Unlock() error                          { return nil }

// The checks detect calls that only appear to succeed.
func TestWrongEffectsAreDetected(t *testing.T) {
	for name, c := range map[string]struct {
		dir     func(fsguard.Dir) fsguard.Dir
		check   string
		outcome checkOutcome
		detail  string
		verdict checkSeverity
	}{
		"a rename that does nothing":    {func(d fsguard.Dir) fsguard.Dir { return renamesNothing{d} }, "rename_over", outcomeIncorrect, "", severityFail},
		"a replacing rename":            {func(d fsguard.Dir) fsguard.Dir { return replacesAll{d} }, "rename_no_replace", outcomeIncorrect, "", severityOK},
		"a link that copies":            {func(d fsguard.Dir) fsguard.Dir { return copiesLinks{d} }, "hard_link", outcomeIncorrect, "", severityOK},
		"a link that is not counted":    {func(d fsguard.Dir) fsguard.Dir { return countsOneLink{d} }, "hard_link", outcomeIncorrect, "", severityOK},
		"case-insensitive names":        {func(d fsguard.Dir) fsguard.Dir { return foldsCase{d} }, "name_case", outcomeInformational, "insensitive", severityOK},
		"create opens an existing file": {func(d fsguard.Dir) fsguard.Dir { return createsTwice{d} }, "exclusive_create", outcomeIncorrect, "", severityFail},
		"permissive modes":              {func(d fsguard.Dir) fsguard.Dir { return opensModes{d} }, "private_modes", outcomeIncorrect, "", severityFail},
		"non-exclusive lock":            {func(d fsguard.Dir) fsguard.Dir { return nonExclusiveLock{d} }, "file_lock", outcomeIncorrect, "", severityFail},
	} {
		t.Run(name, func(t *testing.T) {
			_, p := simulated(t)
			signals := make(chan struct{}, 1)
			signals <- struct{}{}
			m := on(brokenDir{p, c.dir, signals})
			m.After = func(time.Duration) <-chan time.Time { return nil } // events are already queued
			r := examineDir(t, m, "/home")
			got, _ := r.Check(c.check)
			if got.Outcome != c.outcome || !strings.Contains(got.Detail, c.detail) || r.Verdict() != c.verdict {
				t.Errorf("%+v, the verdict is %q; want %s, %q, %q", got, r.Verdict(), c.outcome, c.detail, c.verdict)
			}
			if watch, _ := r.Check("watch"); watch.Outcome != outcomePassed || !strings.Contains(r.Mechanisms.Wake, "events") {
				t.Errorf("watch: %+v, %q", watch, r.Mechanisms.Wake)
			}
			if names := left(t, p, "/home"); len(names) != 0 {
				t.Errorf("left behind: %v", names)
			}
		})
	}
}

// If no event arrives, the report falls back to polling.
func TestWatchWithoutEvents(t *testing.T) {
	_, p := simulated(t)
	m := on(brokenDir{p, func(d fsguard.Dir) fsguard.Dir { return d }, make(chan struct{})})
	r := examineDir(t, m, "/home")
	watch, _ := r.Check("watch")
	if watch.Outcome != outcomeIncorrect || r.Verdict() != severityOK || strings.Contains(r.Mechanisms.Wake, "events") {
		t.Errorf("%+v, %s, %+v", watch, r.Verdict(), r.Mechanisms)
	}
}

// TestStore receives an unused path inside the scratch directory.
func TestTrialDirectory(t *testing.T) {
	_, p := simulated(t)
	m := on(p)
	at := ""
	m.TestStore = func(_ context.Context, dir string) error {
		at = dir
		return nil
	}
	examineDir(t, m, "/home")
	if !strings.HasPrefix(at, "/home/"+scratchPrefix) || !strings.HasSuffix(at, "/store") {
		t.Errorf("TestStore got the path %q", at)
	}
}
