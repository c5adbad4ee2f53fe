//go:build linux && (amd64 || arm64) && !holdfast_lite

package work

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/sqlitedriver"
	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/redistest"
	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

// TestUpgrade takes over stores from the real programs of release 0.1.0.
func TestUpgrade(t *testing.T) {
	testrun.NeedFull(t, "builds release 0.1.0")
	if testrun.RaceDetector() {
		t.Skip("a process that is killed reports no race")
	}
	testrun.StartsProcess(t)
	buildOldPrograms(t)
	for _, engine := range []string{"file", "sqlite", "redis"} {
		t.Run(engine, func(t *testing.T) {
			var server *redistest.Server
			if engine == "redis" {
				server = redistest.Start(t, redistest.Options{Config: []string{"appendfsync no"}})
			}
			original := newSite(t, engine, server)
			original.leaveWorkInProgress()
			t.Run("kills", func(t *testing.T) { upgradeUnderKills(t, original) })

			// What the job does after the upgrade, and its payload.
			for name, payload := range map[string]string{"ack": "0", "retry": "1", "fail": "65", "release": "75", "step": "null"} {
				t.Run("old worker/"+name, func(t *testing.T) { upgradeUnderOldWorker(newSite(t, engine, server), payload) })
			}
			t.Run("old worker/idle", func(t *testing.T) { upgradeUnderIdleWorker(newSite(t, engine, server)) })
			t.Run("old worker/long job", func(t *testing.T) { upgradeUnderLongJob(newSite(t, engine, server)) })
			if engine == "file" {
				t.Run("injected fault", func(t *testing.T) { injectUpgradeFaults(t, original) })
			}
		})
	}
}

// upgrading is the first command of this release that writes.
const upgrading = "enqueue jobs 1 --id new --if-exists keep"

// upgradeUnderKills kills the upgrading command before one of its writes after
// another, each time on a new copy, and then finishes all work.
func upgradeUnderKills(t *testing.T, original *site) {
	kills := map[bool]int{} // by whether the store was upgraded
	stride := 1
	if original.engine == "sqlite" && !testrun.Exhaustive() {
		stride = 3 // it writes each page and each frame header separately
	}
	for n, killed := 1, true; killed && !t.Failed(); n += stride {
		killed = false
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			s := original.copy(t)
			cmd := exec.Command(os.Args[0], strings.Fields("--store "+s.url+" "+upgrading)...)
			cmd.Env = append(os.Environ(), clitest.AsCommand+"=1")
			killed = killBeforeCall(t, cmd, n)
			if s.redis != nil { // a script that was sent may not have run yet
				redistest.Await(t, "the killed client's disconnection", func() bool { return s.redis.Info("connected_clients") == "1" })
			}

			upgraded := s.refusesOldRelease()
			if killed {
				kills[upgraded]++
			}
			run := s.must
			if !upgraded { // then 0.1.0 can carry on
				if got := s.run("show jobs new"); got.Code == 0 || !killed {
					t.Fatalf("0.1.0 accepts a store that this release has written to: %+v", got)
				}
				run = func(args string) string { return string(s.old(args)) }
			}
			if s.engine == "file" {
				run("recover")
			}
			run("pause other")
			run("verify")

			s.must(upgrading)
			s.finishWork()
		})
	}
	t.Logf("%d kills before the upgrade and %d after it", kills[false], kills[true])
	if !t.Failed() && len(kills) == 1 {
		t.Error("all kills were on one side of the upgrade")
	}
}

// run runs the command of this release. The arguments are separated by spaces.
func (s *site) run(args string, more ...string) clitest.Result {
	runner := clitest.Runner{T: s.t}
	return runner.Run(slices.Concat([]string{"--store", s.url}, strings.Fields(args), more)...)
}

func (s *site) must(args string) string {
	s.t.Helper()
	got := s.run(args)
	if got.Code != 0 {
		s.t.Fatalf("%s: %+v", args, got)
	}
	return got.Out
}

func (s *site) wantRefusal(code, args string) {
	s.t.Helper()
	if got := s.run("--json " + args); got.Code == 0 || !strings.Contains(got.Err, `"code":"`+code+`"`) {
		s.t.Errorf("%s: got %+v, want the error %s", args, got, code)
	}
}

