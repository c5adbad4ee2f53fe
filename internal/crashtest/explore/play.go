//go:build unix

package explore

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/internal/report"
)

// play calls Run or Check in a new process on a copy of w under the plan named
// by step, and returns the resulting snapshot.
func (e *explorer) play(w snapshot, step string, run bool) (snapshot, *faultfs.Wrapper, error) {
	plan, err := parsePlan(step)
	if err != nil {
		return w, nil, err
	}
	disk := w.disk.Clone()
	j := w.journal.copy()
	p := disk.Process()
	plan.SplitWrites = true
	plan.Reads = e.o.Reads
	plan.OnStop = func() { j.close(); p.Kill() }
	wr := faultfs.Wrap(p, plan)
	err = report.Guard(e.t, e.o.Timeout, func(t testing.TB) error {
		if run {
			e.s.Run(wr, j)
			return nil
		}
		return e.s.Check(t, wr, j)
	})
	p.Kill()
	j.close()

	who := "Check"
	if run {
		who = "Run"
	}
	out := w.after(disk, j, step)
	out.played = append(slices.Clip(w.played), played{who + ", " + step, wr})
	var broken *report.BrokenError
	if err != nil && (plan.Mode == faultfs.Nothing || errors.As(err, &broken)) {
		return out, wr, e.failureReport(w, out, fmt.Errorf("%s: %w", who, err))
	}
	if v := wr.Violations(); len(v) > 0 {
		return out, wr, e.failureReport(w, out, fmt.Errorf("%s misused a descriptor: %s", who, strings.Join(v, "; ")))
	}
	return out, wr, nil
}
