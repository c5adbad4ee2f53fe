//go:build unix

package consume

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
)

// AckCommand returns the ack command.
func AckCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "ack RECEIPT...",
		Short: "Settle messages for good: the work is done",
		Long:  "Settle messages for good: the work is done. Many receipts share commits." + shortReceiptHelp,
		Args:  cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return eachReceipt(sess, cmd, args, "settled", func(ctx context.Context, s session.Store, r queue.Receipt) (func(), error) {
				_, err := session.Resolve(ctx, s, s.Ack(ctx, r))
				return func() { printSettled(sess, r, "acked", "", time.Time{}) }, err
			})
		},
	}
}
