//go:build unix

package consume

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/backoff"
	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/flagval"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
)

// RetryCommand returns the retry command.
func RetryCommand(sess *session.Session) *cobra.Command {
	var o queue.RetryOptions
	var delay string
	cmd := &cobra.Command{
		Use:   "retry RECEIPT...",
		Short: "Return messages after a failure, which counts toward their cap",
		Long: `Return messages after a failure, to be claimed again after --delay. The default is the
worker's back-off: a random delay of up to 2s, doubling with each failure to 1h. Each
keeps the text of --cause as its last error. A message that has failed as often as
--max-failures goes to the failed ones instead, under a name that is free: its ID, or
ID~GENERATION where that is taken. The result says which of the two it was; the exit
code is 0 for both. Attempts that were released, reaped or reprocessed are no failures.` + shortReceiptHelp,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			explicit := cmd.Flags().Changed("delay")
			if explicit {
				var err error
				if o.Delay, err = flagval.ParseDelay(delay); err != nil {
					return err
				}
			}
			if o.MaxFailures == 0 {
				return clierr.Usagef("--max-failures 0: want at least 1")
			}
			return eachReceipt(sess, cmd, args, "settled", func(ctx context.Context, s session.Store, r queue.Receipt) (func(), error) {
				o := o
				if !explicit {
					o.Delay = backoff.Default(ctx, s, r)
				}
				returned, err := s.Retry(ctx, r, o)
				u, err := session.Resolve(ctx, s, err)
				if u != nil && len(u.Returned) > 0 {
					returned = u.Returned[0]
				}
				return func() { printSettled(sess, r, "retried", returned) }, err
			})
		},
	}
	cmd.Flags().StringVar(&delay, "delay", "", "how long until they are due again; 0s is at once (default: back-off)")
	cmd.Flags().Uint64Var(&o.MaxFailures, "max-failures", queue.DefaultMaxFailures,
		"fail a message that has failed this often, this time included")
	causeFlag(cmd, &o.Cause, fmt.Sprintf("why; kept as the last error, up to %d bytes", queue.MaxErrorBytes))
	return cmd
}

// causeFlag adds --cause and its alias --error.
func causeFlag(cmd *cobra.Command, cause *string, usage string) {
	cmd.Flags().StringVar(cause, "cause", "", usage+" (--error is the same)")
	cmd.Flags().StringVar(cause, "error", "", usage)
	if err := cmd.Flags().MarkHidden("error"); err != nil {
		panic(err)
	}
	cmd.MarkFlagsMutuallyExclusive("cause", "error")
}
