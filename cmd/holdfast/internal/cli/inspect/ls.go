//go:build unix

package inspect

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// PageFlags holds the paging and filter flags of ls and failed ls.
type PageFlags struct {
	limit int
	after string
	state string
	key   string
}

func (f *PageFlags) Add(cmd *cobra.Command) {
	cmd.Flags().IntVarP(&f.limit, "limit", "n", 0, "list at most `N` messages (default: all)")
	cmd.Flags().StringVar(&f.after, "after", "", "continue from the `CURSOR` that --limit printed")
	cmd.Flags().StringVar(&f.key, "key", "", "only messages with this `KEY`")
}

// LsCommand returns the ls command.
func LsCommand(sess *session.Session) *cobra.Command {
	var f PageFlags
	var selected SelectFlags
	var overdue bool
	cmd := &cobra.Command{
		Use:   "ls [QUEUE]",
		Short: "List live or finished messages",
		Long: `List a queue's pending and processing messages, oldest first.

With --state finished, --since or --until, list the messages that have ended,
newest first; QUEUE is then optional. Failed ones are kept until they are purged,
and others for their retention: see "holdfast set --help".

ATTEMPTS counts every claim, and notes those that were not failures: released
or reprocessed, and reaped (the lease ended). RECEIPT is a short
receipt that you can pass to commands such as ack and release.`,
		Example: `  holdfast ls mail
  holdfast ls mail --state scheduled --limit 20
  holdfast ls --since 8h --kind invoice
  holdfast ls --overdue`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			filter := ops.Filter{State: queue.State(f.state)}
			if err := selected.Apply(cmd, &filter); err != nil {
				return err
			}
			finished := filter.State != pending && filter.OnlyFinished()
			if len(args) == 0 && !overdue && !finished {
				return clierr.With(clierr.Usagef("ls needs a queue name"), clierr.Details{Run: sess.Suggest("holdfast status {store}")})
			}
			for _, q := range args {
				if err := rules.CheckQueue(q); err != nil {
					return err
				}
			}
			ctx := cmd.Context()
			if overdue {
				if f != (PageFlags{}) || selected != (SelectFlags{}) {
					return clierr.Usagef("--overdue cannot be combined with --limit, --after or a filter")
				}
				return sess.WithReadOnly(ctx, func(s session.Store) error { return listOverdue(ctx, sess, s, args) })
			}
			if finished {
				if len(args) > 0 {
					filter.Queue = args[0]
				}
				return sess.WithReadOnly(ctx, func(s session.Store) error {
					sess.WarnMisspelled(ctx, s, args...)
					return PrintSearch(ctx, sess, s, f, filter, finishedRow)
				})
			}
			return clierr.With(sess.WithReadOnly(ctx, func(s session.Store) error {
				sess.WarnMisspelled(ctx, s, args[0])
				row, err := rowOf(ctx, s, args[0])
				if err != nil {
					return err
				}
				return PrintListing(ctx, sess, f, row, func(o queue.ListOptions) (queue.Page, error) {
					o.Group = filter.Group
					o.Kind = filter.Kind
					o.Since = filter.Since
					o.Until = filter.Until
					return listLive(ctx, s, args[0], o)
				})
			}), clierr.Details{Queue: args[0]})
		},
	}
	f.Add(cmd)
	selected.Add(cmd)
	cmd.Flags().StringVar(&f.state, "state", "", "only this `STATE`: pending (ready, scheduled, blocked), processing or finished (completed, failed, cancelled, expired)")
	cmd.Flags().BoolVar(&overdue, "overdue", false, "only expired leases; QUEUE is then optional")
	return cmd
}

// pending is the --state for ready, scheduled and blocked messages.
const pending queue.State = "pending"

// listLive is like List, but also accepts "pending" for its three states.
func listLive(ctx context.Context, s session.Store, name string, o queue.ListOptions) (queue.Page, error) {
	if o.State != pending {
		return s.List(ctx, name, o)
	}
	o.State = ""
	page, err := s.List(ctx, name, o)
	page.Entries = slices.DeleteFunc(page.Entries, func(e queue.Entry) bool { return e.State == queue.Processing })
	return page, err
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
	return fmt.Sprintf("%s\t%s\t%s\t%s\t%d\t%s\t%s", e.ID, display.Printable(state), cmp.Or(display.Printable(e.Key), "-"),
		display.AttemptsText(*e), e.PayloadBytes, display.Time(e.EnqueuedAt), receipt)
}

// importing is shown instead of ready while an open import prevents claims.
const importing queue.State = "importing"

// rowOf returns the row formatter for a queue.
func rowOf(ctx context.Context, s session.Store, name string) (func(*queue.Entry) string, error) {
	st, err := s.Status(ctx, queue.StatusOptions{Queues: []string{name}})
	if err != nil || !st.Queues[name].Importing {
		return liveRow, err
	}
	return func(e *queue.Entry) string {
		if e == nil || e.State != queue.Ready {
			return liveRow(e)
		}
		held := *e
		held.State = importing
		return liveRow(&held)
	}, nil
}

func overdueRow(e *queue.Entry) string {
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
	printPage(sess, found, overdueRow, true)
	return nil
}

// PrintListing prints the pages returned by get. If --limit cuts the listing
// short, it suggests the command for the next page. row
// formats an entry, or the header if passed nil.
func PrintListing(ctx context.Context, sess *session.Session, f PageFlags, row func(*queue.Entry) string, get func(queue.ListOptions) (queue.Page, error)) error {
	if f.limit < 0 {
		return clierr.Usagef("--limit %d: must not be negative", f.limit)
	}
	left := f.limit
	marked := false
	shown := 0
	o := queue.ListOptions{After: f.after, State: queue.State(f.state), Key: f.key}
	for {
		o.Limit = PageSize
		if f.limit > 0 {
			o.Limit = min(left, PageSize)
		}
		p, err := get(o)
		if err != nil {
			return err
		}
		if !p.Confirmed && !marked {
			marked = true
			warnUnconfirmedListing(ctx, sess, len(p.Entries) == 0)
		}
		printPage(sess, p, row, shown == 0)
		if sess.Out.Flush() != nil {
			return nil // cli.Run reports the write error
		}
		shown += len(p.Entries)
		left = left - len(p.Entries)
		o.After = p.Next
		if p.Next == "" {
			if shown == 0 {
				sess.Tip("no messages")
			}
			return nil
		}
		if f.limit > 0 && left <= 0 {
			sess.Note("more", "there are more; run: %s", sess.Repeat(sess.Flags.Args(), "after", p.Next))
			return nil
		}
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
