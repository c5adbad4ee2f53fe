//go:build unix

package holdfast

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/liveness"
)

func init() { roles["die in"] = dieIn }

// killedIn lists the crash scenarios that TestKillInEveryTransition runs.
var killedIn = []string{
	"load", "release", "release-delay", "replace", "clear", "purge", "set", "pause",
	"failed-namespace", "reap-named", "claim-fair", "import", "import-close", "import-abandon",
	"index-flush", "index-compact", "index-delete", "collect",
	"outcome", "run-now", "flow-enqueue", "flow-last-child", "flow-fail", "cancel-running", "flow-cancel", "periodic", "tick", "sweep",
}

var notKilledIn = map[string]string{
	"enqueue-batch":      "TestKillAtEveryOperation enqueues a batch",
	"claim-damaged":      "a claim whose payload was damaged on a simulated disk",
	"recover-by-consent": "needs a dead owner on a simulated disk",
	"extend-reaped":      "needs a claim made under a simulated clock",
	"index-recover":      "needs a dead owner on a simulated disk",
}

// Every crash scenario has a test with real kills or a stated reason for none.
func TestKilledScenarios(t *testing.T) {
	for _, c := range crashScenarios {
		n := 0
		if slices.Contains(killedIn, c.name) {
			n++
		}
		if slices.ContainsFunc(killCases, func(f killCase) bool { return f.name == c.name }) {
			n++
		}
		if notKilledIn[c.name] != "" {
			n++
		}
		if n != 1 {
			t.Errorf("scenario %s: in %d of killedIn, killCases and notKilledIn, want one", c.name, n)
		}
	}
	for _, name := range slices.Concat(killedIn, slices.Collect(maps.Keys(notKilledIn))) {
		if _, err := crashScenarioOf(name); err != nil {
			t.Error(err)
		}
	}
}

func crashScenarioOf(name string) (crashScenario, error) {
	for _, c := range crashScenarios {
		if c.name == name {
			return c, nil
		}
	}
	return crashScenario{}, fmt.Errorf("no scenario %q", name)
}

// killStride returns the number of operations between kill points.
func killStride() int {
	switch {
	case raceDetector() || testing.Short():
		return 17
	case testrun.Exhaustive():
		return 2
	}
	return 11
}

func realOptions() *Options {
	return &Options{clock: crashClock, holders: &liveness.Registry{}}
}

// TestKillInEveryTransition kills real processes in creation and in the
// transitions that killCases omits.
func TestKillInEveryTransition(t *testing.T) {
	for i, name := range killedIn {
		if !testrun.Exhaustive() && i > 0 && name != "collect" && !strings.HasPrefix(name, "index-") {
			continue
		}
		if raceDetector() && i > 0 {
			break // a process that is killed reports no race
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, err := crashScenarioOf(name)
			mustDo(t, err)
			template := filepath.Join(t.TempDir(), "store")
			dumps := []string{c.inReal(t, template, true, func(s *Store) {
				if c.setup != nil {
					c.setup(t, nil, s)
				}
			})}
			for i := range c.steps {
				next := copyStore(t, template)
				dumps = append(dumps, c.inReal(t, next, false, c.stepIn(t, i)))
				c.wantIndexWork(t, stateTextOf(t, template), stateTextOf(t, next))
				c.killedInStep(t, i, template, dumps[i], dumps[i+1])
				template = next
			}
		})
	}
	for _, name := range []string{"create", "resume"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for k := 1; ; k += killStride() {
				dir := filepath.Join(t.TempDir(), "store")
				if name == "resume" {
					if !diesIn(t, "create", dir, 12, 0) {
						t.Fatal("the creation was not interrupted")
					}
				}
				dies := diesIn(t, name, dir, k, 0)
				j := &explore.Journal{}
				if !dies {
					j.Ack("create", nil)
				}
				if err := checkCreatedIn(t, dir, fsguard.OS(), j); err != nil {
					t.Errorf("killed in %s after operation %d: %v", name, k, err)
				}
				if !dies {
					break
				}
			}
		})
	}
}

