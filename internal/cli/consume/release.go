//go:build unix

package consume

import (
	"context"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/flagval"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
)

// ReleaseCommand returns the release command.
func ReleaseCommand(sess *session.Session) *cobra.Command {
	var delay string
	cmd := &cobra.Command{
		Use:   "release RECEIPT...",
		Short: "Return messages unworked; this does not count as a failure",
		Long: `Return messages unworked; this does not count as a failure. With --delay they are
snoozed: not due before that time has passed.` + shortReceiptHelp,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := flagval.ParseDelay(delay)
			if err != nil {
				return err
			}
			return eachReceipt(sess, cmd, args, "settled", func(ctx context.Context, s session.Store, r queue.Receipt) (func(), error) {
				out, err := session.Apply(ctx, s, queue.ReleaseChange{Receipt: r, Options: queue.ReleaseOptions{Delay: d}})
				return func() { printSettled(sess, r, "released", out.Returned) }, err
			})
		},
	}
	cmd.Flags().StringVar(&delay, "delay", "0s", "how long until they are due again")
	return cmd
}
