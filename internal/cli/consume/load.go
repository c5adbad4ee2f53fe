//go:build unix

package consume

import (
	"errors"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/flagval"
	"example.com/holdfast/internal/cli/inspect"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
)

// LoadCommand returns the load command.
func LoadCommand(sess *session.Session) *cobra.Command {
	var lease, label string
	var payload bool
	cmd := &cobra.Command{
		Use:   "load QUEUE ID",
		Short: "Claim one named message",
		Long: `Claim one named message, whatever its schedule and its place among the messages of its
key; also of a paused queue. A lease that is past its deadline is taken over, which
counts as a lapse, and so is one without deadline that names no holder, or one that
is proven dead: the old receipt is then refused. The claim outlives this command, as
that of "holdfast claim" does. The ID must be whole; of a generated one 8 characters of
its beginning or end are enough, if only one has them.`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := flagval.ParseLease(lease)
			if err != nil {
				return err
			}
			if payload && sess.JSON {
				return clierr.Usagef("--payload prints bytes; with --json the payload is in the line")
			}
			if err := queue.CheckQueue(args[0]); err != nil {
				return err
			}
			ctx := cmd.Context()
			return sess.WithChange(ctx, func(s session.Store) error {
				o := queue.LoadOptions{Lease: d, Label: label, WithoutHolder: true}
				return inspect.WithID(ctx, sess, s, inspect.ForWrite, args[0], args[1], func(id string) error {
					loaded, err := s.Load(ctx, args[0], id, o)
					u, err := session.Resolve(ctx, s, err)
					if err != nil {
						if errors.Is(err, queue.ErrDamaged) {
							err = clierr.With(err, clierr.Details{Namespace: inspect.NamespaceOf(ctx, s, args[0])})
						}
						return err
					}
					if u != nil && len(u.Deliveries) > 0 {
						loaded = u.Deliveries[0]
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