// stepIn returns a function that loads the receipts and runs step i.
func (c crashScenario) stepIn(t *testing.T, i int) func(*Store) {
	return func(s *Store) {
		r := receipts{}
		if !c.cold {
			r.load(s)
		}
		mustDo(t, c.steps[i](t.Context(), s, r))
	}
}

// killedInStep kills step i at increasing operations, each time in a new copy.
// The contents must switch from before to after at most once, and a retry must
// work.
func (c crashScenario) killedInStep(t *testing.T, i int, template, before, after string) {
	t.Helper()
	if before == after {
		t.Fatalf("step %d has no visible effect:\n%s", i, after)
	}
	happened := false
	for k := 1; ; k += killStride() {
		dir := copyStore(t, template)
		if !diesIn(t, c.name, dir, k, i) {
			break
		}
		got := c.inReal(t, dir, false, func(*Store) {})
		switch {
		case got != before && got != after:
			t.Fatalf("killed in step %d after operation %d: found\n%swant\n%sor\n%s", i, k, got, before, after)
		case happened && got == before:
			t.Errorf("killed in step %d after operation %d: the change is missing, but it survived an earlier kill", i, k)
		}
		happened = got == after
		if happened {
			continue
		}
		if again := c.inReal(t, dir, false, c.stepIn(t, i)); again != after {
			t.Errorf("killed in step %d after operation %d, and called again: found\n%swant\n%s", i, k, again, after)
		}
	}
}

// inReal opens or creates a real store, recovers it, calls work and returns a
// dump.
func (c crashScenario) inReal(t *testing.T, dir string, fresh bool, work func(*Store)) string {
	t.Helper()
	open := Open
	if fresh {
		open = Create
	}
	o := c.configure(realOptions())
	s, err := open(t.Context(), dir, o)
	mustDo(t, err)
	defer o.holders.CloseAll()
	defer s.Close()
	recoverAfterKill(t, s, 0)
	work(s)
	got := mustDump(t, s)
	mustDo(t, s.Close())
	mustVerify(t, dir)
	return got
}

// diesIn runs a child that dies after operation k. It returns false if the child
// finished first.
func diesIn(t *testing.T, what, dir string, k, step int) bool {
	t.Helper()
	lines, err := start(t, "die in", what, dir, strconv.Itoa(k), strconv.Itoa(step)).Rest()
	if err == nil && len(lines) == 1 && k > 8 {
		return false
	}
	if killedBy(err) != syscall.SIGKILL || len(lines) > 0 {
		t.Fatalf("%s, to die after operation %d: %v, %q", what, k, err, lines)
	}
	return true
}

// dieIn takes a scenario name (or create or resume), a directory, the operation
// after which to die, and a step index.
func dieIn(args []string) error {
	ctx := context.Background()
	k, err := strconv.Atoi(args[2])
	if err != nil {
		return err
	}
	step, err := strconv.Atoi(args[3])
	if err != nil {
		return err
	}
	plan := faultfs.StopAfter(k)
	plan.OnStop = faultfs.KillSelf
	w := faultfs.Wrap(fsguard.OS(), faultfs.Plan{})
	o := realOptions()
	o.fs = w
	switch args[0] {
	case "create", "resume":
		plan.SplitWrites = true
		w.Arm(plan)
		make := Create
		if args[0] == "resume" {
			make = ResumeCreate
		}
		if _, err := make(ctx, args[1], o); err != nil {
			return err
		}
	default:
		c, err := crashScenarioOf(args[0])
		if err != nil {
			return err
		}
		s, err := Open(ctx, args[1], c.configure(o))
		if err != nil {
			return err
		}
		r := receipts{}
		if !c.cold && !r.load(s) {
			return fmt.Errorf("the receipts of %s", args[1])
		}
		w.Arm(plan)
		if err := c.steps[step](ctx, s, r); err != nil {
			return err
		}
	}
	fmt.Println("answered")
	return nil
}
