//go:build unix

package enqueue

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

// PeriodicCommand returns the periodic command.
func PeriodicCommand(sess *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "periodic",
		Short: "Enqueue messages on a schedule",
		Long: `Manage periodic messages. Their schedules are kept in the store, and any running
worker enqueues them when they are due.`,
		Example: `  holdfast periodic set feeds poll '{}' --every 5m
  holdfast periodic ls`,
		RunE: func(*cobra.Command, []string) error {
			return clierr.Usagef("choose a subcommand: set, ls, run or delete")
		},
	}
	cmd.AddCommand(periodicSet(sess), periodicLs(sess), periodicRun(sess), periodicDelete(sess))
	return cmd
}

func periodicSet(sess *session.Session) *cobra.Command {
	var p queue.Periodic
	var f messageFlags
	cmd := &cobra.Command{
		Use:   "set QUEUE NAME [PAYLOAD]",
		Short: "Add or replace a periodic message",
		Long: `Enqueue a message of up to 16 KiB on a schedule. Any worker, claim or reap
enqueues it when it is due. Setting the same schedule again does not change the
next run.

After downtime, one message is enqueued for all the missed runs. A run is
skipped while the previous message is unclaimed or released, unless that
message sleeps or you give --keep-all. With --id, it is skipped until that
message has finished.

In a cron expression, the day of month L is the last day: '0 18 L * *'.`,
		Example: `  holdfast periodic set reports nightly '{}' --cron '30 2 * * *' --zone UTC
  holdfast periodic set feeds poll '{}' --every 5m --id poll`,
		Args: cobra.RangeArgs(2, 3),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if err = f.parse(cmd.Flags()); err != nil {
				return err
			}
			p.Queue = args[0]
			p.Name = args[1]
			p.Message = f.Message
			p.Message.Payload, err = payloadOf(sess, args[2:], f.file)
			if err != nil {
				return err
			}
			return sess.WithChange(cmd.Context(), func(s session.Store) error {
				sess.WarnMisspelled(cmd.Context(), s, p.Queue)
				p.Next, err = s.SetPeriodic(cmd.Context(), p)
				p.Next, err = ops.Result(cmd.Context(), s, p.Next, err)
				if err != nil {
					return clierr.With(suggestString(sess, err, args, 2), clierr.Details{Queue: p.Queue})
				}
				sess.RecordChange("set", p.Queue+" "+p.Name)
				printPeriodic(sess, p)
				return nil
			})
		},
	}
	flags := cmd.Flags()
	f.addTemplate(flags)
	flags.StringVar(&p.Cron, "cron", "", "a five-field cron `EXPRESSION`, or a name such as @daily")
	flags.StringVar(&p.Zone, "zone", "", "time `ZONE` such as UTC or Europe/Oslo; required with --cron")
	flags.DurationVar(&p.Every, "every", 0, "run at this interval instead of --cron; at least 1s")
	flags.BoolVar(&p.SkipMissed, "skip-missed", false, "do not make up for runs missed during downtime")
	flags.BoolVar(&p.KeepAll, "keep-all", false, "enqueue every run, even if the previous message is still waiting")
	return cmd
}

func periodicLs(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "ls [QUEUE...]",
		Short: "List periodic messages",
		Long: `List the periodic messages of the given queues, or of all queues, with the times
of their next and last runs. LAST also shows the state of that run's message,
unless it has ended and is not retained. SKIPPED counts the runs that were
skipped because of the previous message.`,
		Example: `  holdfast periodic ls reports`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return sess.WithReadOnly(cmd.Context(), func(s session.Store) error {
				sess.WarnMisspelled(cmd.Context(), s, args...)
				st, err := s.Status(cmd.Context(), queue.StatusOptions{Queues: args})
				if err != nil {
					return err
				}
				var all []queue.Periodic
				for _, name := range slices.Sorted(maps.Keys(st.Queues)) {
					if st.Queues[name].Periodic == 0 {
						continue
					}
					list, err := s.ListPeriodic(cmd.Context(), name)
					if err != nil {
						return err
					}
					all = append(all, list...)
				}
				if len(all) == 0 {
					sess.Tip("no periodic messages")
				}
				printPeriodic(sess, all...)
				return nil
			})
		},
	}
}

