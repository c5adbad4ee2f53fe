//go:build unix

package enqueue

import (
	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// FreeUniqueCommand returns the free-unique command.
func FreeUniqueCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "free-unique QUEUE KEY",
		Short: "Free a unique key, so that its work can be enqueued again",
		Long: `Free a unique key that a completed or failed message holds. KEY is the text that
was given to "enqueue --unique". A failed message stays failed.

Exits with 1 if the key is already free, and with 5 if its message is pending or
processing. To free the key of such a message, cancel it.`,
		Example: `  holdfast free-unique hooks shop:evt_42`,
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			c := queue.FreeUniqueChange{Queue: args[0], Unique: args[1]}
			if err := rules.CheckQueue(c.Queue); err != nil {
				return err
			}
			if c.Unique == "" {
				return clierr.Usagef("KEY must not be empty")
			}
			return sess.WithChange(ctx, func(s session.Store) error {
				if _, err := ops.Apply(ctx, s, c); err != nil {
					sess.WarnMisspelled(ctx, s, c.Queue)
					return err
				}
				sess.RecordChange("freed", "a unique key of "+c.Queue)
				if sess.JSON {
					sess.PrintJSON(map[string]string{"queue": c.Queue, "result": "freed"})
				} else {
					sess.Printf("freed a unique key of %s\n", c.Queue)
				}
				return nil
			})
		},
	}
}
