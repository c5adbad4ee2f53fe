//go:build unix

package explore

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/internal/report"
	"example.com/holdfast/internal/crashtest/simfs"
)

// A replay path is a scenario name followed by alternating plans and losses.
// The first plan applies to Run and the rest to Check:
//
//	enqueue stop-after-12 image=4:011,7:h12 clean
//
// If CRASHTEST_REPLAY holds a path, the explorer runs only that path.

// failureReport builds the report for an error in the step from before to after.
func (e *explorer) failureReport(before, after snapshot, err error) error {
	var b strings.Builder
	fmt.Fprintf(&b, "scenario %s: %s: %v\n", e.s.Name, strings.Join(after.path, ", "), err)
	fmt.Fprintf(&b, "replay:\n  %s\n", report.ReplayCommand(e.t, e.s.Name, after.path...))
	report.Section(&b, "the power loss", before.disk.Describe())
	report.Section(&b, "the journal", after.journal.String())
	for _, p := range after.played {
		report.Section(&b, "operations of "+p.what, report.Tail(p.ops.Trace(), 80))
	}
	report.Section(&b, "the disk before the last step", before.disk.Tree())
	return &report.Error{Text: b.String(), Err: err}
}

// replay runs a replay path and fails the test if the failure recurs.
func (e *explorer) replay(text string) {
	e.t.Helper()
	rest, mine := strings.CutPrefix(text, e.s.Name+" ")
	if !mine {
		e.t.Logf("scenario %s: skipped, CRASHTEST_REPLAY names another", e.s.Name)
		return
	}
	w := snapshot{disk: e.start, journal: &Journal{}}
	for i, step := range strings.Fields(rest) {
		var err error
		switch {
		case step == "live":
			w = e.live(w)
		case strings.HasPrefix(step, "image="):
			var img *simfs.Disk
			img, err = w.disk.Image(strings.TrimPrefix(step, "image="))
			if err == nil {
				w = w.after(img, w.journal, step)
			}
		default:
			w, _, err = e.play(w, step, i == 0)
		}
		if err != nil {
			e.t.Fatal(err)
		}
	}
	e.t.Logf("scenario %s: replayed without a failure: %s", e.s.Name, text)
	for _, p := range w.played {
		e.t.Logf("operations of %s:\n%s", p.what, p.ops.Trace())
	}
}

// parsePlan reads a plan as the explorer writes it.
func parsePlan(text string) (faultfs.Plan, error) {
	if text == clean {
		return faultfs.Plan{}, nil
	}
	bad := fmt.Errorf("explore: bad step %q", text)
	parts := strings.Split(text, "-")
	if len(parts) < 3 {
		return faultfs.Plan{}, bad
	}
	n, err := strconv.Atoi(parts[2])
	if err != nil {
		return faultfs.Plan{}, bad
	}
	switch kind := parts[0] + "-" + parts[1]; {
	case kind == "stop-before" && len(parts) == 3:
		return faultfs.StopBefore(n), nil
	case kind == "stop-after" && len(parts) == 3:
		return faultfs.StopAfter(n), nil
	case len(parts) == 4:
		errno, err := parseErrno(parts[3])
		if err != nil {
			return faultfs.Plan{}, errors.Join(bad, err)
		}
		switch kind {
		case "fail-at":
			return faultfs.FailAt(n, errno), nil
		case "fail-after":
			return faultfs.FailAfter(n, errno), nil
		case "fail-from":
			return faultfs.FailAlwaysFrom(n, errno), nil
		}
	case len(parts) == 6 && parts[4] == "die": // after a failure
		plan, err := parsePlan(strings.Join(parts[:4], "-"))
		if err != nil {
			return faultfs.Plan{}, err
		}
		plan.Die, err = strconv.Atoi(parts[5])
		if err != nil {
			return faultfs.Plan{}, bad
		}
		return plan, nil
	}
	return faultfs.Plan{}, bad
}

func errnoName(errno syscall.Errno) string {
	if name := unix.ErrnoName(errno); name != "" {
		return name
	}
	return strconv.Itoa(int(errno))
}

func parseErrno(name string) (syscall.Errno, error) {
	for errno := syscall.Errno(1); errno < 1000; errno++ {
		if errnoName(errno) == name {
			return errno, nil
		}
	}
	return 0, fmt.Errorf("explore: no errno %q", name)
}
