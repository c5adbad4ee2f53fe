//go:build unix

package crash

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"

	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/fsguard"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/storetest"
	"example.com/holdfast/v2/internal/storetest/scenario"
)

// crashPoint is a crash point after which the store needs recovery.
type crashPoint struct {
	name       string
	at         int  // the last completed operation
	nearCommit bool // adjacent to the commit point
}

// crashPoints returns the two crash points around the commit point. With all, it
// returns every point at which the owner record is set.
func crashPoints(events []faultfs.Event, all bool) (list []crashPoint) {
	rename := slices.IndexFunc(events, func(e faultfs.Event) bool {
		return storetest.IsCommitPoint(e.Op, e.Path)
	})
	if rename < 0 {
		return nil
	}
	owned := false
	for _, e := range events {
		record := e.Op == fsguard.OpWrite && path.Base(e.Path) == disk.LockFile
		switch {
		case e.N == 0:
			continue
		case record && owned:
			return list // the record is cleared
		case record:
			owned = true
		}
		switch d := (crashPoint{name: fmt.Sprintf("after operation %d", e.N), at: e.N}); {
		case e.N == events[rename].N-1:
			list = append(list, crashPoint{"before the commit point", e.N, true})
		case e.N == events[rename].N:
			list = append(list, crashPoint{"committed, not synced", e.N, true})
		case all && owned:
			list = append(list, d)
		}
	}
	return list
}

// sameOptions returns options with reproducible tokens, so that images can be
// compared.
func sameOptions(fs fsguard.FS, process byte) *holdfast.Options {
	o := storetest.SimOptions(fs)
	storetest.Seams(o).Rand = rand.NewChaCha8([32]byte{process})
	return o
}

// crashInStep runs steps 0 to n on a copy of start, and crashes after operation
// at of step n (0: never). It returns the disk and that step's operations.
func crashInStep(t *testing.T, c scenario.Scenario, start *simfs.Disk, n, at int, j *explore.Journal) (*simfs.Disk, []faultfs.Event) {
	t.Helper()
	ctx := context.Background()
	d := start.Clone()
	p := d.Process()
	defer p.Kill()
	w := faultfs.Wrap(p, faultfs.Plan{})
	s, err := holdfast.Open(ctx, simDir, c.Configure(sameOptions(w, 1)))
	mustDo(t, err)
	defer s.Close()
	r := scenario.Receipts{}
	r.Load(s)
	for i, step := range c.Steps[:n+1] {
		j.Begin(storetest.StepKey(i), nil)
		if i == n {
			storetest.WaitIdle(s)
			plan := faultfs.Plan{}
			if at > 0 {
				plan = faultfs.StopAfter(at)
			}
			w.Arm(plan)
		}
		if err := step(ctx, s, r); i < n || at == 0 {
			mustDo(t, err)
			j.Ack(storetest.StepKey(i), nil)
		} else if !errors.Is(err, faultfs.ErrStopped) {
			t.Fatalf("the process that died: %v", err)
		}
	}
	storetest.WaitIdle(s)
	return d, w.Events()
}

// crashInRecovery runs Recover on a copy of start and crashes after operation
// at. It reports whether Recover found a dead owner and whether it crashed.
func crashInRecovery(t *testing.T, start *simfs.Disk, at int) (d *simfs.Disk, found, died bool) {
	t.Helper()
	ctx := context.Background()
	d = start.Clone()
	p := d.Process()
	defer p.Kill()
	w := faultfs.Wrap(p, faultfs.Plan{})
	s, err := holdfast.Open(ctx, simDir, sameOptions(w, 2))
	mustDo(t, err)
	defer s.Close()
	w.Arm(faultfs.StopAfter(at))
	got, err := s.Recover(ctx)
	storetest.WaitIdle(s)
	died = w.Fired()
	switch {
	case err == nil:
		found = got.Owner != nil
	case !died || !errors.Is(err, faultfs.ErrStopped):
		t.Fatalf("recover: %v", err)
	}
	return d, found, died
}

