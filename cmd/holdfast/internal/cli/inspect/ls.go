//go:build unix

package inspect

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/queue"
)

// pageFlags holds the paging flags of ls.
type pageFlags struct {
	limit int
	after string
}

// LsCommand returns the ls command.
func LsCommand(sess *session.Session) *cobra.Command {
	var page pageFlags
	var selected FilterFlags
	var state, key string
	var overdue bool
	cmd := &cobra.Command{
		Use:   "ls [QUEUE]",
		Short: "List messages in any state",
		Long: `List the messages of one queue or of all. Without --state, list those that are
not done: the failed ones, newest first, and then the pending and processing
ones, oldest first.

With --state finished, --since or --until, list the messages that have ended,
newest first. Failed ones are kept until they are purged, and others for their
retention: see "holdfast set --help".

ATTEMPTS counts every claim, and notes those that were not failures: released
or reprocessed, and reaped (the lease ended). RECEIPT is a short
receipt that you can pass to commands such as ack and release.`,
		Example: `  holdfast ls mail
  holdfast ls mail --state failed --match timeout --limit 20
  holdfast ls --since 8h --kind invoice
  holdfast ls --overdue`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			filter, err := selected.Filter(cmd, queue.State(state), args)
			if err != nil {
				return err
			}
			filter.Key = key
			ctx := cmd.Context()
			if overdue && (page != pageFlags{} || filter != ops.Filter{Queue: filter.Queue}) {
				return clierr.Usagef("--overdue cannot be combined with --limit, --after or a filter")
			}
			var queues []string
			if filter.Queue != "" {
				queues = []string{filter.Queue}
			}
			return clierr.With(sess.WithReadOnly(ctx, func(s session.Store) error {
				if overdue {
					return listOverdue(ctx, sess, s, queues)
				}
				sess.WarnMisspelled(ctx, s, queues...)
				row, err := rowOf(ctx, s, filter)
				if err != nil {
					return err
				}
				return printListing(ctx, sess, s, page, filter, row)
			}), clierr.Details{Queue: filter.Queue})
		},
	}
	selected.Add(cmd)
	cmd.Flags().IntVarP(&page.limit, "limit", "n", 0, "list at most `N` messages (default: all)")
	cmd.Flags().StringVar(&page.after, "after", "", "continue from the `CURSOR` that --limit printed")
	cmd.Flags().StringVar(&key, "key", "", "only messages with this `KEY`")
	cmd.Flags().StringVar(&state, "state", "", "only this `STATE`: live, pending (ready, scheduled, blocked), processing or finished (completed, failed, cancelled, expired)")
	cmd.Flags().BoolVar(&overdue, "overdue", false, "only expired leases")
	return cmd
}

const liveHead = "ID\tSTATE\tKEY\tATTEMPTS\tBYTES\tENQUEUED\tRECEIPT"

func liveRow(e *queue.Entry) string {
	if e == nil {
		return liveHead
	}
	receipt := "-"
	if e.Receipt.Store != "" {
		receipt = display.ShortReceipt(e.Receipt)
	}
	state := display.StateText(*e)
	for _, f := range display.OptionalFields(*e) {
		if f[1] != "" && slices.Contains([]string{"group", "kind", "priority", "progress"}, f[0]) {
			state += ", " + f[0] + " " + display.TruncateRunes(f[1], 30)
		}
	}
	if e.State == queue.Failed && e.Error != "" {
		state += ": " + display.TruncateRunes(shortError(e.Error), 30)
	}
	return fmt.Sprintf("%s\t%s\t%s\t%s\t%d\t%s\t%s", idText(e), display.Printable(state), cmp.Or(display.Printable(e.Key), "-"),
		display.AttemptsText(*e), e.PayloadBytes, display.Time(e.EnqueuedAt), receipt)
}

// importing is shown instead of ready while an open import prevents claims.
const importing queue.State = "importing"

// rowOf returns the row formatter for the messages that filter selects.
func rowOf(ctx context.Context, s session.Store, filter ops.Filter) (func(*queue.Entry) string, error) {
	switch filter.Selected() {
	case queue.Failed:
		return failedRow, nil
	case queue.Finished, queue.Completed, queue.Cancelled, queue.Expired:
		return finishedRow, nil
	}
	row := rowWithQueue
	var o queue.StatusOptions
	if filter.Queue != "" {
		row = liveRow
		o.Queues = []string{filter.Queue}
	}
	st, err := s.Status(ctx, o)
	return func(e *queue.Entry) string {
		if e == nil || e.State != queue.Ready || !st.Queues[e.Queue].Importing {
			return row(e)
		}
		held := *e
		held.State = importing
		return row(&held)
	}, err
}

