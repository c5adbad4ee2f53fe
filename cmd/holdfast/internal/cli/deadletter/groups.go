//go:build unix

package deadletter

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/wire"
)

func failedGroupsCommand(sess *session.Session) *cobra.Command {
	var f filterFlags
	cmd := &cobra.Command{
		Use:   "groups [QUEUE]",
		Short: "Count failed messages by error",
		Long: `Group failed messages by error, largest group first. Errors that differ only in
IDs, numbers, durations, addresses or later lines share a group. Status codes
such as HTTP 429 and HTTP 500 stay apart.

Pass an error group's ID to the --error-group flag of reprocess, failed ls or
failed purge. To count only the failures of one tenant, use --group.`,
		Example: `  holdfast failed groups
  holdfast failed groups mail --match smtp`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			filter, err := f.filter(cmd, args)
			if err != nil {
				return err
			}
			ctx := cmd.Context()
			return sess.WithReadOnly(ctx, func(s session.Store) error {
				groups, confirmed, err := ops.FailureGroups(ctx, s, filter)
				if err != nil {
					return err
				}
				sess.WarnMisspelled(ctx, s, args...)
				if !confirmed && len(groups) > 0 { // otherwise WithReadOnly adds the note
					sess.WarnUnconfirmed(ctx, false, sess.LockOwner(ctx))
				}
				if len(groups) == 0 {
					sess.Tip("no failed messages")
				}
				printGroups(sess, groups, confirmed)
				return nil
			})
		},
	}
	f.add(cmd)
	return cmd
}

func printGroups(sess *session.Session, groups []*ops.FailureGroup, confirmed bool) {
	t := tabwriter.NewWriter(sess.Out, 0, 8, 2, ' ', 0)
	defer t.Flush()
	for i, g := range groups {
		if sess.JSON {
			sess.PrintJSON(struct {
				wire.Group
				Confirmed bool `json:"confirmed"`
			}{wire.GroupOf(g), confirmed})
			continue
		}
		if i == 0 {
			fmt.Fprintln(t, "ERROR GROUP\tCOUNT\tQUEUES\tLAST\tERROR")
		}
		queues := display.TruncateRunes(strings.Join(slices.Sorted(maps.Keys(g.Queues)), ","), 30)
		fmt.Fprintf(t, "%s\t%d\t%s\t%s\t%s\n", g.ID, g.Count, queues, display.Time(g.Last), cmp.Or(display.Printable(g.Pattern), "-"))
	}
}
