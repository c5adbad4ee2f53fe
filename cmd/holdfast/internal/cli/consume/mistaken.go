//go:build unix

package consume

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/inspect"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
)

// explainIDs reports an error for each ID in arguments of the form
// [QUEUE] ID..., which were given in place of receipts.
func explainIDs(ctx context.Context, sess *session.Session, s session.Store, args []string) {
	st, _ := s.Status(ctx, queue.StatusOptions{}) // on error, there is no hint
	var queues []string
	if _, ok := st.Queues[args[0]]; ok && len(args) > 1 {
		queues = args[:1]
		args = args[1:]
	}
	for _, id := range args {
		err := clierr.With(clierr.Wrapf(queue.ErrInvalidReceipt, "%q is not one", id), clierr.Details{Queue: cmp.Or(queues...)})
		found, _ := inspect.Find(ctx, s, id, queues...) // err is right without a hint
		if len(found) > 0 {
			// The same ID may have completed in one queue and failed in another.
			i := slices.IndexFunc(found, func(o queue.Outcome) bool { return o.State.Live() || o.FailedName != "" })
			out := found[max(i, 0)]
			err = inspect.Redirect(sess, out, withReceipt(ctx, sess, s, out.Ref, err))
		}
		sess.Report(clierr.With(fmt.Errorf("this command takes a receipt from claim or ls; %w", err), clierr.Details{Receipt: id}))
	}
}

// withReceipt suggests the running command with the receipt of ref, if that is
// processing.
func withReceipt(ctx context.Context, sess *session.Session, s session.Store, ref queue.Ref, err error) error {
	page, listErr := s.List(ctx, ref.Queue, queue.ListOptions{State: queue.Processing, ID: ref.ID})
	if listErr != nil || len(page.Entries) == 0 {
		return err
	}
	receipt := display.ShortReceipt(page.Entries[0].Receipt)
	if sess.Flags.Changed("receipt") {
		return clierr.With(err, clierr.Details{Run: sess.Repeat(nil, "receipt", receipt)})
	}
	return clierr.With(err, clierr.Details{Run: sess.Repeat([]string{receipt})})
}