// TestCrashTwice crashes around each commit point, and again at each operation
// of the recovery.
func TestCrashTwice(t *testing.T) {
	for _, c := range explored() {
		if testrun.RaceDetector() && c.Name != "enqueue" {
			continue
		}
		if !testrun.Exhaustive() && !representative(c) {
			continue
		}
		t.Run(c.Name, func(t *testing.T) {
			t.Parallel()
			dumps := c.Dumps(t)
			start := simfs.NewDisk()
			c.Create(t, start)
			start.Settle()
			every := testrun.Exhaustive() && !testrun.RaceDetector() && (c.Name == "ack" || c.Name == "recover")
			points, cuts, checks := 0, 0, 0
			for n := range c.Steps {
				_, events := crashInStep(t, c, start, n, 0, &explore.Journal{})
				for _, at := range crashPoints(events, every && c.Name == "ack") {
					j := &explore.Journal{}
					dead, _ := crashInStep(t, c, start, n, at.at, j)
					k, m := exploreRecovery(t, c, fmt.Sprintf("step %d, %s", n, at.name), dead, j, dumps, every && at.nearCommit)
					points, cuts, checks = points+1, cuts+k, checks+m
				}
			}
			if points < 2*len(c.Steps) {
				t.Errorf("%d deaths in %d steps: too few to be a useful test", points, len(c.Steps))
			}
			t.Logf("%d deaths, %d second crashes, %d checks", points, cuts, checks)
		})
	}
}

// exploreRecovery crashes the recovery after each operation and checks two
// power-loss images. With every, it also checks each single lost write and
// SIGKILL.
func exploreRecovery(t *testing.T, c scenario.Scenario, at string, dead *simfs.Disk, j *explore.Journal, dumps []string, every bool) (cuts, checks int) {
	t.Helper()
	seen := map[string]bool{} // images that were checked
	for {
		d, found, died := crashInRecovery(t, dead, cuts+1)
		if !died {
			if !found || cuts < 6 {
				t.Fatalf("%s: a recovery of %d operations that found %v: the fixture is ineffective", at, cuts, found)
			}
			return cuts, checks
		}
		cuts++
		cut := fmt.Sprintf("%s, operation %d of the recovery", at, cuts)
		images := 0
		for lost := range d.Images(1, 0) { // the first two lose everything and nothing
			if images++; images > 2 && !every {
				break
			}
			if key := contentOf(lost); !seen[key] {
				seen[key] = true
				mustPassCheck(t, c, cut+", image "+lost.Desc(), lost, copyJournal(j), dumps)
				checks++
			}
		}
		if every {
			then := copyJournal(j)
			only := c
			only.Quiet = true // the probe enqueue would sync
			mustPassCheck(t, only, cut+", live", d, then, dumps)
			checks++
			for lost := range d.Images(1, 0) { // power loss after that check
				mustPassCheck(t, c, cut+", live, image "+lost.Desc(), lost, then, dumps)
				checks++
				break
			}
		}
	}
}

// copyJournal copies a journal of begun and acknowledged steps.
func copyJournal(j *explore.Journal) *explore.Journal {
	out := &explore.Journal{}
	for _, e := range j.Entries() {
		if e.State == explore.Begun {
			out.Begin(e.Key, e.Value)
		} else {
			out.Ack(e.Key, e.Value)
		}
	}
	return out
}

// contentOf returns the names and contents of all files.
func contentOf(d *simfs.Disk) string {
	var b strings.Builder
	for line := range strings.Lines(d.Tree()) {
		name, _, file := strings.Cut(line, " ")
		fmt.Fprintln(&b, name)
		if file {
			fmt.Fprintf(&b, "%q\n", d.ReadRaw(name))
		}
	}
	return b.String()
}

func mustPassCheck(t *testing.T, c scenario.Scenario, at string, d *simfs.Disk, j *explore.Journal, dumps []string) {
	t.Helper()
	p := d.Process()
	defer p.Kill()
	if err := c.Check(p, j, dumps); err != nil {
		t.Fatalf("%s: %v\nthe disk:\n%s", at, err, d.Tree())
	}
}
