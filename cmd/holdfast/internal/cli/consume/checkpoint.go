//go:build unix

package consume

import (
	"context"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

// CheckpointCommand returns the checkpoint command.
func CheckpointCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "checkpoint RECEIPT JSON",
		Short: "Save how far a claimed message has got",
		Long: `Save up to 64 KiB of JSON with a claimed message, in place of its previous
checkpoint. Later attempts get it from claim and load, and in HOLDFAST_CHECKPOINT
under "holdfast work". Saving the command's own checkpoint there prints nothing.

A job uses either this command or "holdfast step". The second kind is refused.`,
		Example: `  holdfast checkpoint "$receipt" '{"offset":4096}'`,
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			checkpoint := []byte(args[1])
			if err := validate.Checkpoint(checkpoint); err != nil {
				return err
			}
			return eachReceipt(sess, cmd, args[:1], "saved", func(ctx context.Context, s session.Store, r queue.Receipt) (func(), error) {
				_, err := ops.Apply(ctx, s, queue.CheckpointChange{Receipt: r, Checkpoint: checkpoint})
				return func() {
					if sess.JSON || r.String() != sess.Env("HOLDFAST_RECEIPT") { // stdout may be the message's result
						printSettled(sess, r, "saved", queue.Returned{})
					}
				}, err
			})
		},
	}
}
