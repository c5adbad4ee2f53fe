//go:build unix

package explore

import (
	"errors"
	"os"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/inject"
	"example.com/holdfast/internal/crashtest/internal/report"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
)

// The correct register passes every kind of exploration.
func TestCorrectRegisterPasses(t *testing.T) {
	o := Options{SecondCrash: 8}
	crash := Explore(t, registerScenario(""), o)
	if crash.Ops < 25 || crash.Points != 2*crash.Ops+1 || crash.Images < crash.Points || crash.Second == 0 {
		t.Errorf("too little was explored: %v", crash)
	}
	if !crash.Exhaustive {
		t.Errorf("the register is small enough to be explored exhaustively: %v", crash)
	}
	errs := ExploreErrors(t, registerScenario(""), Options{Persistent: true, MaxImages: 16})
	if errs.Ops <= crash.Ops || errs.Points < 8*errs.Ops {
		t.Errorf("too little was explored: %v, with only %v", errs, crash)
	}
}

// Options.Every samples points both before and after operations.
func TestEvery(t *testing.T) {
	ops := Explore(t, registerScenario(""), Options{MaxImages: 1, AfterCheck: -1}).Ops
	got := Explore(t, registerScenario(""), Options{MaxImages: 1, AfterCheck: -1, Every: 5})
	if want := 1 + (2*ops+2)/5; got.Ops != ops || got.Points != want {
		t.Errorf("of %d operations %d points, want %d: %v", ops, got.Points, want, got)
	}
	plans := []string{"a", "b", "c", "d", "e", "f", "g"}
	for n, want := range map[int]string{0: "abcdefg", 1: "abcdefg", 2: "bdf", 3: "be", 7: "d", 20: ""} {
		if got := strings.Join(sampled(plans, n), ""); got != want {
			t.Errorf("every %d: %q, want %q", n, got, want)
		}
	}
}

func TestExplorerDetectsFaults(t *testing.T) {
	crashes := func(t testing.TB, fault inject.FSFault) { Explore(t, registerScenario(fault), Options{}) }
	reader := func(t testing.TB, fault inject.FSFault) { Explore(t, readerScenario(fault), Options{}) }
	second := func(t testing.TB, fault inject.FSFault) {
		Explore(t, registerScenario(fault), Options{SecondCrash: 100})
	}
	readerErrs := func(t testing.TB, fault inject.FSFault) {
		ExploreErrors(t, readerScenario(fault), Options{MaxImages: 16})
	}
	for _, c := range []struct {
		fault   inject.FSFault
		explore func(t testing.TB, fault inject.FSFault)
		want    string // pattern of the expected failure
	}{
		{inject.EarlyRename, crashes, `image=.*state is damaged`},
		{inject.DropDirSync, crashes, `image=.*value is \d, want`},
		{recoveryNotDurable, reader, `live, clean, image=.*value is 5, want 6`},
		{recoveryNotDurable, second, `live, stop-before-\d+, image=.*value is 5, want 6`},
		{recoveryOnlySyncs, readerErrs, `fail-at-.*live, clean, image=.*value is 5, want 6`},
	} {
		t.Run(string(c.fault), func(t *testing.T) {
			found := failureReport(t, func(t testing.TB) { c.explore(t, c.fault) })
			first, _, _ := strings.Cut(found, "\n")
			if !regexp.MustCompile(c.want).MatchString(first) {
				t.Fatalf("found %q, want %s", first, c.want)
			}
			for _, part := range []string{"\nreplay:\n", "CRASHTEST_REPLAY='register ", "\noperations of Run, ", "\nthe disk before"} {
				if !strings.Contains(found, part) {
					t.Errorf("the report does not contain %q:\n%s", part, found)
				}
			}
		})
	}
}

// These faults need a second crash or an injected error to show.
func TestFaultsHideFromWeakerExplorations(t *testing.T) {
	Explore(t, readerScenario(recoveryOnlySyncs), Options{})
	Explore(t, registerScenario(recoveryNotDurable), Options{})
	Explore(t, readerScenario(recoveryNotDurable), Options{AfterCheck: -1})
}

// Retrying a sync is safe on a disk with retryable syncs.
func TestRetryableSync(t *testing.T) {
	s := readerScenario(recoveryOnlySyncs)
	s.Setup = func(t testing.TB, d *simfs.Disk) {
		setUpRegister(t, d)
		d.SetSyncRetryable(true)
	}
	ExploreErrors(t, s, Options{MaxImages: 16})
}

