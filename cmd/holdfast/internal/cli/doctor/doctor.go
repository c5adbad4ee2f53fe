//go:build unix

package doctor

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/filestore"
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
		Short: "Check whether a directory can safely hold a store",
		Long: `Check the locks, renames and fsync calls that a store relies on, and say how to
fix any problem. The checks run in a scratch directory inside --dir, or inside
its parent if --dir does not exist. An existing store is never changed. The exit
code is 3 if a check or test fails; warnings leave it at 0.

--kill-test repeatedly kills a worker with SIGKILL and checks that its temporary
store kept every acknowledged operation.

--power-test does the same for a real power cut. "prepare" prints a number after
each commit until you cut the power. Watch it from another machine, or use
--journal. After the reboot, "check" reports PASS or FAIL. It reports CONSISTENT
if you do not supply the last number, and NO POWER CUT (exit code 1) if there
was no reboot. See docs/guides/termux.md.`,
		Example: `  holdfast doctor --dir ~/store
  holdfast doctor --dir ~/store --kill-test 100
  holdfast doctor --dir ~/store --power-test prepare
  # After the power cut, if the last line was "acknowledged 4711":
  holdfast doctor --dir ~/store --power-test check --acknowledged 4711`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return clierr.With(clierr.Usagef("pass the directory with --dir"), clierr.Details{Run: sess.Suggest("holdfast doctor --dir %s", args[0])})
			}
			flags := cmd.Flags()
			f.hasSeed = flags.Changed("seed")
			f.hasAcknowledged = flags.Changed("acknowledged")
			if err := f.check(flags.Changed("kill-test")); err != nil {
				return err
			}
			if f.journal != "" { // check may run in another working directory
				var err error
				f.journal, err = filepath.Abs(f.journal)
				if err != nil {
					return err
				}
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
	flags.BoolVarP(&f.verbose, "verbose", "v", false, "describe every check in full")
	flags.StringArrayVar(&f.skip, "skip", nil, "skip the check `NAME`, such as hard_link (repeatable)")
	flags.StringArrayVar(&f.try, "try", nil, "run the check `NAME` even if Termux skips it by default")
	flags.IntVar(&f.rounds, "kill-test", 0, "kill a test worker `N` times")
	flags.Uint64Var(&f.seed, "seed", 0, "repeat the workload of the test with seed `N`")
	flags.StringVar(&f.power, "power-test", "", "run a `PHASE` of the power test: prepare or check")
	flags.StringVar(&f.journal, "journal", "", "log power test steps to `FILE` on another device")
	flags.Uint64Var(&f.acknowledged, "acknowledged", 0, "the last number `N` that prepare printed")
	flags.Uint64Var(&f.steps, "steps", 0, "stop prepare after `N` steps")
	return cmd
}

// check rejects invalid flag combinations.
func (f *doctorFlags) check(killing bool) error {
	powerMode, selectsChecks := f.power != "", len(f.skip)+len(f.try) > 0
	switch {
	case f.power != "" && f.power != "prepare" && f.power != "check":
		return clierr.Usagef("--power-test must be prepare or check, not %q", f.power)
	case killing && powerMode:
		return clierr.Usagef("use either --kill-test or --power-test, not both")
	case killing && (f.rounds < 1 || f.rounds > maxRounds):
		return clierr.Usagef("--kill-test is %d, must be from 1 to %d", f.rounds, maxRounds)
	case selectsChecks && (killing || powerMode):
		return clierr.Usagef("--skip and --try cannot be used with --kill-test or --power-test")
	case f.verbose && (killing || powerMode):
		return clierr.Usagef("--verbose cannot be used with --kill-test or --power-test")
	case f.hasSeed && !killing && f.power != "prepare":
		return clierr.Usagef("--seed requires --kill-test or --power-test prepare")
	case f.journal != "" && !powerMode:
		return clierr.Usagef("--journal requires --power-test")
	case f.hasAcknowledged && f.power != "check":
		return clierr.Usagef("--acknowledged requires --power-test check")
	case f.hasAcknowledged && f.journal != "":
		return clierr.Usagef("use either --acknowledged or --journal, not both")
	case f.steps > 0 && f.power != "prepare":
		return clierr.Usagef("--steps requires --power-test prepare")
	}
	for _, name := range f.skip {
		if slices.Contains(f.try, name) {
			return clierr.Usagef("--try %s conflicts with --skip %s", name, name)
		}
	}
	return errors.Join(checkSteps("--steps", f.steps), checkSteps("--acknowledged", f.acknowledged), checkKnown("--skip", f.skip), checkKnown("--try", f.try))
}

func checkKnown(flag string, names []string) error {
	for _, name := range names {
		if !slices.Contains(checkNames(), name) {
			return clierr.Usagef("%s: unknown check %q; choose from %s", flag, name, strings.Join(checkNames(), ", "))
		}
	}
	return nil
}

// examine runs the checks.
func examine(ctx context.Context, sess *session.Session, f doctorFlags) error {
	m := systemMachine()
	m.TestStore = func(ctx context.Context, dir string) error { return testStore(ctx, sess, dir) }
	m.MinFree = filestore.DefaultMinFreeBytes
	m.AllowUnsafeRoot = sess.AllowUnsafeRoot
	m.Skip = skippedChecks(sess, f)
	sess.Verbose = f.verbose
	return runChecks(ctx, sess, m)
}

// skippedChecks maps each check to skip to the reason.
func skippedChecks(sess *session.Session, f doctorFlags) map[string]string {
	out := map[string]string{}
	if sess.InTermux() {
		out["rename_no_replace"] = "this call crashes on Android 8; on later versions, add --try rename_no_replace"
	}
	for _, name := range f.try {
		delete(out, name)
	}
	for _, name := range f.skip {
		out[name] = "disabled by --skip"
	}
	return out
}

func runChecks(ctx context.Context, sess *session.Session, m machine) error {
	report, err := m.Examine(ctx, sess.Dir)
	if clierr.Interrupted(err) {
		return &clierr.StoppedError{Text: "interrupted; the scratch directory was removed"}
	}
	if err != nil {
		if file := rejectFile(sess); file != nil {
			return file
		}
		return explainDirError(sess, sess.ExplainMissingParent(err))
	}
	x := doctorResult{examReport: report, Verdict: report.Verdict()}
	if report.Exists {
		x.Store = existingStore(ctx, sess)
	}
	if warning, next := contentsWarning(sess, x); warning != "" {
		x.warning = warning
		x.Next = next
		if x.Verdict == severityOK {
			x.Verdict = severityWarning
		}
	}
	failed := report.WithSeverity(severityFail)
	if len(failed) > 0 {
		x.Next = failureHint(sess, report, failed[0])
	}
	printResult(sess, x)
	if len(failed) > 0 {
		return clierr.With(fmt.Errorf("%w: %s: %s", clierr.ErrUnsuitableDir, title(failed[0].Name), resultText(failed[0])), clierr.Details{Run: x.Next})
	}
	return nil
}
