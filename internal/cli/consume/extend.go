//go:build unix

package consume

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/flagval"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/internal/forms"
	"example.com/holdfast/queue"
)

// ExtendCommand returns the extend command.
func ExtendCommand(sess *session.Session) *cobra.Command {
	var lease string
	cmd := &cobra.Command{
		Use:   "extend RECEIPT...",
		Short: "Move the deadline of claims",
		Long: `Move the deadline of claims to --lease from now. A message that was reaped and that
nobody has claimed since goes back to its worker, and the lapse is forgotten: give its
whole receipt, for a short one is looked up among the current claims.` + shortReceiptHelp,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := flagval.ParseLease(lease)
			if err != nil {
				return err
			}
			return eachReceipt(sess, cmd, args, "extended", func(ctx context.Context, s session.Store, r queue.Receipt) (func(), error) {
				deadline, err := s.Extend(ctx, r, d)
				u, err := session.Resolve(ctx, s, err)
				if u != nil {
					deadline = u.Deadline
				}
				return func() { printExtended(sess, r, deadline) }, err
			})
		},
	}
	leaseFlag(cmd, &lease)
	return cmd
}

// extendedLine is the JSON output of extend.
type extendedLine struct {
	Receipt  string     `json:"receipt"`
	Queue    string     `json:"queue"`
	ID       string     `json:"id"`
	Result   string     `json:"result"`   // extended
	Deadline *time.Time `json:"deadline"` // null: none
}

func printExtended(sess *session.Session, r queue.Receipt, deadline time.Time) {
	sess.RecordChange("extended", r.Queue+" "+r.ID)
	switch {
	case sess.JSON:
		sess.PrintJSON(extendedLine{r.String(), r.Queue, r.ID, "extended", forms.OrNull(deadline)})
	case deadline.IsZero():
		sess.Printf("extended %s %s, no deadline\n", r.Queue, r.ID)
	default:
		sess.Printf("extended %s %s until %s\n", r.Queue, r.ID, display.Time(deadline))
	}
}
