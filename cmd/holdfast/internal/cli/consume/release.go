//go:build unix

package consume

import (
	"context"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/queue"
)

// ReleaseCommand returns the release command.
func ReleaseCommand(sess *session.Session) *cobra.Command {
	var delay, length, reason string
	var pause queue.PauseOptions
	var unhandled, sleep bool
	cmd := &cobra.Command{
		Use:   "release RECEIPT...",
		Short: "Return claimed messages without counting a failure",
		Long: `Put claimed messages back in their queue. The attempt does not count as a
failure. With --unhandled, "holdfast health" reports the message's kind until
another worker claims it. With --sleep, the delay is a planned part of the job,
so a periodic message does not make its schedule skip ticks.

With --pause, the same commit pauses the queue, or only the group that --group
names. Use it when a service asks you to stop calling it for a while.`,
		Example: `  holdfast release "$receipt"
  holdfast release "$receipt" --delay 10m --error 'no network'
  holdfast release "$receipt" --pause 60s --group acme`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := session.ParseDelay(delay)
			if err != nil {
				return err
			}
			switch {
			case cmd.Flags().Changed("pause"):
				pause.For, err = session.ParseLength("--pause", length)
			case pause.Group != "":
				err = clierr.Usagef("--group requires --pause")
			}
			if err != nil {
				return err
			}
			o := queue.ReleaseOptions{Delay: d, Error: reason, Snooze: d > 0 && !unhandled && !sleep, Unhandled: unhandled, Sleep: sleep}
			return eachReceipt(sess, cmd, args, "released", func(ctx context.Context, s session.Store, r queue.Receipt) (func(), error) {
				changes := []queue.Change{queue.ReleaseChange{Receipt: r, Options: o}}
				if pause.For != 0 {
					changes = append(changes, queue.PauseChange{Queue: r.Queue, Options: pause})
				}
				out, err := ops.Apply(ctx, s, changes...)
				return func() { printSettled(sess, r, "released", out.Returned) }, err
			})
		},
	}
	cmd.Flags().StringVar(&delay, "delay", "0s", "wait this `DURATION` before the next attempt")
	cmd.Flags().StringVar(&reason, "error", "", "the reason as `TEXT`; the history keeps the first 256 bytes")
	cmd.Flags().BoolVar(&unhandled, "unhandled", false, "record that this worker has no handler for the kind")
	cmd.Flags().BoolVar(&sleep, "sleep", false, "the delay is part of the job, and does not hold up its schedule")
	cmd.Flags().StringVar(&length, "pause", "", "also pause the queue for this `DURATION`")
	cmd.Flags().StringVar(&pause.Group, "group", "", "with --pause, pause only this `GROUP`")
	return cmd
}
