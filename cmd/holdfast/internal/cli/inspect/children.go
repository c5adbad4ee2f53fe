//go:build unix

package inspect

import (
	"cmp"
	"encoding/json"
	"fmt"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

// ChildrenCommand returns the children command.
func ChildrenCommand(sess *session.Session) *cobra.Command {
	var ref queue.Ref
	var results bool
	cmd := &cobra.Command{
		Use:   "children [QUEUE ID]",
		Short: "Show the state and results of a parent's children",
		Long: `List the children of a message in a flow, with their states, results and errors.
Under "holdfast work", the default is the message being processed.

The list is available until the parent is completed, cancelled or purged.`,
		Example: `  holdfast children reports march
  holdfast work totals --save-result json -- sh -c 'holdfast children --result-only | jq add'`,
		Args: cobra.MaximumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 2 {
				ref.Queue = args[0]
				ref.ID = args[1]
			} else if r, err := queue.ParseReceipt(sess.Env("HOLDFAST_RECEIPT")); err == nil && len(args) == 0 && ref.Generation == "" {
				ref = r.Ref()
			} else {
				return clierr.Usagef("give the parent's queue and ID")
			}
			if err := cmp.Or(session.NotEmpty(cmd.Flags(), "generation"), validate.Ref(ref)); err != nil {
				return err
			}
			return sess.WithReadOnly(cmd.Context(), func(s session.Store) error {
				children, err := s.Children(cmd.Context(), ref)
				if err == nil {
					printChildren(sess, children, results)
				}
				return clierr.With(ExplainMissing(cmd.Context(), sess, s, ref, err), clierr.Details{Queue: ref.Queue, ID: ref.ID})
			})
		},
	}
	GenerationFlag(cmd.Flags(), &ref.Generation)
	cmd.Flags().BoolVar(&results, "result-only", false, "print only the results, as a JSON array with null for missing ones")
	return cmd
}

func printChildren(sess *session.Session, children []queue.Outcome, resultsOnly bool) {
	switch {
	case resultsOnly:
		results := make([]json.RawMessage, len(children))
		for i, c := range children {
			results[i] = display.AppendCompact(nil, c.Result)
		}
		sess.PrintJSON(results)
	case sess.JSON:
		for _, c := range children {
			sess.PrintJSON(wire.OutcomeOf(c))
		}
	case len(children) > 0:
		t := tabwriter.NewWriter(sess.Out, 0, 8, 2, ' ', 0)
		fmt.Fprintln(t, "QUEUE\tID\tSTATE\tRESULT OR ERROR")
		for _, c := range children {
			text := cmp.Or(string(display.AppendCompact(nil, c.Result)), c.Error, "-")
			fmt.Fprintf(t, "%s\t%s\t%s\t%s\n", c.Ref.Queue, c.Ref.ID, c.State, display.TruncateRunes(display.Printable(text), 60))
		}
		t.Flush()
	}
}
