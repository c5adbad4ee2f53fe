//go:build unix

package status

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

// HealthCommand returns the health command.
func HealthCommand(sess *session.Session) *cobra.Command {
	var maxWait time.Duration
	var strict bool
	cmd := &cobra.Command{
		Use:   "health [QUEUE...]",
		Short: "Say what keeps messages from running",
		Long: `Check the store and the given queues, or all queues, and print each finding with
its remedy. The check commits nothing and answers even if a writer is stuck.

  warning  work waits, which may be intended or end by itself
  problem  some work does not run until you act
  outage   the store cannot serve calls, or cannot be opened

Exits with 3 on a problem or an outage, and otherwise with 0. If workers run
only now and then, or jobs that hold up others run for long without reporting
progress, raise --max-wait.`,
		Example: `  holdfast health
  holdfast health mail --max-wait 1h --strict`,
		RunE: func(cmd *cobra.Command, args []string) error {
			for _, q := range args {
				if err := rules.CheckQueue(q); err != nil {
					return err
				}
			}
			if err := CheckMaxWait(maxWait); err != nil {
				return err
			}
			report, severity, err := checkHealth(cmd.Context(), sess, queue.HealthOptions{Queues: args, MaxWait: maxWait})
			if err != nil {
				return err
			}
			printHealth(sess, report)
			if severity >= queue.Problem || strict && severity == queue.Warning {
				sess.ExitCode = clierr.ExitOperator
			}
			return nil
		},
	}
	MaxWaitFlag(cmd.Flags(), &maxWait)
	cmd.Flags().BoolVar(&strict, "strict", false, "also exit with 3 on a warning")
	return cmd
}

// MaxWaitFlag adds --max-wait.
func MaxWaitFlag(flags *pflag.FlagSet, d *time.Duration) {
	flags.DurationVar(d, "max-wait", rules.DefaultMaxWait, "report due work that has waited this long")
}

// CheckMaxWait validates the value of --max-wait.
func CheckMaxWait(d time.Duration) error {
	if d < time.Millisecond || d > rules.MaxLease {
		return clierr.Usagef("--max-wait %s: must be from 1ms to %dh", d, rules.MaxLease/time.Hour)
	}
	return nil
}

// checkHealth returns the store's report. A store that cannot be opened, or
// be read in time, is an outage and not an error.
func checkHealth(ctx context.Context, sess *session.Session, o queue.HealthOptions) (wire.Health, queue.Severity, error) {
	ctx, cancel := context.WithTimeout(ctx, SnapshotTimeout)
	defer cancel()
	var h queue.Health
	err := sess.ReadWithin(ctx, sess.ReadLockTimeout, func(s session.Store) (err error) {
		h, err = s.Health(ctx, o)
		if err == nil && h.Severity() < queue.Outage {
			sess.WarnMisspelled(ctx, s, o.Queues...)
		}
		return err
	})
	switch {
	case err == nil:
		return wire.HealthOf(h, sess.StoreFlags()), h.Severity(), nil
	case clierr.Interrupted(err), clierr.KindOf(err).Exit == clierr.ExitUsage:
		return wire.Health{}, 0, err
	case clierr.TimedOut(err):
		err = clierr.With(fmt.Errorf("the check did not finish in %s: %v", SnapshotTimeout, err), clierr.Details{Advice: "check the store's disk or server"})
	}
	h.Findings = []queue.Finding{sess.Outage(err)}
	return wire.HealthOf(h, ""), queue.Outage, nil
}

func printHealth(sess *session.Session, h wire.Health) {
	if sess.JSON {
		sess.PrintJSON(h)
		return
	}
	if len(h.Findings) == 0 {
		sess.Printf("healthy\n")
	}
	for _, f := range h.Findings {
		title := f.Severity + ": " + f.Code
		if f.Queue != "" {
			title += " in " + f.Queue
		}
		sess.Printf("%s\n", sess.Style().Bold(display.Printable(title)))
		sess.PrintField("detail", "%s", f.Detail)
		if f.Since != nil {
			sess.PrintField("since", "%s", display.Time(*f.Since))
		}
		sess.PrintField("remedy", "%s", f.Remedy)
	}
}
