//go:build unix

package inspect

import (
	"fmt"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

// GroupsCommand returns the groups command.
func GroupsCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "groups QUEUE",
		Short: "List the groups that take turns in a queue",
		Long: `List a queue's groups by name, with their counts and what holds them back.
A message joins a group with "holdfast enqueue --group". A group is listed while
it has a pending or processing message, a pause, or claims that count towards
its rate. To list its messages, use "holdfast ls QUEUE --group GROUP".`,
		Example: `  holdfast groups hooks`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			return sess.WithReadOnly(ctx, func(s session.Store) error {
				for o := (queue.ListGroupsOptions{Limit: 1000}); ; {
					page, err := s.ListGroups(ctx, args[0], o)
					if err != nil {
						return err
					}
					if len(page.Groups) == 0 && o.After == "" {
						sess.WarnMisspelled(ctx, s, args...)
						sess.Tip("no groups")
					}
					printGroups(sess, page.Groups, o.After == "")
					if page.Next == "" {
						return nil
					}
					o.After = page.Next
				}
			})
		},
	}
}

func printGroups(sess *session.Session, groups []queue.GroupStatus, first bool) {
	t := tabwriter.NewWriter(sess.Out, 0, 8, 2, ' ', 0)
	defer t.Flush()
	for i, g := range groups {
		if sess.JSON {
			sess.PrintJSON(wire.GroupStatusOf(g))
			continue
		}
		if first && i == 0 {
			fmt.Fprintln(t, "GROUP\tPENDING\tREADY\tPROCESSING\tSTATE")
		}
		fmt.Fprintf(t, "%s\t%d\t%d\t%d\t%s\n", display.Printable(g.Name), g.Pending, g.Ready, g.Processing, groupState(g))
	}
}

func groupState(g queue.GroupStatus) string {
	switch {
	case !g.PausedUntil.IsZero():
		return "paused until " + display.Time(g.PausedUntil)
	case g.Paused:
		return "paused"
	case !g.LimitedUntil.IsZero():
		return "at its rate limit until " + display.Time(g.LimitedUntil)
	case g.Limited:
		return "at its concurrency limit"
	}
	return "-"
}
