//go:build unix

package consume

import (
	"cmp"
	"context"
	"errors"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/inspect"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// FailCommand returns the fail command.
func FailCommand(sess *session.Session) *cobra.Command {
	var cause, as string
	cmd := &cobra.Command{
		Use:   "fail RECEIPT... --error TEXT",
		Short: "Mark claimed messages as failed",
		Long: `Mark claimed messages as failed, with no further attempts. They keep their
payload and error until you reprocess or purge them.

A failed message is named after its ID. If that name is taken, nothing changes;
choose another with --as.`,
		Example: `  holdfast fail "$receipt" --error 'no such user'`,
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cause == "" {
				return clierr.Usagef("--error is required: say why the message failed")
			}
			if as != "" {
				if len(args) > 1 {
					return clierr.Usagef("--as requires exactly one receipt")
				}
				if err := rules.CheckFailedName(as); err != nil {
					return err
				}
			}
			return eachReceipt(sess, cmd, args, "failed", func(ctx context.Context, s session.Store, r queue.Receipt) (func(), error) {
				name, err := s.Fail(ctx, r, queue.FailOptions{Error: cause, As: as})
				name, err = ops.Result(ctx, s, name, err)
				if errors.Is(err, queue.ErrFailedExists) {
					free := r.ID[:min(len(r.ID), 64)] + "-" + r.Generation // --as must be a valid ID
					return nil, clierr.With(err, clierr.Details{
						FailedName: cmp.Or(as, r.ID), Namespace: inspect.NamespaceOf(ctx, s, r.Queue),
						Run: sess.Repeat([]string{r.String()}, "as", free),
					})
				}
				return func() { printSettled(sess, r, "failed", queue.Returned{FailedName: name, Cancelled: name == ""}) }, err
			})
		},
	}
	errorFlag(cmd, &cause)
	cmd.Flags().StringVar(&as, "as", "", "keep the failed message under this `NAME` (default: its ID)")
	return cmd
}