func TestReplayRepeatsTheFailure(t *testing.T) {
	s := registerScenario(inject.DropFileSync)
	run := func(t testing.TB) { Explore(t, s, Options{}) }
	first := failureReport(t, run)
	if again := failureReport(t, run); again != first {
		t.Errorf("two explorations differ:\n%s\n%s", first, again)
	}
	path := regexp.MustCompile(`CRASHTEST_REPLAY='(.*)' go test`).FindStringSubmatch(first)
	if path == nil {
		t.Fatalf("no replay line in:\n%s", first)
	}
	t.Setenv("CRASHTEST_REPLAY", path[1])
	if replayed := failureReport(t, run); replayed != first {
		t.Errorf("the replay reported\n%s\nthe exploration reported\n%s", replayed, first)
	}
	s = registerScenario("")
	run(t) // the correct register passes the same crash
	t.Setenv("CRASHTEST_REPLAY", "register stop-sideways-1 live clean")
	if bad := failureReport(t, run); !strings.Contains(bad, "bad step") {
		t.Errorf("an invalid replay reported %q", bad)
	}
}

// A broken scenario fails the test.
func TestBadScenarios(t *testing.T) {
	right := registerScenario("")
	over := make(chan struct{})
	t.Cleanup(func() { close(over) })
	var calls atomic.Int64
	for _, c := range []struct {
		name    string
		corrupt func(*Scenario)
		want    string
	}{
		{"nothing acknowledged", func(s *Scenario) { s.Run = func(fsguard.FS, *Journal) {} }, "acknowledged nothing"},
		{"hangs", func(s *Scenario) { s.Run = func(fsguard.FS, *Journal) { <-over } }, "did not return within"},
		{"panics", func(s *Scenario) { s.Run = func(fsguard.FS, *Journal) { panic("ouch") } }, "panic: ouch"},
		{"uneven", func(s *Scenario) {
			s.Run = func(fs fsguard.FS, j *Journal) {
				if calls.Add(1) > 1 {
					return
				}
				right.Run(fs, j)
			}
		}, "not deterministic"},
		{"diverging", func(s *Scenario) {
			s.Run = func(fs fsguard.FS, j *Journal) {
				if calls.Add(1) > 1 {
					_, _ = fs.Stat("/store")
				}
				right.Run(fs, j)
			}
		}, "the fault-free run continued with"},
		{"check fails", func(s *Scenario) {
			s.Check = func(t testing.TB, _ fsguard.FS, _ *Journal) error { t.Errorf("no good"); return nil }
		}, "no good"},
		{"check skips", func(s *Scenario) {
			s.Check = func(t testing.TB, _ fsguard.FS, _ *Journal) error { t.Skip("not today"); return nil }
		}, "not today"},
		{"set-up fails", func(s *Scenario) {
			s.Setup = func(t testing.TB, _ *simfs.Disk) { t.Fatal("no disk") }
		}, "no disk"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := right
			calls.Store(0)
			c.corrupt(&s)
			var o Options
			if c.name == "hangs" {
				o.Timeout = 200 * time.Millisecond
			}
			found := failureReport(t, func(t testing.TB) { Explore(t, s, o) })
			if !strings.Contains(found, c.want) {
				t.Errorf("found %q, want %q", found, c.want)
			}
		})
	}
}

// Nondeterministic allows a Run that is sometimes shorter.
func TestMissedPointsAreCounted(t *testing.T) {
	s := registerScenario("")
	run := s.Run
	var calls atomic.Int64
	s.Run = func(fs fsguard.FS, j *Journal) {
		if calls.Add(1)%2 == 1 {
			run(fs, j)
		}
	}
	if stats := Explore(t, s, Options{Nondeterministic: true}); stats.Missed == 0 || stats.Missed >= stats.Points {
		t.Errorf("missed points: %v", stats)
	}
}

// Stopping a process must unblock its lock waiters so that Run can return.
func TestStopFreesWaitingGoroutines(t *testing.T) {
	s := registerScenario("")
	run := s.Run
	s.Run = func(fs fsguard.FS, j *Journal) {
		root, err := fs.OpenRoot("/store")
		if err != nil {
			return
		}
		second, err := fs.OpenRoot("/store")
		if err != nil {
			return
		}
		if root.Lock(fsguard.Exclusive) != nil {
			return
		}
		waited := make(chan error, 1)
		go func() { waited <- second.Lock(fsguard.Exclusive) }()
		disk := fs.(*faultfs.Wrapper).Unwrap().(*simfs.Process).Disk()
		for disk.Waiting() == 0 && len(waited) == 0 {
			runtime.Gosched()
		}
		if root.Unlock() != nil {
			if err := <-waited; !errors.Is(err, faultfs.ErrStopped) {
				t.Errorf("the waiting Lock got %v, want ErrStopped", err)
			}
			return
		}
		if <-waited != nil || second.Close() != nil {
			return
		}
		run(fs, j)
	}
	Explore(t, s, Options{})
}