func rowWithQueue(e *queue.Entry) string {
	if e == nil {
		return "QUEUE\t" + liveHead
	}
	return e.Queue + "\t" + liveRow(e)
}

// listOverdue prints the overdue leases of the given queues, or of all queues.
func listOverdue(ctx context.Context, sess *session.Session, s session.Store, queues []string) error {
	st, err := s.Status(ctx, queue.StatusOptions{Queues: queues})
	if err != nil {
		return err
	}
	found := queue.Page{Confirmed: st.Confirmed}
	for _, name := range slices.Sorted(maps.Keys(st.Queues)) {
		if st.Queues[name].Overdue == 0 {
			continue
		}
		o := queue.ListOptions{Limit: PageSize, State: queue.Processing}
		err := eachPage(&o, func() (queue.Page, error) { return s.List(ctx, name, o) }, func(p queue.Page) {
			found.Confirmed = found.Confirmed && p.Confirmed
			for _, e := range p.Entries {
				if e.Overdue {
					found.Entries = append(found.Entries, e)
				}
			}
		})
		if err != nil {
			return clierr.With(err, clierr.Details{Queue: name})
		}
	}
	if !found.Confirmed {
		warnUnconfirmedListing(ctx, sess, len(found.Entries) == 0)
	}
	printPage(sess, found, rowWithQueue, true)
	return nil
}

// printListing prints the messages that match filter. If --limit cuts the listing
// short, it suggests the command for the next page. row formats an entry, or the
// header if passed nil.
func printListing(ctx context.Context, sess *session.Session, s session.Store, f pageFlags, filter ops.Filter, row func(*queue.Entry) string) error {
	if f.limit < 0 {
		return clierr.Usagef("--limit %d: must not be negative", f.limit)
	}
	left := f.limit
	marked := false
	shown := 0
	for {
		size := PageSize
		if f.limit > 0 {
			size = min(left, PageSize)
		}
		p, err := ops.Search(ctx, s, filter, f.after, size, math.MaxInt)
		if err != nil {
			return err
		}
		if !p.Confirmed && !marked {
			marked = true
			warnUnconfirmedListing(ctx, sess, len(p.Entries) == 0)
		}
		printPage(sess, p.Page, row, shown == 0)
		if sess.Out.Flush() != nil {
			return nil // cli.Run reports the write error
		}
		shown += len(p.Entries)
		left = left - len(p.Entries)
		f.after = p.Next
		if p.Next == "" {
			if shown == 0 {
				sess.Tip("no messages")
			}
			if p.Hint != "" {
				noteRetention(ctx, sess, s, filter.Queue, p.Hint)
			}
			return nil
		}
		if f.limit > 0 && left <= 0 {
			sess.Note("more", "there are more; run: %s", sess.Repeat(sess.Flags.Args(), "after", p.Next))
			return nil
		}
	}
}

// noteRetention prints the store's advice to set a retention, unless the queue
// does not exist.
func noteRetention(ctx context.Context, sess *session.Session, s session.Store, name, hint string) {
	if name == "" || !isUnknownQueue(ctx, s, name) {
		sess.Note("no_retention", "%s", hint)
	} else if sess.JSON || session.SimilarQueue(ctx, s, name) == "" { // otherwise WarnMisspelled has said so
		sess.Note("unknown_queue", "queue %s does not exist", name)
	}
}

// warnUnconfirmedListing warns that a listing is unconfirmed. JSON entries have
// a field for that, so with --json only an empty listing needs a note.
func warnUnconfirmedListing(ctx context.Context, sess *session.Session, empty bool) {
	if !empty { // otherwise WithReadOnly adds the note
		sess.WarnUnconfirmed(ctx, false, sess.LockOwner(ctx))
	}
}

func printPage(sess *session.Session, p queue.Page, row func(*queue.Entry) string, first bool) {
	if sess.JSON {
		for _, e := range p.Entries {
			sess.PrintJSON(display.EntryLineOf(e, p.Confirmed))
		}
		return
	}
	if len(p.Entries) == 0 {
		return
	}
	t := tabwriter.NewWriter(sess.Out, 0, 8, 2, ' ', 0)
	if first {
		fmt.Fprintln(t, row(nil))
	}
	for i := range p.Entries {
		fmt.Fprintln(t, row(&p.Entries[i]))
	}
	t.Flush()
}
