//go:build unix

package doctor

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/doctor/steps"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

func killRounds() string {
	switch {
	case testrun.RaceDetector() || testing.Short():
		return "2"
	case testrun.Exhaustive():
		return "8"
	}
	return "3"
}

func TestKillTest(t *testing.T) {
	t.Setenv(clitest.AsCommand, "1") // its workers are this test binary
	s := &clitest.Runner{T: t, Dir: t.TempDir()}
	line := s.Must("doctor", "--kill-test", killRounds(), "--json")
	r := clitest.Decode[killResult](t, line)
	if !r.OK || len(r.Failures) != 0 || r.Dir != "" || r.Acknowledged == 0 || r.Interrupted < r.InterruptedCommitted || !strings.Contains(line, `"failures":[],"dir":""}`) {
		t.Errorf("%s", line)
	}
	if names, err := os.ReadDir(s.Dir); err != nil || len(names) != 0 {
		t.Errorf("left behind: %v %v", names, err)
	}
	text := s.Must("doctor", "--kill-test", "1", "--seed", "7")
	if !strings.Contains(text, "\nPASS") {
		t.Errorf("got %q, want PASS", text)
	}
}

// A lossyStore hides the first message of a queue.
type lossyStore struct{ session.FileStore }

func (l lossyStore) List(ctx context.Context, q string, o queue.ListOptions) (queue.Page, error) {
	page, err := l.FileStore.List(ctx, q, o)
	if len(page.Entries) > 0 && o.After == "" {
		page.Entries = page.Entries[1:]
	}
	return page, err
}

// A lost message fails the kill test, which keeps the store for a bug report.
func TestKillTestDetectsALoss(t *testing.T) {
	t.Setenv(clitest.AsCommand, "1")
	e := session.V2Engine()
	open := e.Open
	e.Open = func(ctx context.Context, dir string, o *holdfast.Options) (session.FileStore, error) {
		s, err := open(ctx, dir, o)
		return lossyStore{s}, err
	}
	s := &clitest.Runner{T: t, Dir: t.TempDir(), Engine: &e}
	got := s.Refused(clierr.ExitOperator, "check_failed", "doctor", "--kill-test", "20", "--seed", "3")
	r := clitest.Decode[killResult](t, got.Out)
	if r.OK || len(r.Failures) != 1 || r.Seed != 3 {
		t.Errorf("%+v", r)
	}
	l := clitest.Decode[session.ErrorLine](t, got.Err)
	if l.Run != "holdfast version --json" || !strings.Contains(l.Error, r.Dir) {
		t.Errorf("%+v", l)
	}
	if text := s.Run("doctor", "--kill-test", "20", "--seed", "3").Out; !strings.Contains(text, "\nFAIL") {
		t.Errorf("%s", text)
	}
	kept := &clitest.Runner{T: t, Dir: r.Dir}
	kept.Must("verify") // the fault only affected reads
}

