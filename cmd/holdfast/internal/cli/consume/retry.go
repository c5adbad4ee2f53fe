//go:build unix

package consume

import (
	"context"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// RetryCommand returns the retry command.
func RetryCommand(sess *session.Session) *cobra.Command {
	var o queue.RetryOptions
	var delay string
	cmd := &cobra.Command{
		Use:   "retry RECEIPT...",
		Short: "Record a failed attempt and try again later",
		Long: `Count a failure for each claimed message and schedule its next attempt. The
default delay is random: up to 2s at first, doubling to a limit of 1h. At
--max-failures the message fails instead; the exit code is still 0. The delay
and the count start again whenever the message's checkpoint changes.

This command takes receipts. To run a failed message again, use "holdfast
reprocess". To skip a scheduled message's delay, use "holdfast run-now".`,
		Example: `  holdfast retry "$receipt" --error 'connection refused'
  holdfast retry "$receipt" --delay 30s`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			explicit := cmd.Flags().Changed("delay")
			if explicit {
				var err error
				o.Delay, err = session.ParseDelay(delay)
				if err != nil {
					return err
				}
			}
			if o.MaxFailures == 0 {
				return clierr.Usagef("--max-failures 0: must be at least 1")
			}
			return eachReceipt(sess, cmd, args, "retried", func(ctx context.Context, s session.Store, r queue.Receipt) (func(), error) {
				o := o
				if !explicit {
					o.Delay = ops.DefaultRetryDelay(ctx, s, r)
				}
				returned, err := s.Retry(ctx, r, o)
				returned, err = ops.Result(ctx, s, returned, err)
				return func() { printSettled(sess, r, "retried", returned) }, err
			})
		},
	}
	cmd.Flags().StringVar(&delay, "delay", "", "wait this `DURATION` before the next attempt (default: backoff)")
	cmd.Flags().Uint64Var(&o.MaxFailures, "max-failures", rules.DefaultMaxFailures,
		"fail a message after `N` failed attempts without a new checkpoint")
	errorFlag(cmd, &o.Error)
	return cmd
}

// errorFlag adds --error.
func errorFlag(cmd *cobra.Command, text *string) {
	cmd.Flags().StringVar(text, "error", "", "the error `TEXT`; the first 1 KiB is kept")
}
