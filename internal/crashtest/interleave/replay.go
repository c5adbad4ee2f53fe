//go:build unix

package interleave

import (
	"fmt"
	"strings"

	"example.com/holdfast/internal/crashtest/internal/report"
	"example.com/holdfast/internal/crashtest/simfs"
)

// failureReport builds the failure report for a run.
func (x *interleaver) failureReport(r *run, s schedule, d *simfs.Disk, err error) error {
	var b strings.Builder
	fmt.Fprintf(&b, "interleaving %s: %v: %v\n", x.s.Name, s, err)
	fmt.Fprintf(&b, "replay:\n  %s\n", report.ReplayCommand(x.t, x.s.Name, s.String()))
	report.Section(&b, "the power loss", d.Describe())
	report.Section(&b, "the steps", r.describeSteps())
	for _, c := range r.clients {
		report.Section(&b, "operations of "+c.name, report.Tail(c.FS.Trace(), 80))
	}
	report.Section(&b, "the final disk", d.Tree())
	return &report.Error{Text: b.String(), Err: err}
}

// replay runs the schedule from a CRASHTEST_REPLAY value.
func (x *interleaver) replay(text string) error {
	rest, mine := strings.CutPrefix(text, x.s.Name+" ")
	if !mine {
		x.t.Logf("interleaving %s: skipped, CRASHTEST_REPLAY names another", x.s.Name)
		return nil
	}
	s, err := parseSchedule(rest)
	if err != nil {
		return err
	}
	r := x.run(s, s.choose, s.off != 0)
	switch {
	case r.err != nil || s.off == 0:
		err = x.live(r, s)
	default:
		at := r.end
		for _, c := range r.cuts {
			if c.step+1 == s.off {
				at = c
			}
		}
		at.disk, err = at.disk.Image(s.image)
		if err == nil {
			err = x.check(r, s, at, true)
		}
	}
	if err == nil {
		x.t.Logf("interleaving %s: replayed without a failure: %s\n%s", x.s.Name, s, r.describeSteps())
	}
	return err
}
