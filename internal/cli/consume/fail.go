//go:build unix

package consume

import (
	"cmp"
	"context"
	"errors"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/inspect"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
)

// FailCommand returns the fail command.
func FailCommand(sess *session.Session) *cobra.Command {
	var cause, as string
	cmd := &cobra.Command{
		Use:   "fail RECEIPT... --cause TEXT",
		Short: "Move messages to the failed ones",
		Long: `Move messages to the failed ones, where they stay as evidence with their cause. Each
is kept under its ID, or, of one receipt, under the name of --as. If a failed message
has that name, the call is refused and the claim stays as it was.` + shortReceiptHelp,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cause == "" {
				return clierr.Usagef("--cause is missing: say why the message failed")
			}
			if as != "" {
				if len(args) > 1 {
					return clierr.Usagef("--as names one failed message; it goes with one receipt")
				}
				if err := queue.CheckFailedName(as); err != nil {
					return err
				}
			}
			return eachReceipt(sess, cmd, args, "settled", func(ctx context.Context, s session.Store, r queue.Receipt) (func(), error) {
				name, err := s.Fail(ctx, r, queue.FailOptions{Cause: cause, As: as})
				u, err := session.Resolve(ctx, s, err)
				if u != nil {
					name = u.Failed
				}
				if errors.Is(err, queue.ErrFailedExists) {
					return nil, clierr.With(err, clierr.Details{FailedName: cmp.Or(as, r.ID), Namespace: inspect.NamespaceOf(ctx, s, r.Queue)})
				}
				return func() { printSettled(sess, r, "failed", queue.Returned{FailedName: name, Cancelled: name == ""}) }, err
			})
		},
	}
	causeFlag(cmd, &cause, "why it failed; kept up to 1 KiB")
	cmd.Flags().StringVar(&as, "as", "", "the failed name (default: the ID)")
	return cmd
}
