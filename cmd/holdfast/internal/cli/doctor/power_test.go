//go:build unix

package doctor

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// After a kill, the store contains every acknowledged step.
func TestPowerTestKilled(t *testing.T) {
	notInMemory(t)
	rounds := 2
	if testrun.Exhaustive() && !testrun.RaceDetector() {
		rounds = 5
	}
	r := rand.New(rand.NewPCG(testrun.Seed(t), 0))
	for range rounds {
		s := &clitest.Runner{T: t, Dir: t.TempDir()}
		cmd := clitest.Command(s.Dir, "doctor", "--power-test", "prepare", "--seed", fmt.Sprint(r.Uint32()))
		out, err := cmd.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		last, enough := uint64(0), r.Uint64N(25)
		lines := bufio.NewScanner(out)
		for lines.Scan() {
			n, ok := parseStep(lines.Text(), "acknowledged")
			if !ok {
				continue
			}
			if last = n; n == enough {
				if err := cmd.Process.Kill(); err != nil { // and read what is still in the pipe
					t.Fatal(err)
				}
			}
		}
		if err := cmd.Wait(); err == nil {
			t.Fatal("prepare exited before it was killed")
		}
		got := checked(s, verdictWithoutReboot(), "--acknowledged", fmt.Sprint(last))
		if last < enough || *got.Steps > last+1 {
			t.Errorf("acknowledged %d, the store holds %d", last, *got.Steps)
		}
	}
}

// check refuses to run while prepare is still running.
func TestPowerTestCheckDuringPrepare(t *testing.T) {
	e := session.V2Engine()
	create := e.Create
	s := &clitest.Runner{T: t, Dir: t.TempDir(), Engine: &e}
	checker := &clitest.Runner{T: t, Dir: s.Dir}
	during := func() {
		l := clitest.Decode[session.ErrorLine](t, checker.Refused(clierr.ExitRefused, "refused", "doctor", "--power-test", "check", "--acknowledged", "1").Err)
		if l.Run != "" {
			t.Errorf("%+v", l)
		}
		if got := checker.Run("doctor", "--power-test", "check"); got.Out != "" || got.Code != clierr.ExitRefused {
			t.Errorf("%+v", got)
		}
	}
	e.Create = func(c context.Context, dir string, o *holdfast.Options) (session.FileStore, error) {
		during() // before there is a store
		s, err := create(c, dir, o)
		return &interruptedStore{FileStore: s, cancel: during}, err
	}
	if got := prepareOn(t.Context(), s, onDisk, doctorFlags{steps: 20}, false); got.Code != clierr.ExitDone {
		t.Fatalf("%+v", got)
	}
	checked(checker, verdictWithoutReboot(), "--acknowledged", "20")
}

// The directories are synced before the first step is acknowledged. If a sync
// fails, the test is removed.
func TestPowerTestSyncsBeforeFirstStep(t *testing.T) {
	dir := t.TempDir()
	w := faultfs.Wrap(onDisk, faultfs.Plan{})
	synced := 0
	e := session.V2Engine()
	create := e.Create
	e.Create = func(c context.Context, dir string, o *holdfast.Options) (session.FileStore, error) {
		s, err := create(c, dir, o)
		return &interruptedStore{FileStore: s, claims: 2, cancel: func() { synced = w.Count(fsguard.OpSyncDir) }}, err
	}
	s := &clitest.Runner{T: t, Dir: dir, Engine: &e}
	if got := prepareOn(t.Context(), s, w, doctorFlags{steps: 20}, false); got.Code != clierr.ExitDone {
		t.Fatalf("%+v", got)
	}
	if synced != 3 {
		t.Errorf("%d directories were synced before the first claim, want 3", synced)
	}
	for n := range 3 {
		left := n
		failing := faultfs.Wrap(onDisk, faultfs.FailMatching(func(op fsguard.Op, _ string) bool {
			if op != fsguard.OpSyncDir {
				return false
			}
			left--
			return left == -1
		}, syscall.EIO, 0))
		s := &clitest.Runner{T: t, Dir: t.TempDir()}
		if l := refusedOn(s, failing, doctorFlags{steps: 1}, clierr.ExitIO, "io"); l.Run != "holdfast doctor --dir "+s.Dir {
			t.Errorf("sync %d: %+v", n, l)
		}
	}
}