// work runs the jobs that are ready.
func (s *site) work() {
	s.t.Helper()
	if got := s.run("work jobs --until-idle --", "sh", "-c", upgradeJob, "sh", os.Args[0], s.log(), "new"); got.Code != 0 {
		s.t.Fatalf("work: %+v", got)
	}
}

// wantLog checks the lines of the log, in any order, and empties it.
func (s *site) wantLog(want ...string) {
	s.t.Helper()
	text, err := os.ReadFile(s.log())
	check(s.t, err)
	got := clitest.Lines(string(text))
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		s.t.Errorf("the jobs did other work (-want +got):\n%s", cmp.Diff(want, got))
	}
	check(s.t, os.Truncate(s.log(), 0))
}

func (s *site) open() queue.Store {
	store, err := storeurl.Open(s.t.Context(), s.url, &storeurl.Options{SQLiteDriver: sqlitedriver.Name})
	check(s.t, err)
	s.t.Cleanup(func() { check(s.t, store.Close()) })
	return store
}

const versionError = `"code":"version"`

func (s *site) refusesOldRelease() bool {
	s.t.Helper()
	out, err := s.oldCommand("status").CombinedOutput()
	if err != nil && !strings.Contains(string(out), versionError) {
		s.t.Fatalf("0.1.0: status: %v\n%s", err, out)
	}
	return err != nil
}

// finishWork finishes all that leaveWorkInProgress and the upgrading command have
// left, and checks that each part of it runs once.
func (s *site) finishWork() {
	t := s.t
	s.must("verify")
	s.wantLog("sleeper before", "steps first")
	s.wantRefusal("duplicate", "enqueue jobs 1 --unique live")
	s.wantRefusal("duplicate", "enqueue jobs 1 --unique done")

	// The receipt of a reaped lease can settle until the next claim.
	s.must("ack " + s.receipts["reaped"])
	s.wantRefusal("stale", "ack "+s.receipts["reclaimed"])

	// The dead worker's job goes on. The other lease, the key, the delay, the
	// pauses and the failures still hold their messages back.
	s.must("reap --receipt " + s.receipts["steps"])
	s.work()
	s.wantLog("steps second", "steps first ran on old", "steps", "reclaimed", "live", "late-child", "parent", "tick", "new")
	s.wantRefusal("gone", "ack "+s.receipts["steps"])

	if got := s.run("health --max-wait 1ms"); !strings.Contains(got.Out, "--group paused") || !strings.Contains(got.Out, "--group resting") {
		t.Errorf("health does not name the groups that 0.1.0 paused: %+v", got)
	}

	s.must("extend --lease 1h " + s.receipts["leased"])
	s.must("ack " + s.receipts["leased"])
	s.must("run-now jobs retried")
	s.must("reprocess jobs failed")
	s.must("resume jobs --group paused")
	s.must("resume jobs --group resting")
	s.must("periodic run jobs yearly")
	s.work()
	s.wantLog("behind", "retried", "failed", "paused", "resting", "tick")

	// A message that 0.1.0 failed has lost its key, whatever its window.
	s.must("enqueue jobs 1 --id usurper --unique century")
	s.must("verify")
	s.must("cancel jobs usurper")
	s.must("reprocess jobs century")
	s.work()
	s.wantLog("century")
	for _, key := range []string{"live", "done", "century"} {
		s.wantRefusal("duplicate", "enqueue jobs 1 --unique "+key)
	}

	store := s.open()
	s.wakeSleeper(store)
	status, err := store.Status(t.Context(), queue.StatusOptions{})
	check(t, err)
	for name, completed := range map[string]uint64{"jobs": 18, "sleep": 1} {
		if q := status.Queues[name]; !q.Complete() || q.Failed != 0 || q.Counters.Completed != completed {
			t.Errorf("%s: got %+v, want %d completed messages and no others", name, q, completed)
		}
	}
	s.must("verify")
}

