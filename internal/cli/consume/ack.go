//go:build unix

package consume

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/flagval"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
)

// AckCommand returns the ack command.
func AckCommand(sess *session.Session) *cobra.Command {
	var result string
	cmd := &cobra.Command{
		Use:   "ack RECEIPT...",
		Short: "Settle messages for good: the work is done",
		Long: `Settle messages for good: the work is done. Many receipts share commits. A --result is
stored in the same commit, for the message's parent and, if it is retained, its outcome.

  holdfast ack "$receipt" --result '{"pages":3}'` + shortReceiptHelp,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := cmp.Or(flagval.NotEmpty(cmd.Flags(), "result"), queue.CheckResult([]byte(result))); err != nil {
				return err
			}
			return eachReceipt(sess, cmd, args, "settled", func(ctx context.Context, s session.Store, r queue.Receipt) (func(), error) {
				_, err := session.Resolve(ctx, s, s.AckWithResult(ctx, r, []byte(result)))
				return func() { printSettled(sess, r, "acked", queue.Returned{}) }, err
			})
		},
	}
	cmd.Flags().StringVar(&result, "result", "", "the result: one `JSON` value of at most 16 KiB")
	return cmd
}
