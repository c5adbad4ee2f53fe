//go:build unix

package consume

import (
	"fmt"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/inspect"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

// ClaimCommand returns the claim command.
func ClaimCommand(sess *session.Session) *cobra.Command {
	var n int
	var lease, label string
	var payload bool
	cmd := &cobra.Command{
		Use:   "claim QUEUE",
		Short: "Claim the next ready messages",
		Long: `Claim ready messages, by priority and then by age, and print a receipt for each.
Pass the receipt to ack, retry, release or fail when you are done. To have all
of this handled for you, use "holdfast work".

If the lease expires, the message stays in processing until a worker or
"holdfast reap" returns it to the queue.

Exits with 1 if there is nothing to claim. If a payload is damaged, its message
fails and the exit code is 5; any printed receipts are still valid.`,
		Example: `  holdfast claim mail -n 10 --lease 10m --json
  holdfast claim mail --payload > payload.json 2> receipt.txt`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := session.ParseLease(lease)
			switch {
			case err != nil:
				return err
			case n < 1:
				return clierr.Usagef("--limit %d: must be at least 1", n)
			case payload && n != 1:
				return clierr.Usagef("--payload requires --limit 1")
			case payload && sess.JSON:
				return clierr.Usagef("use --payload or --json, not both")
			}
			ctx := cmd.Context()
			return clierr.With(sess.WithChange(ctx, func(s session.Store) error {
				o := queue.ClaimOptions{Max: n, Lease: d, Label: label, WithoutHolder: true}
				claimed, err := s.Claim(ctx, args[0], o)
				claimed, err = ops.Result(ctx, s, claimed, err)
				if err != nil {
					return err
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
	cmd.Flags().IntVarP(&n, "limit", "n", 1, "claim up to `N` messages")
	leaseFlags(cmd, &lease, &label, &payload)
	return cmd
}

// leaseFlags adds the flags shared by claim and load.
func leaseFlags(cmd *cobra.Command, lease, label *string, payload *bool) {
	leaseFlag(cmd, lease)
	cmd.Flags().StringVar(label, "label", "", "a `NAME` for this worker, shown by ls and show")
	cmd.Flags().BoolVar(payload, "payload", false, "print the raw payload on stdout and the receipt on stderr")
}

func leaseFlag(cmd *cobra.Command, lease *string) {
	cmd.Flags().StringVar(lease, "lease", queue.DefaultLease.String(), "lease `DURATION`, or none for no deadline")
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
		sess.PrintJSONPayload(wire.DeliveryOf(d), d.Payload)
	default:
		sess.Printf("%s %s\n", r.Queue, r.ID)
		sess.PrintField("receipt", "%s", r)
		if d.Deadline.IsZero() {
			sess.PrintField("lease", "attempt %d, no deadline", r.Attempt)
		} else {
			sess.PrintField("lease", "attempt %d, until %s", r.Attempt, display.Time(d.Deadline))
		}
		sess.PrintFields(display.OptionalFields(queue.Entry{Kind: d.Kind, Headers: d.Headers, Children: d.Children, Checkpoint: d.Checkpoint}))
		if d.Error != "" {
			sess.PrintField("last error", "%s", d.Error)
		}
		sess.Printf("  %s\n", display.Printable(string(display.AppendCompact(nil, d.Payload))))
	}
}
