//go:build unix

package consume

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

// ExtendCommand returns the extend command.
func ExtendCommand(sess *session.Session) *cobra.Command {
	var lease, progress string
	cmd := &cobra.Command{
		Use:   "extend RECEIPT...",
		Short: "Extend leases and report progress",
		Long: `Set the deadline of each lease to --lease from now. With the full receipt, this
also takes back a reaped message that nobody has claimed since.

Under "holdfast work", --lease defaults to the worker's, and extending the
command's own lease prints nothing.

Exits with 7 if the message was cancelled. Stop working on it and release it.`,
		Example: `  holdfast extend "$receipt" --lease 10m
  holdfast extend "$HOLDFAST_RECEIPT" --progress '{"percent":40}'`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !cmd.Flags().Changed("lease") { // a shorter lease could expire between renewals
				lease = cmp.Or(sess.Env("HOLDFAST_LEASE"), lease)
			}
			d, err := session.ParseLease(lease)
			if err := cmp.Or(err, session.NotEmpty(cmd.Flags(), "progress"), validate.Progress([]byte(progress))); err != nil {
				return err
			}
			return eachReceipt(sess, cmd, args, "extended", func(ctx context.Context, s session.Store, r queue.Receipt) (func(), error) {
				out, err := ops.Apply(ctx, s, queue.ExtendChange{Receipt: r, Lease: d, Progress: []byte(progress)})
				return func() { printExtended(sess, r, out.Deadline, out.Cancelling) }, err
			})
		},
	}
	leaseFlag(cmd, &lease)
	cmd.Flags().StringVar(&progress, "progress", "", "`JSON` progress to show in ls, show and outcome, up to 1 KiB")
	return cmd
}

// extendedLine is the JSON output of extend.
type extendedLine struct {
	Receipt  string     `json:"receipt"`
	Queue    string     `json:"queue"`
	ID       string     `json:"id"`
	Result   string     `json:"result"`   // extended
	Deadline *time.Time `json:"deadline"` // null: none

	Cancelling bool `json:"cancelling,omitempty"`
}

func printExtended(sess *session.Session, r queue.Receipt, deadline time.Time, cancelling bool) {
	sess.RecordChange("extended", r.Queue+" "+r.ID)
	switch {
	case sess.JSON:
		sess.PrintJSON(extendedLine{r.String(), r.Queue, r.ID, "extended", wire.OrNull(deadline), cancelling})
	case r.String() == sess.Env("HOLDFAST_RECEIPT"): // stdout may be the message's result
	case deadline.IsZero():
		sess.Printf("extended %s %s, no deadline\n", r.Queue, r.ID)
	default:
		sess.Printf("extended %s %s until %s\n", r.Queue, r.ID, display.Time(deadline))
	}
	if cancelling {
		err := fmt.Errorf("%s %s %w: stop working on it", r.Queue, r.ID, clierr.ErrCancelled)
		sess.Report(clierr.With(err, clierr.Details{Queue: r.Queue, ID: r.ID, Receipt: r.String()}))
	}
}