func printPeriodic(sess *session.Session, list ...queue.Periodic) {
	t := tabwriter.NewWriter(sess.Out, 0, 8, 2, ' ', 0)
	defer t.Flush()
	for i, p := range list {
		if sess.JSON {
			sess.PrintJSON(wire.PeriodicOf(p))
			continue
		}
		if i == 0 {
			fmt.Fprintln(t, "QUEUE\tNAME\tSCHEDULE\tNEXT\tLAST\tSKIPPED\tPAYLOAD")
		}
		schedule := display.Printable(p.Cron + " in " + p.Zone)
		if p.Cron == "" {
			schedule = "every " + p.Every.String()
		}
		if p.SkipMissed {
			schedule += ", skip missed"
		}
		if p.KeepAll {
			schedule += ", keep all"
		}
		payload := display.Printable(string(display.AppendCompact(nil, p.Message.Payload)))
		last := display.Time(p.LastRun)
		if state := p.LastOutcome.State; state != "" && state != queue.Unknown {
			last += " " + string(state)
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t%d\t%s\n", p.Queue, p.Name, schedule, display.Time(p.Next), last, p.Skipped, display.TruncateRunes(payload, 40))
	}
}

func periodicRun(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "run QUEUE NAME",
		Short: "Enqueue a periodic message now",
		Long: `Enqueue the message of a schedule now. The time of its next run does not change.
If a run would be skipped because of the previous message, that message is kept
and nothing is added.`,
		Example: `  holdfast periodic run reports nightly`,
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			q, name := args[0], args[1]
			return sess.WithChange(cmd.Context(), func(s session.Store) error {
				sess.WarnMisspelled(cmd.Context(), s, q)
				e, err := s.RunPeriodic(cmd.Context(), q, name)
				e, err = ops.Result(cmd.Context(), s, e, err)
				if err != nil {
					return explainNoPeriodic(sess, err, q, name)
				}
				printEnqueued(sess, e, 0)
				return nil
			})
		},
	}
}

// explainNoPeriodic says what ErrNotFound means for a schedule. It returns other
// errors unchanged.
func explainNoPeriodic(sess *session.Session, err error, q, name string) error {
	if !errors.Is(err, queue.ErrNotFound) {
		return err
	}
	return clierr.With(clierr.Wrapf(err, "%s has no periodic message named %s", q, name),
		clierr.Details{Queue: q, Run: sess.Suggest("holdfast periodic ls %s {store}", q)})
}

func periodicDelete(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:     "delete QUEUE NAME...",
		Short:   "Delete periodic messages",
		Long:    `Delete schedules. Messages that they have already enqueued are kept.`,
		Example: `  holdfast periodic delete reports nightly`,
		Args:    cobra.MinimumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			q := args[0]
			return sess.WithChange(cmd.Context(), func(s session.Store) error {
				sess.WarnMisspelled(cmd.Context(), s, q)
				var operands []session.Operand
				for _, name := range args[1:] {
					operands = append(operands, session.Operand{Key: name, Do: func(ctx context.Context) (func(), error) {
						_, err := ops.Resolve(ctx, s, s.DeletePeriodic(ctx, q, name))
						return func() { printDeleted(sess, q, name) }, explainNoPeriodic(sess, err, q, name)
					}})
				}
				return sess.EachOperand(cmd.Context(), "deleted", operands)
			})
		},
	}
}

func printDeleted(sess *session.Session, q, name string) {
	sess.RecordChange("deleted", q+" "+name)
	if sess.JSON {
		sess.PrintJSON(map[string]string{"queue": q, "name": name, "result": "deleted"})
	} else {
		sess.Printf("deleted %s %s\n", q, name)
	}
}
