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

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/internal/forms"
	"example.com/holdfast/queue"
)

// PeriodicCommand returns the periodic command.
func PeriodicCommand(sess *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "periodic",
		Short: "Enqueue messages on a schedule",
		RunE: func(*cobra.Command, []string) error {
			return clierr.Usagef("want periodic set, periodic list or periodic delete")
		},
	}
	cmd.AddCommand(periodicSet(sess), periodicList(sess), periodicDelete(sess))
	return cmd
}

func periodicSet(sess *session.Session) *cobra.Command {
	var p queue.Periodic
	var f messageFlags
	cmd := &cobra.Command{
		Use:   "set QUEUE NAME [PAYLOAD]",
		Short: "Add or replace a periodic message",
		Long: `Add or replace a periodic message, with a payload of at most 16 KiB. The schedule is
kept in the store, and any worker, claim or reap fires a tick that is due, exactly once.
Setting the same schedule again keeps its next tick.

After downtime, all missed ticks together enqueue one message. A time that a clock
change skips or repeats fires once. Each message has the ID NAME-TIME; with --id, a tick
is dropped while the previous message is live.

  holdfast periodic set reports nightly '{}' --cron '30 2 * * *' --zone Europe/Oslo
  holdfast periodic set feeds poll '{}' --every 5m --id poll`,
		Args: cobra.RangeArgs(2, 3),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if err = f.parse(cmd.Flags()); err != nil {
				return err
			}
			p.Queue, p.Name, p.Message = args[0], args[1], f.Message
			if p.Message.Payload, err = payloadOf(sess, args[2:], f.file); err != nil {
				return err
			}
			return sess.WithChange(cmd.Context(), func(s session.Store) error {
				p.Next, err = s.SetPeriodic(cmd.Context(), p) // zero if the commit was uncertain
				if _, err := session.Resolve(cmd.Context(), s, err); err != nil {
					return clierr.With(err, clierr.Details{Queue: p.Queue})
				}
				sess.RecordChange("set", p.Queue+" "+p.Name)
				printPeriodic(sess, p)
				return nil
			})
		},
	}
	flags := cmd.Flags()
	f.addTemplate(flags)
	flags.StringVar(&p.Cron, "cron", "", "minute, hour, day of month, month and day of week, or a name such as @daily")
	flags.StringVar(&p.Zone, "zone", "", "the time zone, such as UTC or Europe/Oslo; required with --cron")
	flags.DurationVar(&p.Every, "every", 0, "the time between ticks, instead of --cron; at least 1s")
	flags.BoolVar(&p.SkipMissed, "skip-missed", false, "drop missed ticks instead of running once")
	return cmd
}

func periodicList(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:     "list [QUEUE...]",
		Aliases: []string{"ls"},
		Short:   "List the periodic messages of some queues, or of all",
		RunE: func(cmd *cobra.Command, args []string) error {
			return sess.WithReadOnly(cmd.Context(), func(s session.Store) error {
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
			sess.PrintJSON(forms.PeriodicOf(p))
			continue
		}
		if i == 0 {
			fmt.Fprintln(t, "QUEUE\tNAME\tSCHEDULE\tNEXT (LOCAL TIME)\tPAYLOAD")
		}
		schedule := display.Printable(p.Cron + " in " + p.Zone)
		if p.Cron == "" {
			schedule = "every " + p.Every.String()
		}
		if p.SkipMissed {
			schedule += ", skip missed"
		}
		payload := display.Printable(string(display.AppendCompact(nil, p.Message.Payload)))
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\n", p.Queue, p.Name, schedule, display.Time(p.Next), display.TruncateRunes(payload, 40))
	}
}

func periodicDelete(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "delete QUEUE NAME...",
		Short: "Stop periodic messages; those already enqueued stay",
		Args:  cobra.MinimumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			q := args[0]
			return sess.WithChange(cmd.Context(), func(s session.Store) error {
				var ops []session.Operand
				for _, name := range args[1:] {
					ops = append(ops, session.Operand{Key: name, Do: func(ctx context.Context) (func(), error) {
						_, err := session.Resolve(ctx, s, s.DeletePeriodic(ctx, q, name))
						if errors.Is(err, queue.ErrNotFound) {
							err = clierr.With(err, clierr.Details{Queue: q, Run: sess.Suggest("holdfast periodic list %s {store}", q)})
						}
						return func() { printDeleted(sess, q, name) }, err
					}})
				}
				return sess.EachOperand(cmd.Context(), "deleted", ops)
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
