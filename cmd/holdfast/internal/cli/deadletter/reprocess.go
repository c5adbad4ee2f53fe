//go:build unix

package deadletter

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/queue"
)

const selectionHelp = `Give IDs, a filter such as --match, --pattern or --group, or --all. Without a
QUEUE, each ID is a NAME from "holdfast ls --state failed", in the default
namespace unless you give --namespace. For a generated ID, the last 8 characters
are enough; --match ignores such IDs if its text is shorter. Exits with 1 if
nothing matches.`

// ReprocessCommand returns the reprocess command.
func ReprocessCommand(sess *session.Session) *cobra.Command {
	b := &bulk{sess: sess, action: ops.Reprocess, verb: "reprocessed", format: "reprocessed %s: %s %s is pending\n"}
	cmd := b.command(&cobra.Command{
		Use:   "reprocess [QUEUE] {ID... | --match TEXT | --pattern ID | --all}",
		Short: "Return failed messages to their queues",
		Long: `Return failed messages to their original positions in their queues, and reset
their failure counts. A message stays failed if another with its ID has been
claimed and is not finished. In a flow, a parent that failed because of its
children returns with the last of them. If a required child expired, or was
cancelled or purged, the parent stays failed until you name it with
--without-children.

A message resumes from its checkpoint, unless you give --from-start. A filter
and --all skip the messages that "holdfast salvage" has marked as doubtful.

` + selectionHelp,
		Example: `  holdfast reprocess mail welcome-ann
  holdfast reprocess mail --match 'HTTP 429'
  holdfast reprocess --all`,
	})
	cmd.Flags().BoolVar(&b.withoutChildren, "without-children", false, "run a named parent whose required child expired, or was cancelled or purged")
	cmd.Flags().BoolVar(&b.fromStart, "from-start", false, "delete checkpoints, so that every step runs again")
	return cmd
}

// PurgeCommand returns the purge command.
func PurgeCommand(sess *session.Session) *cobra.Command {
	var yes bool
	b := &bulk{sess: sess, action: ops.Purge, verb: "purged", format: "purged %[1]s\n"}
	b.confirm = func(n int) bool {
		return yes || !sess.IsTerminal(sess.In) || sess.Confirm("permanently delete "+display.Plural(int64(n), "failed message")+"?")
	}
	cmd := b.command(&cobra.Command{
		Use:   "purge [QUEUE] {ID... | --match TEXT | --pattern ID | --all}",
		Short: "Delete failed messages",
		Long: `Delete failed messages permanently. On a terminal, a filter or --all asks for
confirmation. Messages that fail after the question are kept.

` + selectionHelp,
		Example: `  holdfast purge mail welcome-ann
  holdfast purge mail --match 'no such user'`,
	})
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return cmd
}

// bulk is a command that applies an action to failed messages.
type bulk struct {
	sess    *session.Session
	action  ops.Action
	verb    string           // in the past tense
	format  string           // of a result, given the failed name, queue and ID
	confirm func(n int) bool // approves a selection by filter; may be nil

	filterFlags
	all, withoutChildren bool
	fromStart            bool
}

