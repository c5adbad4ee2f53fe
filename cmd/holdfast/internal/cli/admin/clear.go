//go:build unix

package admin

import (
	"fmt"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// ClearCommand returns the clear command.
func ClearCommand(sess *session.Session) *cobra.Command {
	var leased, yes bool
	cmd := &cobra.Command{
		Use:   "clear QUEUE",
		Short: "Delete a queue's pending messages",
		Long: `Delete the ready, scheduled and blocked messages of a queue. Failed messages and
settings are kept, and so are cleared messages that have a retention. On a
terminal, clear asks for confirmation.`,
		Example: `  holdfast clear mail
  holdfast clear mail --processing --yes`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := rules.CheckQueue(args[0]); err != nil {
				return err
			}
			which := "pending"
			if leased {
				which = "pending and processing"
			}
			if !yes && sess.IsTerminal(sess.In) && !sess.Confirm(fmt.Sprintf("delete all %s messages in %s?", which, args[0])) {
				return fmt.Errorf("queue %s was not cleared: %w", args[0], clierr.ErrDeclined)
			}
			ctx := cmd.Context()
			return clierr.With(sess.WithChange(ctx, func(s session.Store) error {
				sess.WarnMisspelled(ctx, s, args[0])
				n, err := s.Clear(ctx, args[0], queue.ClearOptions{Leased: leased})
				n, err = ops.Result(ctx, s, n, err)
				if !ops.Committed(err) {
					return err
				}
				sess.RecordChange("removed", "the messages of "+args[0])
				if sess.JSON {
					sess.PrintJSON(struct {
						Queue   string `json:"queue"`
						Cleared uint64 `json:"cleared"`
					}{args[0], n})
				} else {
					sess.Printf("removed %s from %s\n", display.Plural(int64(n), "message"), args[0])
				}
				return err
			}), clierr.Details{Queue: args[0]})
		},
	}
	cmd.Flags().BoolVar(&leased, "processing", false, "also delete processing messages")
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return cmd
}

// DeleteQueueCommand returns the delete-queue command.
func DeleteQueueCommand(sess *session.Session) *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use:   "delete-queue QUEUE",
		Short: "Delete a queue and all its messages",
		Long: `Delete a queue with its settings, schedules and messages, including processing
and failed ones. On a terminal, it asks for confirmation. Deleting a queue that
does not exist is not an error.`,
		Example: `  holdfast delete-queue mail --yes`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			name := args[0]
			if err := rules.CheckQueue(name); err != nil {
				return err
			}
			if !yes && sess.IsTerminal(sess.In) && !sess.Confirm(fmt.Sprintf("delete %s and all its messages, including failed ones?", name)) {
				return fmt.Errorf("queue %s was not deleted: %w", name, clierr.ErrDeclined)
			}
			return clierr.With(sess.WithChange(ctx, func(s session.Store) error {
				sess.WarnMisspelled(ctx, s, name)
				n, err := s.DeleteQueue(ctx, name)
				n, err = ops.Result(ctx, s, n, err)
				if !ops.Committed(err) {
					return err
				}
				sess.RecordChange("deleted", "queue "+name)
				if sess.JSON {
					sess.PrintJSON(struct {
						Queue   string `json:"queue"`
						Deleted uint64 `json:"deleted"`
					}{name, n})
					return err
				}
				sess.Printf("deleted queue %s and %s\n", name, display.Plural(int64(n), "message"))
				return err
			}), clierr.Details{Queue: name})
		},
	}
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return cmd
}
