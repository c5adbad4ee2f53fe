//go:build unix

package kill

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/fsguard"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/liveness"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
	"example.com/holdfast/v2/internal/storetest/scenario"
)

func init() { roles["die in"] = dieIn }

// killedIn lists the crash scenarios that TestKillInEveryTransition runs.
var killedIn = []string{
	"load", "release", "release-delay", "migrate", "clear", "purge", "set", "pause",
	"failed-namespace", "reap-named", "groups", "import", "import-close", "import-abandon",
	"index-flush", "index-compact", "index-delete", "collect",
	"outcome", "run-now", "flow-enqueue", "flow-last-child", "flow-fail", "cancel-running", "flow-cancel", "periodic", "tick", "sweep",
	"checkpoint", "history", "release-and-pause", "expire",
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
	for _, c := range scenario.All {
		n := 0
		if slices.Contains(killedIn, c.Name) {
			n++
		}
		if slices.ContainsFunc(killCases, func(f killCase) bool { return f.name == c.Name }) {
			n++
		}
		if notKilledIn[c.Name] != "" {
			n++
		}
		if n != 1 {
			t.Errorf("scenario %s: in %d of killedIn, killCases and notKilledIn, want one", c.Name, n)
		}
	}
	for _, name := range slices.Concat(killedIn, slices.Collect(maps.Keys(notKilledIn))) {
		if _, err := scenario.Named(name); err != nil {
			t.Error(err)
		}
	}
}

// killStride returns the number of operations between kill points.
func killStride() int {
	switch {
	case testrun.RaceDetector() || testing.Short():
		return 17
	case testrun.Exhaustive():
		return 2
	}
	return 11
}

func realOptions() *holdfast.Options {
	return storetest.Options(seam.Options{Clock: storetest.SimClock, Holders: &liveness.Registry{}})
}

// TestKillInEveryTransition kills real processes in creation and in the
// transitions that killCases omits.
func TestKillInEveryTransition(t *testing.T) {
	for i, name := range killedIn {
		if !testrun.Exhaustive() && i > 0 && name != "collect" && !strings.HasPrefix(name, "index-") {
			continue
		}
		if testrun.RaceDetector() && i > 0 {
			break // a process that is killed reports no race
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, err := scenario.Named(name)
			mustDo(t, err)
			template := filepath.Join(t.TempDir(), "store")
			dumps := []string{inReal(t, c, template, true, func(s *holdfast.Store) {
				if c.Setup != nil {
					c.Setup(t, nil, s)
				}
			})}
			for i := range c.Steps {
				next := storetest.CopyStore(t, template)
				dumps = append(dumps, inReal(t, c, next, false, stepIn(t, c, i)))
				c.WantIndexWork(t, storetest.StateTextOf(t, template), storetest.StateTextOf(t, next))
				killedInStep(t, c, i, template, dumps[i], dumps[i+1])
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
				if err := storetest.CheckCreatedIn(t, dir, fsguard.OS(), j); err != nil {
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
func stepIn(t *testing.T, c scenario.Scenario, i int) func(*holdfast.Store) {
	return func(s *holdfast.Store) {
		r := scenario.Receipts{}
		if !c.Cold {
			r.Load(s)
		}
		mustDo(t, c.Steps[i](t.Context(), s, r))
	}
}

// killedInStep kills step i at increasing operations, each time in a new copy.
// The contents must switch from before to after at most once, and a retry must
// work.
func killedInStep(t *testing.T, c scenario.Scenario, i int, template, before, after string) {
	t.Helper()
	if before == after {
		t.Fatalf("step %d has no visible effect:\n%s", i, after)
	}
	happened := false
	for k := 1; ; k += killStride() {
		dir := storetest.CopyStore(t, template)
		if !diesIn(t, c.Name, dir, k, i) {
			break
		}
		got := inReal(t, c, dir, false, func(*holdfast.Store) {})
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
		if again := inReal(t, c, dir, false, stepIn(t, c, i)); again != after {
			t.Errorf("killed in step %d after operation %d, and called again: found\n%swant\n%s", i, k, again, after)
		}
	}
}

// inReal opens or creates a real store, recovers it, calls work and returns a
// dump.
func inReal(t *testing.T, c scenario.Scenario, dir string, fresh bool, work func(*holdfast.Store)) string {
	t.Helper()
	open := holdfast.Open
	if fresh {
		open = holdfast.Create
	}
	o := c.Configure(realOptions())
	s, err := open(t.Context(), dir, o)
	mustDo(t, err)
	defer storetest.Seams(o).Holders.CloseAll()
	defer s.Close()
	recoverAfterKill(t, s, 0)
	work(s)
	got := storetest.MustDump(t, s)
	mustDo(t, s.Close())
	storetest.MustVerify(t, dir)
	return got
}

// diesIn runs a child that dies after operation k. It returns false if the child
// finished first.
func diesIn(t *testing.T, what, dir string, k, step int) bool {
	t.Helper()
	return diedAt(t, testrun.StartRole(t, "die in", what, dir, strconv.Itoa(k), strconv.Itoa(step)), k)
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
	storetest.Seams(o).FS = w
	switch args[0] {
	case "create", "resume":
		plan.SplitWrites = true
		w.Arm(plan)
		make := holdfast.Create
		if args[0] == "resume" {
			make = holdfast.ResumeCreate
		}
		if _, err := make(ctx, args[1], o); err != nil {
			return err
		}
	default:
		c, err := scenario.Named(args[0])
		if err != nil {
			return err
		}
		s, err := holdfast.Open(ctx, args[1], c.Configure(o))
		if err != nil {
			return err
		}
		r := scenario.Receipts{}
		if !c.Cold && !r.Load(s) {
			return fmt.Errorf("the receipts of %s", args[1])
		}
		w.Arm(plan)
		if err := c.Steps[step](ctx, s, r); err != nil {
			return err
		}
	}
	fmt.Println("answered")
	return nil
}
