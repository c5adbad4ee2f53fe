//go:build unix

package doctorcmd

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/internal/doctor"
	"example.com/holdfast/internal/fsguard"
)

// maxRounds bounds a kill test.
const maxRounds = 10_000

// doctorFlags holds the command's flags.
type doctorFlags struct {
	skip, try    []string
	rounds       int
	seed         uint64
	power        string
	journal      string
	acknowledged uint64
	steps        uint64
	verbose      bool

	hasSeed, hasAcknowledged bool // --seed, --acknowledged were given
}

// Command returns the doctor command.
func Command(sess *session.Session) *cobra.Command {
	var f doctorFlags
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Find out whether a store can stand in a directory",
		Long: `Try everything that a store stands on, in the directory or, where it is not there,
in its parent, and say of each try: ok; WARN, a store works there all the same; NO, v2
needs it; or - for what v2 does without and what was not tried. --verbose shows for
each what was tried, what Holdfast uses it for and what was seen. It works in a
scratch directory that it removes, and touches no file of a store. The verdict is
about the place: a store that is there already is told of, and a warning where it
cannot be read.

--skip leaves a check out, by its name in --json: hard_link where a sandbox kills at a
link, which Android's does not. A needed check that is left out is a warning. Under
Termux rename_no_replace is left out unless --try names it: the sandbox of Android 8
kills at that call.

--kill-test N runs N rounds: a worker process on a store of its own is killed with
SIGKILL at a random moment, and all that it was told is done must be there. If something
is not, the store is kept.

--power-test prepare works on a store of its own until the power goes, and prints
"acknowledged N" after each step: read it on another machine (ssh, adb), or give
--journal a file on another device. Then --power-test check --acknowledged N, or with
the same --journal, says PASS or FAIL; NO POWER CUT where there was no reboot, and so
no test; CONSISTENT where nobody says N. docs/guides/termux.md has it step by step.

Exit codes:
  0  fit, or with warnings; the kill test passed; prepare ended, by Ctrl-C too;
     PASS, CONSISTENT
  1  nothing was tested: NO POWER CUT, or no power test was prepared there
  2  usage
  3  not fit; the kill test failed; FAIL; or a store that needs the operator
  4  the looking failed (I/O), or was ended by Ctrl-C: of the checks, of the kill test
     and of check
  5  refused: no directory, a power test that is there or still runs, a place in
     memory, a journal that cannot serve

With --json a report is one object. That of the checks: dir, place, exists,
filesystem, free_bytes, floor_bytes, mount, checks (each: check, tried, for, needed,
outcome, errno, seen, weight), mechanisms, leftovers, holds (what keeps init from
making a store), fit (yes, with warnings, no), store (null: there is none), next. Of
the kill test: ok, seed, rounds, acknowledged, cut_off, cut_off_done, deaths_in_commit,
failures, dir (of the store; empty: it is removed). Of the power test: one object with
"acknowledged" per step; of its check: ok, verdict (pass, consistent, no_power_cut,
fail), dir, seed, steps, acknowledged, rebooted, recovered, reasons, proven, not_proven,
next.`,
		Example: `  holdfast doctor --dir ~/store
  holdfast doctor --dir ~/store --kill-test 100
  holdfast doctor --dir ~/store --power-test prepare
  holdfast doctor --dir ~/store --power-test check --acknowledged 4711`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return clierr.Usagef("give the directory with --dir %s", display.ShellQuote(args[0]))
			}
			flags := cmd.Flags()
			f.hasSeed, f.hasAcknowledged = flags.Changed("seed"), flags.Changed("acknowledged")
			if err := f.check(flags.Changed("kill-test")); err != nil {
				return err
			}
			if !f.hasSeed {
				f.seed = uint64(rand.Uint32()) // short enough to be typed
			}
			switch {
			case f.power == "prepare":
				return powerPrepare(cmd.Context(), sess, fsguard.OS(), f)
			case f.power == "check":
				return powerCheck(cmd.Context(), sess, f)
			case f.rounds > 0:
				return runKillTest(cmd.Context(), sess, f)
			}
			return examine(cmd.Context(), sess, f)
		},
	}
	flags := cmd.Flags()
	flags.BoolVar(&f.verbose, "verbose", false, "show the whole of each check")
	flags.StringArrayVar(&f.skip, "skip", nil, "leave out the check of this name; may be given again")
	flags.StringArrayVar(&f.try, "try", nil, "make the check of this name where it would be left out")
	flags.IntVar(&f.rounds, "kill-test", 0, "kill a worker process in so many rounds")
	flags.Uint64Var(&f.seed, "seed", 0, "repeat the choices of an earlier test")
	flags.StringVar(&f.power, "power-test", "", "prepare or check")
	flags.StringVar(&f.journal, "journal", "", "a file on another device in which the steps are noted")
	flags.Uint64Var(&f.acknowledged, "acknowledged", 0, "the last step that was read on the screen")
	flags.Uint64Var(&f.steps, "steps", 0, "stop preparing after so many steps; 0: go on until the power goes")
	return cmd
}

