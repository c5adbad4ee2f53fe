//go:build unix

package inspect

import (
	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/rules"
)

// PeekCommand returns the peek command.
func PeekCommand(sess *session.Session) *cobra.Command {
	var n int
	cmd := &cobra.Command{
		Use:   "peek QUEUE",
		Short: "Show the next messages without claiming them",
		Long: `Show the messages that would be claimed next, with their payloads. The queue's
rate and concurrency limits are ignored. Exits with 1 if none is ready.`,
		Example: `  holdfast peek mail -n 5`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if n < 1 {
				return clierr.Usagef("--limit %d: must be at least 1", n)
			}
			if err := rules.CheckQueue(args[0]); err != nil {
				return err
			}
			ctx := cmd.Context()
			return clierr.With(sess.WithReadOnly(ctx, func(s session.Store) error {
				entries, err := s.Peek(ctx, args[0], n)
				if err != nil {
					return err
				}
				if err := printEntries(ctx, sess, s, args[0], entries); err != nil {
					return err
				}
				if len(entries) == 0 {
					return NothingDue(ctx, sess, s, args[0])
				}
				return nil
			}), clierr.Details{Queue: args[0]})
		},
	}
	cmd.Flags().IntVarP(&n, "limit", "n", 1, "show up to `N` messages")
	cmd.Flags().BoolVarP(&sess.Verbose, "verbose", "v", false, "also show the generation, storage location and fence")
	return cmd
}
