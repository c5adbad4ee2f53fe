//go:build unix

package queues

import (
	"fmt"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
)

// ClearCommand returns the clear command.
func ClearCommand(sess *session.Session) *cobra.Command {
	var leased, yes bool
	cmd := &cobra.Command{
		Use:   "clear QUEUE",
		Short: "Remove the messages of a queue",
		Long: `Remove the pending and returned messages of a queue, and with --leased those in
the hands of workers too. On a terminal it asks first, unless --yes is given.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := queue.CheckQueue(args[0]); err != nil {
				return err
			}
			ctx := cmd.Context()
			return clierr.With(sess.WithChange(ctx, func(s session.Store) error {
				if !yes && sess.IsTerminal(sess.In) && !sess.Confirm(fmt.Sprintf("remove the messages of %s?", args[0])) {
					return fmt.Errorf("queue %s is as it was: %w", args[0], clierr.ErrDeclined)
				}
				n, err := s.Clear(ctx, args[0], queue.ClearOptions{Leased: leased})
				u, err := session.Resolve(ctx, s, err)
				if err == nil {
					sess.RecordChange("removed", "the messages of "+args[0])
				}
				switch {
				case err != nil:
					return err
				case u != nil:
					sess.Note("resolved", "the commit was uncertain, and did happen; how many were removed is in the counters of status")
				case sess.JSON:
					sess.PrintJSON(struct {
						Queue   string `json:"queue"`
						Cleared uint64 `json:"cleared"`
					}{args[0], n})
				default:
					sess.Printf("removed %s from %s\n", display.Plural(int64(n), "message"), args[0])
				}
				return nil
			}), clierr.Details{Queue: args[0]})
		},
	}
	cmd.Flags().BoolVar(&leased, "leased", false, "remove leased messages too; their workers are then told that they are gone")
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask")
	return cmd
}

// DeleteQueueCommand returns the delete-queue command.
func DeleteQueueCommand(sess *session.Session) *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use:   "delete-queue QUEUE",
		Short: "Delete a queue and all its messages",
		Long: `Delete a queue with its settings, its counters and all its messages, including
processing and failed ones. An unknown queue is not an error. A later enqueue creates
the queue again. On a terminal it asks first, unless --yes is given.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, name := cmd.Context(), args[0]
			if err := queue.CheckQueue(name); err != nil {
				return err
			}
			if !yes && sess.IsTerminal(sess.In) && !sess.Confirm(fmt.Sprintf("delete %s and all its messages, including failed ones?", name)) {
				return fmt.Errorf("queue %s was not deleted: %w", name, clierr.ErrDeclined)
			}
			return clierr.With(sess.WithChange(ctx, func(s session.Store) error {
				n, err := s.DeleteQueue(ctx, name)
				u, err := session.Resolve(ctx, s, err)
				if err != nil {
					return err
				}
				if u != nil {
					n = u.Cleared
				}
				sess.RecordChange("deleted", "queue "+name)
				if sess.JSON {
					sess.PrintJSON(struct {
						Queue   string `json:"queue"`
						Deleted uint64 `json:"deleted"`
					}{name, n})
					return nil
				}
				sess.Printf("deleted queue %s and %s\n", name, display.Plural(int64(n), "message"))
				return nil
			}), clierr.Details{Queue: name})
		},
	}
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask")
	return cmd
}