func (b *bulk) command(cmd *cobra.Command) *cobra.Command {
	b.add(cmd)
	cmd.Flags().BoolVar(&b.all, "all", false, "select all failed messages")
	cmd.Args = cobra.ArbitraryArgs
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		filtered := b.Filters()
		named := !filtered && !b.all
		queues := args
		if named {
			queues = nil
		}
		filter, err := b.filter(cmd, queues)
		switch {
		case err != nil:
			return err
		case named && len(args) == 0, filtered && b.all:
			return clierr.Usagef("give either IDs, a filter (--match, --pattern, --damaged, --group, --kind, --since, --until) or --all")
		case b.withoutChildren && !named:
			return clierr.Usagef("--without-children requires IDs; it cannot be combined with a filter or --all")
		}
		ctx := cmd.Context()
		return b.sess.WithChange(ctx, func(s session.Store) error {
			if named {
				return b.applyNamed(ctx, s, args)
			}
			targets, err := ops.Select(ctx, s, filter)
			switch {
			case err != nil:
				return err
			case len(targets) == 0:
				if filter.Queue != "" {
					b.sess.WarnMisspelled(ctx, s, filter.Queue)
				}
				run := b.sess.Suggest("holdfast ls --state failed --namespace %s {store}", b.Namespace)
				return clierr.With(clierr.Nothingf("no failed message matches"), clierr.Details{Namespace: b.Namespace, Run: run})
			case b.confirm != nil && !b.confirm(len(targets)):
				return fmt.Errorf("nothing was %s: %w", b.verb, clierr.ErrDeclined)
			}
			return b.apply(ctx, s, targets)
		})
	}
	return cmd
}

func (b *bulk) applyNamed(ctx context.Context, s session.Store, args []string) error {
	names, err := b.splitQueue(ctx, b.sess, s, args)
	if err != nil {
		return err
	}
	var entries []queue.Entry
	seen := map[queue.Ref]bool{}
	for _, name := range names {
		switch e, err := b.lookUp(ctx, b.sess, s, name); {
		case clierr.Interrupted(err):
			return err
		case err != nil:
			b.sess.Report(err)
		case !seen[e.Ref()]:
			seen[e.Ref()] = true
			entries = append(entries, e)
		}
	}
	targets := ops.Targets(entries)
	for i := range targets {
		targets[i].WithoutChildren = b.withoutChildren
		targets[i].AcceptDoubtful = true
	}
	return b.apply(ctx, s, targets)
}

func (b *bulk) apply(ctx context.Context, s session.Store, targets []ops.Target) (err error) {
	for i := range targets {
		targets[i].FromStart = b.fromStart
	}
	done := 0
	gone := 0
	parents := 0
	doubtful := 0
	total := len(targets)
	for len(targets) > 0 && err == nil {
		targets, err = b.action.Step(ctx, s, targets, func(t ops.Target, refusal error) {
			switch {
			case errors.Is(refusal, queue.ErrNotFailed):
				gone++
			case errors.Is(refusal, queue.ErrDoubtful):
				doubtful++
			case refusal != nil:
				if errors.Is(refusal, queue.ErrChildLost) {
					parents++
				}
				b.sess.Report(clierr.With(refusal, clierr.Details{Queue: t.Queue, ID: t.ID, FailedName: t.FailedName, Namespace: t.Namespace}))
			default:
				done++
				b.print(t)
			}
		})
	}
	if parents > 0 && total > 1 {
		b.sess.Note("child_lost", "skipped %s whose required child expired, or was cancelled or purged", display.Plural(int64(parents), "parent"))
	}
	if doubtful > 0 {
		b.sess.Note("doubtful", "skipped %s that may have been finished or replaced; to reprocess one, give its ID", display.Plural(int64(doubtful), "salvaged message"))
	}
	if gone > 0 {
		b.sess.Report(clierr.Wrapf(queue.ErrNotFailed, "skipped %s that someone else reprocessed or purged first", display.Plural(int64(gone), "message")))
	}
	if clierr.Interrupted(err) && done > 0 {
		return &clierr.StoppedError{Text: fmt.Sprintf("stopped: %d of %d %s, %d not tried", done, total, b.verb, len(targets))}
	}
	return err
}

func (b *bulk) print(t ops.Target) {
	b.sess.RecordChange(b.verb, t.FailedName)
	if !b.sess.JSON {
		b.sess.Printf(b.format, t.FailedName, t.Queue, t.ID)
		return
	}
	b.sess.PrintJSON(struct {
		Name   string `json:"failed_name"`
		Queue  string `json:"queue"`
		ID     string `json:"id"`
		Result string `json:"result"`
	}{t.FailedName, t.Queue, t.ID, b.verb})
}
