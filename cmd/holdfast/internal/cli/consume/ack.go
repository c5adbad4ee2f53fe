//go:build unix

package consume

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

// AckCommand returns the ack command.
func AckCommand(sess *session.Session) *cobra.Command {
	var result string
	cmd := &cobra.Command{
		Use:   "ack RECEIPT...",
		Short: "Mark claimed messages as completed",
		Long: `Mark claimed messages as completed and remove them from their queue. Each
RECEIPT comes from "holdfast claim".

A --result is passed to the message's parent, if any. With a retention, it is
also available from "holdfast outcome".`,
		Example: `  holdfast ack "$receipt"
  holdfast ack "$receipt" --result '{"pages":3}'`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := cmp.Or(session.NotEmpty(cmd.Flags(), "result"), validate.Result([]byte(result))); err != nil {
				return err
			}
			return eachReceipt(sess, cmd, args, "completed", func(ctx context.Context, s session.Store, r queue.Receipt) (func(), error) {
				_, err := ops.Apply(ctx, s, queue.AckChange{Receipt: r, Result: []byte(result)})
				return func() { printSettled(sess, r, "completed", queue.Returned{}) }, err
			})
		},
	}
	cmd.Flags().StringVar(&result, "result", "", "store this `JSON` result, up to 16 KiB")
	return cmd
}