// Failed setup prints no steps and leaves no files. An interrupt is not an
// error.
func TestPowerTestWithoutAStore(t *testing.T) {
	e := session.V2Engine()
	s := &clitest.Runner{T: t, Dir: t.TempDir(), Engine: &e}
	journal := filepath.Join(t.TempDir(), "journal")
	f := doctorFlags{journal: journal, steps: 1}
	separate := fakeTypeFS{FS: fsguard.OS(), kinds: map[string]string{filepath.Dir(journal): "vfat"}}
	for _, c := range []struct {
		err  error
		exit int
		code string
		run  string
	}{
		{holdfast.ErrFilesystem, clierr.ExitRefused, "unsupported_filesystem", "df " + s.Dir},
		{syscall.ENOSPC, clierr.ExitIO, "io", "df " + s.Dir},
		{syscall.EIO, clierr.ExitIO, "io", "holdfast doctor --dir " + s.Dir},
	} {
		e.Create = func(_ context.Context, dir string, _ *holdfast.Options) (session.FileStore, error) {
			return nil, errors.Join(os.MkdirAll(filepath.Join(dir, "half"), 0o700), c.err)
		}
		if l := refusedOn(s, separate, f, c.exit, c.code); l.Run != c.run {
			t.Errorf("%v: %+v", c.err, l)
		}
	}
	e.Create = func(context.Context, string, *holdfast.Options) (session.FileStore, error) {
		return nil, context.Canceled
	}
	if got := prepareOn(t.Context(), s, separate, f, false); got.Code != clierr.ExitDone || got.Out != "" || got.Err == "" {
		t.Errorf("%+v", got)
	}
	e.Create = session.V2Engine().Create
	syncs := 0
	unsynced := faultfs.Wrap(separate, faultfs.FailMatching(func(op fsguard.Op, _ string) bool {
		if op == fsguard.OpSyncDir {
			syncs++
		}
		return syncs == 4 // the sync of the journal's directory
	}, syscall.EIO, 0))
	refusedOn(s, unsynced, f, clierr.ExitIO, "io")
	for _, dir := range []string{s.Dir, filepath.Dir(journal)} {
		if names, err := os.ReadDir(dir); err != nil || len(names) != 0 {
			t.Errorf("left behind: %v %v", names, err)
		}
	}
}

// An in-memory filesystem is rejected.
func TestPowerTestInMemory(t *testing.T) {
	s := &clitest.Runner{T: t, Dir: t.TempDir()}
	for _, kind := range []string{"tmpfs", "ramfs"} {
		l := refusedOn(s, fakeTypeFS{FS: fsguard.OS(), kinds: map[string]string{s.Dir: kind}}, doctorFlags{}, clierr.ExitRefused, "refused")
		if l.Run != "df "+s.Dir || !strings.Contains(l.Error, "is on "+kind) {
			t.Errorf("%+v", l)
		}
	}
}

// An interrupt ends prepare normally at any point.
func TestPowerTestInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	e := session.V2Engine()
	create := e.Create
	e.Create = func(c context.Context, dir string, o *holdfast.Options) (session.FileStore, error) {
		s, err := create(c, dir, o)
		return &interruptedStore{FileStore: s, cancel: cancel}, err
	}
	s := &clitest.Runner{T: t, Dir: t.TempDir(), Engine: &e}
	got := prepareOn(ctx, s, onDisk, doctorFlags{seed: 9}, true)
	all := clitest.Lines(got.Out)
	begun := clitest.Decode[powerStarted](t, all[0])
	last := clitest.Decode[powerStep](t, all[len(all)-1])
	if got.Code != clierr.ExitDone || begun.Seed != 9 || begun.Dir != powerDir(s) || begun.Boot != systemBoot().ID ||
		!strings.Contains(got.Err, fmt.Sprintf("step %d", last.Acknowledged)) {
		t.Errorf("%+v", got)
	}
	s.Engine = nil
	checked(s, verdictWithoutReboot(), "--acknowledged", fmt.Sprint(last.Acknowledged))
}

// An interruptedStore calls a hook at its third claim.
type interruptedStore struct {
	session.FileStore
	cancel func()
	claims int
}

func (i *interruptedStore) Claim(ctx context.Context, q string, o queue.ClaimOptions) (queue.Claimed, error) {
	if i.claims++; i.claims == 3 {
		i.cancel()
	}
	return i.FileStore.Claim(ctx, q, o)
}