// wakeSleeper continues the job of testdata/sleeper.
func (s *site) wakeSleeper(store queue.Store) {
	var did []string
	handle := func(ctx context.Context, _ *worker.Job[int]) error {
		before, err := worker.Step(ctx, "before", func(context.Context) (string, error) { return "new", nil })
		if err != nil {
			return err
		}
		if err := worker.Sleep(ctx, "nap", 24*time.Hour); err != nil {
			return err
		}
		did = append(did, "woke after a step on "+before)
		return nil
	}
	work := func() {
		_, err := worker.RunUntilIdle(s.t.Context(), queue.New[int](store, "sleep"), handle, worker.Options{Logger: slog.New(slog.DiscardHandler)})
		check(s.t, err)
	}
	work()
	did = append(did, "run-now")
	s.must("run-now sleep sleeper")
	work()
	if want := []string{"run-now", "woke after a step on old"}; !slices.Equal(did, want) {
		s.t.Errorf("the sleeper: got %q, want %q", did, want)
	}
}

// upgradeUnderOldWorker upgrades a store while a worker of 0.1.0 runs a job.
func upgradeUnderOldWorker(s *site, payload string) {
	t := s.t
	s.old("init")
	s.old("enqueue jobs --id steps " + payload)
	old := s.startOldWorker("jobs")
	s.must(upgrading)
	store := s.open()
	show := func() queue.Entry {
		e, err := store.Show(t.Context(), queue.Ref{Queue: "jobs", ID: "steps"})
		check(t, err)
		return e
	}
	before := show()

	check(t, old.resume())
	old.wantVersionError(t)
	if after := show(); after.State != queue.Processing || after.Receipt != before.Receipt || string(after.Checkpoint) != string(before.Checkpoint) {
		t.Fatalf("the worker of 0.1.0 changed its message from %+v to %+v", before, after)
	}
	if payload == "null" {
		s.wantLog("steps first", "steps second") // the second could not be saved
	} else {
		s.wantLog("steps first")
	}

	s.must("reap --receipt " + before.Receipt.String())
	s.work()
	s.wantLog("steps second", "steps first ran on old", "steps", "new")
	s.must("verify")
}

// A worker that waits for messages stops too.
func upgradeUnderIdleWorker(s *site) {
	s.old("init")
	s.old("enqueue jobs 0 --id steps")
	old := s.startOldWorker("jobs")
	check(s.t, old.resume())
	s.old("wait jobs")
	s.must(upgrading)
	old.wantVersionError(s.t)
	s.wantLog("steps first")
	s.work()
	s.wantLog("new")
}

// A worker whose job does not end stops after its drain.
func upgradeUnderLongJob(s *site) {
	s.old("init")
	s.old("enqueue jobs 0 --id steps")
	old := s.startOldWorker("jobs", "--drain", "1ms")
	s.must(upgrading)
	old.wantVersionError(s.t)
	s.must("verify")
}

func (w oldWorker) wantVersionError(t *testing.T) {
	t.Helper()
	err := w.Wait()
	if w.ProcessState.ExitCode() != 3 || !strings.Contains(w.stderr.String(), versionError) {
		t.Errorf("the worker of 0.1.0 ended with %v, want status 3 and a version error:\n%s", err, w.stderr)
	}
}

// injectUpgradeFaults shows that finishWork notices what an upgrade might lose.
func injectUpgradeFaults(t *testing.T, original *site) {
	for name, fault := range map[string]struct {
		commands []string
		want     string
	}{
		"lost message": {[]string{"cancel jobs behind"}, `(?m)^\s*-.*"behind"`},
		"lost key":     {[]string{"free-unique jobs done"}, "--unique done: got {Code:0"},
		"lost pause":   {[]string{"resume jobs --group paused"}, `(?m)^\s*\+.*"paused"`},
		"lost step":    {[]string{"cancel sleep sleeper", "enqueue sleep 1 --id sleeper"}, "step on new"},
	} {
		t.Run(name, func(t *testing.T) {
			testrun.MustFail(t, fault.want, func() {
				s := original.copy(t)
				s.must(upgrading)
				for _, args := range fault.commands {
					s.must(args)
				}
				s.finishWork()
			})
		})
	}
}