// workedStore creates a store and runs some steps on it.
func workedStore(t *testing.T, seed uint64, n int) (dir string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "store")
	e := session.V2Engine()
	err := session.Use(t.Context(), e.Create, dir, &holdfast.Options{}, func(s session.FileStore) error {
		state := steps.New(seed)
		for range n {
			if err := state.Do(t.Context(), s); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// Checks one round for combinations of reported steps and store contents.
func TestKillTestChecksARound(t *testing.T) {
	const stepsDone = 6
	for name, c := range map[string]struct {
		tried, acknowledged uint64
		failure             string
		interrupted, done   int
		damage              func(t *testing.T, dir string)
	}{
		"all acknowledged":              {6, 6, "", 0, 0, nil},
		"interrupted and committed":     {6, 5, "", 1, 1, nil},
		"interrupted and not committed": {7, 6, "", 1, 0, nil},
		"the journal is ahead":          {7, 7, "step 7", 0, 0, nil},
		"far ahead":                     {9, 8, "step 8", 1, 0, nil},
		"the store is ahead":            {5, 4, "step 4", 1, 0, nil},
		"a step that never started":     {5, 5, "counters", 0, 0, nil},
		"the store cannot be read": {6, 6, "read", 0, 0, func(t *testing.T, dir string) {
			writeFile(t, filepath.Join(dir, ".fs-safe-queue-v2", "state.json"), "{}")
		}},
		"verification fails": {6, 6, "stray.json: ", 0, 0, func(t *testing.T, dir string) {
			writeFile(t, filepath.Join(dir, ".fs-safe-queue-v2", "stray.json"), "{}")
		}},
		"the store is gone": {6, 6, "read", 0, 0, func(t *testing.T, dir string) {
			if err := os.RemoveAll(dir); err != nil {
				t.Fatal(err)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := workedStore(t, 11, stepsDone)
			if c.damage != nil {
				c.damage(t, dir)
			}
			k := newKillTest(session.New(strings.NewReader(""), &strings.Builder{}, &strings.Builder{}), dir, 11)
			if err := k.check(t.Context(), c.tried, c.acknowledged); err != nil {
				t.Fatal(err)
			}
			r := k.result
			if (len(r.Failures) > 0) != (c.failure != "") || len(r.Failures) > 0 && !strings.Contains(r.Failures[0], c.failure) {
				t.Errorf("the failures are %q, want %q", r.Failures, c.failure)
			}
			if r.Interrupted != c.interrupted || r.InterruptedCommitted != c.done || r.Acknowledged != c.acknowledged {
				t.Errorf("%+v", r)
			}
		})
	}
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// Permission and resource errors do not count as test failures.
func TestKillTestEnvironmentErrors(t *testing.T) {
	sess := session.New(strings.NewReader(""), &strings.Builder{}, &strings.Builder{})
	sess.Engine.Open = func(context.Context, string, *holdfast.Options) (session.FileStore, error) {
		return nil, syscall.ENOSPC
	}
	k := newKillTest(sess, t.TempDir(), 1)
	if err := k.check(t.Context(), 0, 0); !errors.Is(err, syscall.ENOSPC) || len(k.result.Failures) != 0 {
		t.Errorf("%v, %q", err, k.result.Failures)
	}
}

// A record that a dead worker left in the lock is counted and recovered.
func TestKillTestCountsKillsInACommit(t *testing.T) {
	dir := workedStore(t, 1, 3)
	leaveRecord(t, dir)
	k := newKillTest(session.New(strings.NewReader(""), &strings.Builder{}, &strings.Builder{}), dir, 1)
	for range 2 { // the second time there is none
		if err := k.check(t.Context(), 3, 3); err != nil {
			t.Fatal(err)
		}
	}
	if k.result.KilledInCommit != 1 || len(k.result.Failures) != 0 {
		t.Errorf("%+v", k.result)
	}
}

// leaveRecord leaves an owner record, as a crash during a commit would.
func leaveRecord(t *testing.T, dir string) {
	t.Helper()
	f, err := os.OpenFile(filepath.Join(dir, ".fs-safe-queue-v2", ".state-transfer.lock"), os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.WriteString("{half a record")
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
}

// Unexpected worker output is quoted as a failure.
func TestKillTestReportsWorkerOutput(t *testing.T) {
	t.Setenv(clitest.AsCommand, "1")
	k := newKillTest(session.New(strings.NewReader(""), &strings.Builder{}, &strings.Builder{}), t.TempDir(), 1)
	if err := k.round(t.Context()); err != nil {
		t.Fatal(err)
	}
	if f := k.result.Failures; len(f) != 1 || !strings.Contains(f[0], "run: holdfast init") {
		t.Errorf("%q", f)
	}
}

// The test must not pass if the worker does nothing.
func TestKillTestWithoutWork(t *testing.T) {
	t.Setenv(clitest.AsCommand, clitest.Mute)
	s := &clitest.Runner{T: t, Dir: t.TempDir()}
	got := s.Run("doctor", "--kill-test", "3")
	if got.Code != clierr.ExitOperator || !strings.Contains(got.Out, "code 1") || !strings.Contains(got.Out, "\nFAIL") {
		t.Errorf("%+v", got)
	}
}

// An interrupt stops the worker and removes the store.
func TestKillTestInterrupted(t *testing.T) {
	t.Setenv(clitest.AsCommand, "1")
	ctx, cancel := context.WithCancel(t.Context())
	e := session.V2Engine()
	verify := e.Verify
	e.Verify = func(c context.Context, dir string, o *holdfast.Options, v filestore.VerifyOptions) (filestore.Report, error) {
		defer cancel() // while the first round is being checked
		return verify(c, dir, o, v)
	}
	s := &clitest.Runner{T: t, Dir: t.TempDir(), Engine: &e}
	got := s.FeedFrom(ctx, strings.NewReader(""), "doctor", "--kill-test", "50")
	if got.Code != clierr.ExitIO || !strings.Contains(got.Err, "0 rounds") {
		t.Errorf("%+v", got)
	}
	if names, err := os.ReadDir(s.Dir); err != nil || len(names) != 0 {
		t.Errorf("left behind: %v %v", names, err)
	}
}

// If the store cannot be created, no files are left.
func TestKillTestWithoutAStore(t *testing.T) {
	e := session.V2Engine()
	e.Create = func(context.Context, string, *holdfast.Options) (session.FileStore, error) {
		return nil, holdfast.ErrFilesystem
	}
	s := &clitest.Runner{T: t, Dir: t.TempDir(), Engine: &e}
	s.Refused(clierr.ExitRefused, "unsupported_filesystem", "doctor", "--kill-test", "1")
	if names, err := os.ReadDir(s.Dir); err != nil || len(names) != 0 {
		t.Errorf("left behind: %v %v", names, err)
	}
}
