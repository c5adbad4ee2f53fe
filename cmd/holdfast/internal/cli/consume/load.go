//go:build unix

package consume

import (
	"errors"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/inspect"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// LoadCommand returns the load command.
func LoadCommand(sess *session.Session) *cobra.Command {
	var lease, label string
	var payload bool
	cmd := &cobra.Command{
		Use:   "load QUEUE ID",
		Short: "Claim a message by ID",
		Long: `Claim one message, even if it is scheduled, is behind others with its key, or is
in a paused queue.

An existing lease is taken over if it has expired, its worker is dead, or it was
made with --lease none. The old receipt then stops working.`,
		Example: `  holdfast load mail welcome-42 --lease 10m`,
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := session.ParseLease(lease)
			if err != nil {
				return err
			}
			if payload && sess.JSON {
				return clierr.Usagef("use --payload or --json, not both")
			}
			if err := rules.CheckQueue(args[0]); err != nil {
				return err
			}
			ctx := cmd.Context()
			return sess.WithChange(ctx, func(s session.Store) error {
				o := queue.LoadOptions{Lease: d, Label: label, WithoutHolder: true}
				return inspect.WithID(ctx, sess, s, inspect.ForWrite, args[0], args[1], func(id string) error {
					loaded, err := s.Load(ctx, args[0], id, o)
					loaded, err = ops.Result(ctx, s, loaded, err)
					if err != nil {
						if errors.Is(err, queue.ErrDamaged) {
							err = clierr.With(err, clierr.Details{Namespace: inspect.NamespaceOf(ctx, s, args[0])})
						}
						return err
					}
					printDelivery(sess, loaded, payload)
					return nil
				})
			})
		},
	}
	leaseFlags(cmd, &lease, &label, &payload)
	return cmd
}
