//go:build unix

package consume

import (
	"fmt"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/flagval"
	"example.com/holdfast/internal/cli/inspect"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/internal/forms"
	"example.com/holdfast/queue"
)

// ClaimCommand returns the claim command.
func ClaimCommand(sess *session.Session) *cobra.Command {
	var n int
	var lease, label string
	var payload, fair bool
	cmd := &cobra.Command{
		Use:   "claim QUEUE",
		Short: "Claim the oldest due messages",
		Long: `Claim the oldest due messages of a queue and print a receipt for each: settle it
with ack, retry, release or fail, or move its deadline with extend. The claim outlives
this command: it names no holder, so it ends when it is settled, or by "holdfast reap"
once it is past its deadline. Until then it shows as overdue, its receipt still
settles it, and claim does not give the message out again. Exit code 1: nothing is
due. Messages whose payload is damaged are moved to failed and reported; the exit code
is then 5, and the deliveries that were printed are good all the same.

Higher priorities come first, and the queue's rate and concurrency limits apply.
Messages of one key come in order and one at a time. With --fair each turn takes the
oldest message of the next key, so that a key with many messages does not hold up
the others; messages without a key share one turn.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := flagval.ParseLease(lease)
			switch {
			case err != nil:
				return err
			case n < 1:
				return clierr.Usagef("-n %d: want at least 1", n)
			case payload && n != 1:
				return clierr.Usagef("--payload prints one payload; it goes with -n 1 only")
			case payload && sess.JSON:
				return clierr.Usagef("--payload prints bytes; with --json the payload is in the line")
			}
			ctx := cmd.Context()
			return clierr.With(sess.WithChange(ctx, func(s session.Store) error {
				o := queue.ClaimOptions{Max: n, Lease: d, Label: label, Fair: fair, WithoutHolder: true}
				claimed, err := s.Claim(ctx, args[0], o)
				u, err := session.Resolve(ctx, s, err)
				if err != nil {
					return err
				}
				if u != nil {
					claimed.Deliveries, claimed.Damaged = u.Deliveries, u.Damaged
				}
				for _, d := range claimed.Deliveries {
					printDelivery(sess, d, payload)
				}
				for _, damaged := range claimed.Damaged {
					sess.Report(clierr.With(damaged, clierr.Details{Namespace: inspect.NamespaceOf(ctx, s, args[0])}))
				}
				if len(claimed.Deliveries)+len(claimed.Damaged) == 0 {
					return inspect.NothingDue(ctx, sess, s, args[0])
				}
				return nil
			}), clierr.Details{Queue: args[0]})
		},
	}
	cmd.Flags().IntVarP(&n, "number", "n", 1, "claim up to this many messages")
	cmd.Flags().BoolVar(&fair, "fair", false, "rotate over the keys in place of the oldest first")
	leaseFlags(cmd, &lease, &label, &payload)
	return cmd
}

// leaseFlags adds the flags shared by claim and load.
func leaseFlags(cmd *cobra.Command, lease, label *string, payload *bool) {
	leaseFlag(cmd, lease)
	cmd.Flags().StringVar(label, "label", "", "who claims, for people who look")
	cmd.Flags().BoolVar(payload, "payload", false, "print exactly the payload's bytes, and the receipt on stderr")
}

func leaseFlag(cmd *cobra.Command, lease *string) {
	cmd.Flags().StringVar(lease, "lease", queue.DefaultLease.String(), "how long the claim holds; none is for ever")
}

func printDelivery(sess *session.Session, d queue.Delivery, payload bool) {
	r := d.Receipt
	sess.RecordChange("claimed", r.Queue+" "+r.ID)
	if !payload { // with --payload the receipt goes to stderr
		sess.Unreported.Receipts = append(sess.Unreported.Receipts, r.String())
	}
	switch {
	case payload:
		sess.Out.Write(d.Payload)
		sess.Flush()
		fmt.Fprintln(sess.Stderr, r)
	case sess.JSON:
		sess.PrintJSONPayload(forms.DeliveryOf(d), d.Payload)
	default:
		sess.Printf("%s %s\n", r.Queue, r.ID)
		sess.PrintField("receipt", "%s", r)
		if d.Deadline.IsZero() {
			sess.PrintField("lease", "attempt %d, no deadline", r.Attempt)
		} else {
			sess.PrintField("lease", "attempt %d, until %s", r.Attempt, display.Time(d.Deadline))
		}
		sess.PrintFields(display.OptionalFields(queue.Entry{Kind: d.Kind, Headers: d.Headers, Children: d.Children}))
		if d.LastError != "" {
			sess.PrintField("last error", "%s", d.LastError)
		}
		sess.Printf("  %s\n", display.Printable(string(display.AppendCompact(nil, d.Payload))))
	}
}
