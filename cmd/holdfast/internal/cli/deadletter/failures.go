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
	"example.com/holdfast/cmd/holdfast/internal/cli/inspect"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

// FailuresCommand returns the failures command.
func FailuresCommand(sess *session.Session) *cobra.Command {
	var f inspect.FilterFlags
	cmd := &cobra.Command{
		Use:   "failures [QUEUE]",
		Short: "Count failed messages by error pattern",
		Long: `Count failed messages by error, most frequent first. Errors that differ only in
IDs, numbers, durations, addresses or later lines have the same pattern. Status
codes such as HTTP 429 and HTTP 500 stay apart.

Pass a pattern's ID to the --pattern flag of ls, reprocess or purge.`,
		Example: `  holdfast failures
  holdfast failures mail --match smtp`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			filter, err := f.Filter(cmd, queue.Failed, args)
			if err != nil {
				return err
			}
			ctx := cmd.Context()
			return sess.WithReadOnly(ctx, func(s session.Store) error {
				patterns, confirmed, err := ops.ErrorPatterns(ctx, s, filter)
				if err != nil {
					return err
				}
				sess.WarnMisspelled(ctx, s, args...)
				if !confirmed && len(patterns) > 0 { // otherwise WithReadOnly adds the note
					sess.WarnUnconfirmed(ctx, false, sess.LockOwner(ctx))
				}
				if len(patterns) == 0 {
					sess.Tip("no failed messages")
				}
				printPatterns(sess, patterns, confirmed)
				return nil
			})
		},
	}
	f.Add(cmd)
	f.AddQueue(cmd)
	return cmd
}

func printPatterns(sess *session.Session, patterns []*ops.ErrorPattern, confirmed bool) {
	t := tabwriter.NewWriter(sess.Out, 0, 8, 2, ' ', 0)
	defer t.Flush()
	for i, p := range patterns {
		if sess.JSON {
			sess.PrintJSON(struct {
				wire.ErrorPattern
				Confirmed bool `json:"confirmed"`
			}{wire.ErrorPatternOf(p), confirmed})
			continue
		}
		if i == 0 {
			fmt.Fprintln(t, "PATTERN\tCOUNT\tQUEUES\tLAST\tERROR")
		}
		queues := display.TruncateRunes(strings.Join(slices.Sorted(maps.Keys(p.Queues)), ","), 30)
		fmt.Fprintf(t, "%s\t%d\t%s\t%s\t%s\n", p.ID, p.Count, queues, display.Time(p.Last), cmp.Or(display.Printable(p.Pattern), "-"))
	}
}
