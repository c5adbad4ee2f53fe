//go:build unix

package consume

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// ReapCommand returns the reap command.
func ReapCommand(sess *session.Session) *cobra.Command {
	var o queue.ReapOptions
	var receipts []string
	cmd := &cobra.Command{
		Use:   "reap [QUEUE...]",
		Short: "Return messages whose lease has expired",
		Long: `Return messages to their queue if their lease has expired or their worker is
dead. With no QUEUE, check all queues. Running workers do this automatically.

Reap also enqueues due periodic messages and deletes expired outcomes and unique
keys. Exits with 1 if there was no lease to end.`,
		Example: `  holdfast reap mail
  # End one lease now, whatever its deadline.
  holdfast reap --receipt "$receipt"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case o.Limit < 1 || o.Limit > rules.MaxClaim:
				return clierr.Usagef("--limit %d: must be from 1 to %d", o.Limit, rules.MaxClaim)
			case o.MaxExpiries == 0:
				return clierr.Usagef("--max-expiries 0: must be at least 1")
			case len(receipts) > 0 && len(args) > 0:
				return clierr.Usagef("give queues or --receipt, not both; repeat --receipt for each receipt")
			case len(receipts) > 0:
				return reapNamed(sess, cmd, receipts, o)
			}
			for _, q := range args {
				if strings.Contains(q, ":") { // queue names cannot contain a colon
					return clierr.With(clierr.Usagef("%q is not a queue name; a receipt needs --receipt", q),
						clierr.Details{Run: sess.Repeat(nil, "receipt", q)})
				}
				if err := rules.CheckQueue(q); err != nil {
					return err
				}
			}
			o.Queues = args
			return reapExpired(cmd.Context(), sess, o)
		},
	}
	flags := cmd.Flags()
	flags.IntVarP(&o.Limit, "limit", "n", rules.DefaultReapLimit, "end at most `N` leases")
	flags.Uint64Var(&o.MaxExpiries, "max-expiries", rules.DefaultMaxExpiries, "fail a message when its lease has expired `N` times without a new checkpoint")
	flags.StringArrayVar(&receipts, "receipt", nil, "end the lease of this `RECEIPT` now; may be repeated")
	return cmd
}

// reapExpired ends expired leases and those of dead holders.
func reapExpired(ctx context.Context, sess *session.Session, o queue.ReapOptions) error {
	return sess.WithChange(ctx, func(s session.Store) error {
		sess.WarnMisspelled(ctx, s, o.Queues...)
		reaped, err := s.Reap(ctx, o)
		reaped, err = ops.Result(ctx, s, reaped, err)
		if !ops.Committed(err) {
			return err
		}
		for _, r := range reaped {
			printReaped(sess, r, "")
		}
		switch len(reaped) {
		case 0:
			where := ""
			if len(o.Queues) > 0 {
				where = " in " + strings.Join(o.Queues, ", ")
			}
			return clierr.Nothingf("no expired leases%s", where)
		case o.Limit:
			sess.Note("more", "there may be more; run: %s", sess.Repeat(o.Queues))
		}
		return err
	})
}

// reapNamed ends the given claims regardless of their deadlines.
func reapNamed(sess *session.Session, cmd *cobra.Command, given []string, o queue.ReapOptions) error {
	return eachReceipt(sess, cmd, given, "reaped", func(ctx context.Context, s session.Store, r queue.Receipt) (func(), error) {
		o := o
		o.Receipt = &r
		sess.WarnMisspelled(ctx, s, o.Queues...)
		reaped, err := s.Reap(ctx, o)
		reaped, err = ops.Result(ctx, s, reaped, err)
		return func() {
			for _, returned := range reaped {
				printReaped(sess, returned, r.String())
			}
		}, err
	})
}

// reapedLine is the JSON output of reap.
type reapedLine struct {
	Receipt    string `json:"receipt,omitempty"` // only with --receipt
	Queue      string `json:"queue"`
	ID         string `json:"id"`
	Result     string `json:"result"`  // reaped, failed or cancelled
	Cause      string `json:"cause"`   // deadline, worker_died or operator
	Attempt    uint64 `json:"attempt"` // of the claim that ended
	Expiries   uint64 `json:"expiries"`
	FailedName string `json:"failed_name,omitempty"`
}

func printReaped(sess *session.Session, r queue.Returned, receipt string) {
	result := resultOf(r, "reaped")
	kept := ""
	if r.FailedName != "" && r.FailedName != r.ID {
		kept = " as " + r.FailedName
	}
	sess.RecordChange(result, r.Queue+" "+r.ID)
	if sess.JSON {
		sess.PrintJSON(reapedLine{receipt, r.Queue, r.ID, result, string(r.Cause), r.Attempt, r.Expiries, r.FailedName})
		return
	}
	sess.Printf("%s %s %s%s: %s; attempt %d, reaped %s so far\n", result, r.Queue, r.ID, kept, r.Cause.Describe(), r.Attempt, display.Plural(int64(r.Expiries), "time"))
}