// After Setup, its changes are durable and its processes are dead.
func TestSetupIsDurable(t *testing.T) {
	s := registerScenario("")
	s.Setup = func(t testing.TB, d *simfs.Disk) {
		setUpRegister(t, d)
		store, err := d.Process().OpenRoot("/store")
		if err == nil {
			err = errors.Join(store.Mkdir("extra"), store.Lock(fsguard.Exclusive))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	check := s.Check
	s.Check = func(t testing.TB, fs fsguard.FS, j *Journal) error {
		if _, err := fs.Stat("/store/extra"); err != nil {
			return err
		}
		return check(t, fs, j)
	}
	Explore(t, s, Options{})
}

func TestInParallelReturnsTheFirstError(t *testing.T) {
	var calls atomic.Int64
	err := inParallel(100_000, func(i int) error {
		calls.Add(1)
		if i >= 7 && i%2 == 1 {
			return errors.New(strconv.Itoa(i))
		}
		return nil
	})
	if err == nil || err.Error() != "7" || calls.Load() > 1000 {
		t.Errorf("got %v after %d calls, want 7", err, calls.Load())
	}
}

func TestDeadProcessAcknowledgesNothing(t *testing.T) {
	s := registerScenario("")
	run := s.Run
	s.Run = func(fs fsguard.FS, j *Journal) {
		run(fs, j)
		if _, err := fs.Stat("/store"); errors.Is(err, faultfs.ErrStopped) {
			j.Ack("value", 999)
		}
	}
	Explore(t, s, Options{})
}

// There are crash points inside WriteFile.
func TestWriteFileIsSplit(t *testing.T) {
	s := registerScenario("")
	s.Run = func(fs fsguard.FS, j *Journal) {
		dir, err := fs.OpenRoot("/store")
		if err == nil {
			err = dir.WriteFile("note", []byte("x"))
		}
		if err == nil {
			err = dir.Sync()
		}
		if err == nil {
			j.Ack("note", "x")
		}
	}
	s.Check = func(t testing.TB, fs fsguard.FS, j *Journal) error {
		dir, err := fs.OpenRoot("/store")
		if err != nil {
			return err
		}
		_, err = (&register{store: dir}).read("note")
		if _, acked := j.Last("note", Acked); !acked && errors.Is(err, os.ErrNotExist) {
			err = nil
		}
		return err
	}
	if stats := Explore(t, s, Options{}); stats.Ops != len([]string{"writefile", "create", "write", "sync", "rename", "syncdir"}) {
		t.Errorf("%v", stats)
	}
}

func TestErrnoNames(t *testing.T) {
	for _, errno := range []syscall.Errno{syscall.EIO, syscall.ENOSPC, syscall.EROFS, syscall.EMFILE, syscall.EACCES, syscall.EDQUOT} {
		if got, err := parseErrno(errnoName(errno)); got != errno || err != nil {
			t.Errorf("%v reads back as %v, %v", errno, got, err)
		}
	}
}

// failureReport returns how run fails, and fails t if it does not.
func failureReport(t *testing.T, run func(t testing.TB)) string {
	t.Helper()
	err := report.Guard(t, time.Minute, func(t testing.TB) error {
		run(t)
		return nil
	})
	if err == nil {
		t.Fatal("the fault was not detected")
	}
	return err.Error()
}

// A run that ends before Plan.Die does not count as a point.
func TestUncertainPoints(t *testing.T) {
	s, d := registerScenario(""), simfs.NewDisk()
	s.Setup(t, d)
	d.Settle()
	run := func(p faultfs.Plan) *faultfs.Wrapper {
		w := faultfs.Wrap(d.Clone().Process(), p)
		s.Run(w, &Journal{})
		return w
	}
	commit := func(path string) bool { return path == "state" }
	o := Options{MaxImages: 8, Errnos: []syscall.Errno{syscall.EIO}}
	plans, reached := uncertain(run(faultfs.Plan{}).Events(), o, commit), 1
	for _, text := range plans {
		p, err := parsePlan(text)
		if err != nil {
			t.Fatal(err)
		}
		if w := run(p); w.Fired() && (p.Die == 0 || errors.Is(dead(w), faultfs.ErrStopped)) {
			reached++
		}
	}
	if stats := ExploreUncertain(t, s, o, commit); stats.Points != reached || reached < 5 || reached > len(plans) {
		t.Errorf("%v; %d of %d plans and the fault-free run reached their points", stats, reached, len(plans))
	}
}

// dead returns ErrStopped if the process has died.
func dead(w *faultfs.Wrapper) error {
	_, err := w.Stat("/")
	return err
}
