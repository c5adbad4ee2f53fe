//go:build unix

package consume

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

// SettledLine is the JSON output of ack, release, retry, fail and checkpoint.
type SettledLine struct {
	Receipt    string     `json:"receipt"`
	Queue      string     `json:"queue"`
	ID         string     `json:"id"`
	Result     string     `json:"result"` // acked, released, retried, failed, cancelled, expired or saved
	FailedName string     `json:"failed_name,omitempty"`
	NotBefore  *time.Time `json:"not_before,omitempty"` // set by a delayed retry
}

// resultOf names what became of a message: the usual result, unless it ended.
func resultOf(out queue.Returned, usual string) string {
	switch {
	case out.Cancelled:
		return "cancelled"
	case out.Expired:
		return "expired"
	case out.FailedName != "":
		return "failed"
	}
	return usual
}

// printSettled prints the result for one receipt.
func printSettled(sess *session.Session, r queue.Receipt, usual string, out queue.Returned) {
	result := resultOf(out, usual)
	failedName := out.FailedName
	notBefore := out.NotBefore
	sess.RecordChange(result, r.Queue+" "+r.ID)
	switch {
	case sess.JSON:
		sess.PrintJSON(SettledLine{r.String(), r.Queue, r.ID, result, failedName, wire.OrNull(notBefore)})
	case failedName != "" && failedName != r.ID:
		sess.Printf("%s %s %s as %s\n", result, r.Queue, r.ID, failedName)
	case !notBefore.IsZero():
		sess.Printf("%s %s %s, scheduled for %s\n", result, r.Queue, r.ID, display.Time(notBefore))
	default:
		sess.Printf("%s %s %s\n", result, r.Queue, r.ID)
	}
}

// A receiptAction changes one claim and returns a function that prints the
// result.
type receiptAction func(ctx context.Context, s session.Store, r queue.Receipt) (show func(), err error)

// eachReceipt applies act to each receipt, reporting errors and continuing.
// verb is used in the summary after an interrupt.
func eachReceipt(sess *session.Session, cmd *cobra.Command, given []string, verb string, act receiptAction) error {
	ctx := cmd.Context()
	if !strings.Contains(strings.Join(given, ""), ":") { // every receipt has one
		return sess.ReadWithin(ctx, sess.ReadLockTimeout, func(s session.Store) error {
			explainIDs(ctx, sess, s, given)
			return nil
		})
	}
	return sess.WithChange(ctx, func(s session.Store) error {
		leases := leaseFinder{s: s}
		ops := make([]session.Operand, len(given))
		for i, text := range given {
			r, err := leases.find(ctx, text)
			if err != nil {
				ops[i] = session.Operand{Key: text, Err: clierr.With(err, clierr.Details{Receipt: text})}
				continue
			}
			ops[i] = session.Operand{Key: r.String(), Do: func(ctx context.Context) (func(), error) {
				show, err := act(ctx, s, r)
				return show, clierr.With(err, clierr.Details{Queue: r.Queue, ID: r.ID, Receipt: text})
			}}
		}
		return sess.EachOperand(ctx, verb, ops)
	})
}