// check rejects invalid flag combinations.
func (f *doctorFlags) check(killing bool) error {
	powering, choosing := f.power != "", len(f.skip)+len(f.try) > 0
	switch {
	case f.power != "" && f.power != "prepare" && f.power != "check":
		return clierr.Usagef("--power-test %q: want prepare or check", f.power)
	case killing && powering:
		return clierr.Usagef("give --kill-test or --power-test, not both")
	case killing && (f.rounds < 1 || f.rounds > maxRounds):
		return clierr.Usagef("--kill-test %d: from 1 to %d rounds", f.rounds, maxRounds)
	case choosing && (killing || powering):
		return clierr.Usagef("--skip and --try are for the checks only")
	case f.verbose && (killing || powering):
		return clierr.Usagef("--verbose is for the checks only")
	case f.hasSeed && !killing && f.power != "prepare":
		return clierr.Usagef("--seed is for --kill-test and --power-test prepare")
	case f.journal != "" && !powering:
		return clierr.Usagef("--journal is for --power-test")
	case f.hasAcknowledged && f.power != "check":
		return clierr.Usagef("--acknowledged is for --power-test check")
	case f.hasAcknowledged && f.journal != "":
		return clierr.Usagef("give --acknowledged or --journal, not both")
	case f.steps > 0 && f.power != "prepare":
		return clierr.Usagef("--steps is for --power-test prepare")
	}
	for _, name := range f.skip {
		if slices.Contains(f.try, name) {
			return clierr.Usagef("--try %s and --skip %s: give one of them", name, name)
		}
	}
	return errors.Join(checkSteps("--steps", f.steps), checkSteps("--acknowledged", f.acknowledged), checkNames("--skip", f.skip), checkNames("--try", f.try))
}

func checkNames(flag string, names []string) error {
	for _, name := range names {
		if !slices.Contains(doctor.Names(), name) {
			return clierr.Usagef("%s %q: there is no such check; there are %s", flag, name, strings.Join(doctor.Names(), ", "))
		}
	}
	return nil
}

// examine runs the checks.
func examine(ctx context.Context, sess *session.Session, f doctorFlags) error {
	m := doctor.System()
	m.Trial = func(ctx context.Context, dir string) error { return trial(ctx, sess, dir) }
	m.Floor, m.AllowUnsafeRoot = storeFloor, sess.AllowUnsafeRoot
	m.Skip = skippedChecks(sess, f)
	sess.Verbose = f.verbose
	return examineBy(ctx, sess, m)
}

// skippedChecks maps each check to skip to the reason.
func skippedChecks(sess *session.Session, f doctorFlags) map[string]string {
	out := map[string]string{}
	if sess.InTermux() || runtime.GOOS == "android" {
		out["rename_no_replace"] = "Android 8 kills at this call; on a newer one add --try rename_no_replace"
	}
	for _, name := range f.try {
		delete(out, name)
	}
	for _, name := range f.skip {
		out[name] = "left out, as was asked"
	}
	return out
}

func examineBy(ctx context.Context, sess *session.Session, m doctor.Machine) error {
	report, err := m.Examine(ctx, sess.Dir)
	if clierr.Interrupted(err) {
		return &clierr.StoppedError{Text: "stopped; the scratch directory is removed"}
	}
	if err != nil {
		if file := rejectFile(sess.Dir); file != nil {
			return file
		}
		return explainDirError(sess, sess.ExplainMissingParent(err))
	}
	x := checkResult{Report: report, Fit: report.Verdict()}
	if report.Exists {
		x.Store = existingStore(ctx, sess)
	}
	if warning, next := contentsWarning(sess, x); warning != "" {
		x.warning, x.Next = warning, next
		if x.Fit == doctor.Yes {
			x.Fit = doctor.Warnings
		}
	}
	unfit := report.WithSeverity(doctor.Unfit)
	if len(unfit) > 0 {
		x.Next = unfitHint(sess, report, unfit[0])
	}
	printResult(sess, x)
	if len(unfit) > 0 {
		return clierr.With(fmt.Errorf("%w: %s", clierr.ErrUnfit, reasonOf(unfit[0])), clierr.Details{Run: x.Next})
	}
	return nil
}

// reasonOf summarizes a check's result in one line.
func reasonOf(c doctor.Check) string {
	text := title(c.Name)
	if c.Outcome != doctor.Informational {
		text += ": " + string(c.Outcome)
	}
	if c.Errno != "" {
		text += " with " + c.Errno
	}
	if c.Seen != "" {
		text += ": " + c.Seen
	}
	return text
}
