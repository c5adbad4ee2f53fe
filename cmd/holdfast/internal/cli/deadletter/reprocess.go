//go:build unix

package deadletter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/inspect"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/queue"
)

const selectionHelp = `Give a QUEUE and IDs. If an ID has failed more than once, choose a failure with
--generation. Or give --all or a filter, such as --match, --pattern or --group,
with or without a QUEUE. For a generated ID, the last 8 characters are enough;
--match ignores such IDs if its text is shorter. Exits with 1 if nothing
matches.`

// ReprocessCommand returns the reprocess command.
func ReprocessCommand(sess *session.Session) *cobra.Command {
	b := &bulk{sess: sess, action: ops.Reprocess, verb: "reprocessed"}
	cmd := b.command(&cobra.Command{
		Use:   "reprocess {QUEUE ID... | [QUEUE] FILTER... | [QUEUE] --all}",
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
	b := &bulk{sess: sess, action: ops.Purge, verb: "purged"}
	b.confirm = func(n int) bool {
		return yes || !sess.IsTerminal(sess.In) || sess.Confirm("permanently delete "+display.Plural(int64(n), "failed message")+"?")
	}
	cmd := b.command(&cobra.Command{
		Use:   "purge {QUEUE ID... | [QUEUE] FILTER... | [QUEUE] --all}",
		Short: "Delete failed messages",
		Long: `Delete failed messages permanently. On a terminal, a filter or --all asks for
confirmation. Messages that fail after the question are kept. A filter and --all
also keep the messages that "holdfast salvage" has marked as doubtful.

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
	confirm func(n int) bool // approves a selection by filter; may be nil

	inspect.FilterFlags
	generation           string
	all, withoutChildren bool
	fromStart            bool
}

func (b *bulk) command(cmd *cobra.Command) *cobra.Command {
	b.Add(cmd)
	b.AddQueue(cmd)
	inspect.GenerationFlag(cmd.Flags(), &b.generation)
	cmd.Flags().BoolVar(&b.all, "all", false, "select all failed messages")
	cmd.Args = cobra.ArbitraryArgs
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		filtered := b.Filters()
		named := !filtered && !b.all
		queues := args
		if named {
			queues = args[:min(1, len(args))]
		}
		if named && cmd.Flags().Changed("queue") {
			return clierr.Usagef("--queue requires a filter or --all; to name messages, give QUEUE ID...")
		}
		filter, err := b.Filter(cmd, queue.Failed, queues)
		switch err := cmp.Or(err, session.NotEmpty(cmd.Flags(), "generation")); {
		case err != nil:
			return err
		case named && len(args) < 2, filtered && b.all:
			err := clierr.Usagef("give either a queue and IDs, a filter (such as --match, --pattern or --failed-name) or --all")
			return clierr.With(err, clierr.Details{Run: b.sess.Suggest("holdfast ls --state failed {store}")})
		case named && filter.Namespace != nil:
			return clierr.Usagef("--namespace requires a filter, such as --failed-name, or --all; a queue and an ID need none")
		case b.generation != "" && (!named || len(args) > 2):
			return clierr.Usagef("--generation requires exactly one ID")
		case b.withoutChildren && !named:
			return clierr.Usagef("--without-children requires IDs; it cannot be combined with a filter or --all")
		}
		ctx := cmd.Context()
		return b.sess.WithChange(ctx, func(s session.Store) error {
			if named {
				return b.applyNamed(ctx, s, args[0], args[1:])
			}
			targets, err := ops.Select(ctx, s, filter)
			affected := len(slices.DeleteFunc(slices.Clone(targets), ops.Target.Protected))
			switch {
			case err != nil:
				return err
			case len(targets) == 0:
				if filter.Queue != "" {
					b.sess.WarnMisspelled(ctx, s, filter.Queue)
				}
				run := b.sess.Suggest("holdfast ls --state failed --namespace %s {store}", b.Namespace)
				return clierr.With(clierr.Nothingf("no failed message matches"), clierr.Details{Namespace: b.Namespace, Run: run})
			case b.confirm != nil && affected > 0 && !b.confirm(affected):
				return fmt.Errorf("nothing was %s: %w", b.verb, clierr.ErrDeclined)
			}
			return b.apply(ctx, s, targets)
		})
	}
	return cmd
}

func (b *bulk) applyNamed(ctx context.Context, s session.Store, name string, ids []string) error {
	if similar := session.SimilarQueue(ctx, s, name); similar != "" {
		err := clierr.Wrapf(queue.ErrNotFailed, "queue %s does not exist; did you mean %s?", name, similar)
		return clierr.With(err, clierr.Details{Run: b.sess.Repeat(append([]string{similar}, ids...))})
	}
	var entries []queue.Entry
	seen := map[queue.Ref]bool{}
	for _, id := range ids {
		switch e, err := lookUp(ctx, b.sess, s, queue.Ref{Queue: name, ID: id, Generation: b.generation}); {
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
				b.sess.Report(clierr.With(refusal, clierr.Details{
					Queue: t.Queue, ID: t.ID, Generation: t.Ref().Generation, FailedName: t.FailedName, Namespace: t.Namespace,
				}))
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
		b.sess.Note("doubtful", "skipped %s that may or may not have been finished; to reprocess or purge one, give its queue and ID", display.Plural(int64(doubtful), "salvaged message"))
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
	b.sess.RecordChange(b.verb, t.Queue+" "+t.ID)
	if !b.sess.JSON {
		b.sess.Printf("%s %s %s\n", b.verb, t.Queue, t.ID)
		return
	}
	b.sess.PrintJSON(struct {
		Name   string `json:"failed_name"`
		Queue  string `json:"queue"`
		ID     string `json:"id"`
		Result string `json:"result"`
	}{t.FailedName, t.Queue, t.ID, b.verb})
}
