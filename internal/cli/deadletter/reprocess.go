//go:build unix

package deadletter

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/inspect"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/internal/triage"
	"example.com/holdfast/queue"
)

const selectionHelp = `Name the messages, or select them with --match, --group or --all. A name is
looked up in the default namespace unless you give --namespace. For a generated
ID, the first or last 8 characters are enough. Exits with 1 if nothing matches.`

// ReprocessCommand returns the reprocess command.
func ReprocessCommand(sess *session.Session) *cobra.Command {
	b := &bulk{sess: sess, action: triage.Reprocess, verb: "reprocessed", format: "reprocessed %s: %s %s is pending\n"}
	return b.command(&cobra.Command{
		Use:   "reprocess NAME... | --match TEXT | --group ID | --all",
		Short: "Return failed messages to their queues",
		Long: `Return failed messages to their original positions in their queues, and reset
their failure counts. A message stays failed if another with its ID has been
claimed and is not finished. In a flow, a parent that failed because of its
children returns with the last of them.

` + selectionHelp,
		Example: `  holdfast reprocess welcome-ann
  holdfast reprocess --match 'HTTP 429' --queue mail
  holdfast reprocess --all`,
	})
}

func failedPurgeCommand(sess *session.Session) *cobra.Command {
	var yes bool
	b := &bulk{sess: sess, action: triage.Purge, verb: "purged", format: "purged %[1]s\n"}
	b.confirm = func(n int) bool {
		return yes || !sess.IsTerminal(sess.In) || sess.Confirm("permanently delete "+display.Plural(int64(n), "failed message")+"?")
	}
	cmd := b.command(&cobra.Command{
		Use:   "purge NAME... | --match TEXT | --group ID | --all",
		Short: "Delete failed messages",
		Long: `Delete failed messages permanently. On a terminal, --match, --group and --all
ask for confirmation. Messages that fail after the question are kept.

` + selectionHelp,
		Example: `  holdfast failed purge welcome-ann
  holdfast failed purge --match 'no such user' --queue mail`,
	})
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return cmd
}

// bulk is a command that applies an action to failed messages.
type bulk struct {
	sess    *session.Session
	action  triage.Action
	verb    string           // in the past tense
	format  string           // of a result, given the failed name, queue and ID
	confirm func(n int) bool // approves a selection by filter; may be nil

	filterFlags
	all bool
}

func (b *bulk) command(cmd *cobra.Command) *cobra.Command {
	b.add(cmd)
	cmd.Flags().BoolVar(&b.all, "all", false, "select all failed messages")
	cmd.Flags().StringVar(&b.queue, "queue", "", "select only from this `QUEUE`")
	cmd.Args = cobra.ArbitraryArgs
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		filter, err := b.filter(cmd, nil)
		named, filtered := len(names) > 0, b.match != "" || b.group != ""
		switch {
		case err != nil:
			return err
		case named == (filtered || b.all), filtered && b.all:
			return clierr.Usagef("give either names, a filter (--match, --group) or --all")
		case named && b.queue != "":
			return clierr.Usagef("--queue requires --match, --group or --all")
		}
		ctx := cmd.Context()
		return b.sess.WithChange(ctx, func(s session.Store) error {
			if named {
				return b.applyNamed(ctx, s, names)
			}
			targets, err := triage.Select(ctx, s, filter)
			switch {
			case err != nil:
				return err
			case len(targets) == 0:
				run := b.sess.Suggest("holdfast failed ls --namespace %s {store}", b.namespace)
				return clierr.With(clierr.Nothingf("no failed message matches"), clierr.Details{Namespace: b.namespace, Run: run})
			case b.confirm != nil && !b.confirm(len(targets)):
				return fmt.Errorf("nothing was %s: %w", b.verb, clierr.ErrDeclined)
			}
			return b.apply(ctx, s, targets)
		})
	}
	return cmd
}

func (b *bulk) applyNamed(ctx context.Context, s session.Store, names []string) error {
	var entries []queue.Entry
	for _, given := range names {
		err := inspect.WithFailed(ctx, b.sess, s, inspect.ForWrite, b.namespace, given, func(name string) error {
			e, err := s.ShowFailed(ctx, name, queue.FailedFilter{Namespace: b.namespace})
			if e.Payload = nil; err == nil {
				entries = append(entries, e)
			}
			return err
		})
		if clierr.Interrupted(err) {
			return err
		} else if err != nil {
			b.sess.Report(err)
		}
	}
	return b.apply(ctx, s, triage.Targets(entries))
}

func (b *bulk) apply(ctx context.Context, s session.Store, targets []triage.Target) (err error) {
	done, total := 0, len(targets)
	for len(targets) > 0 && err == nil {
		targets, err = b.action.Step(ctx, s, targets, func(t triage.Target, refusal error) {
			if refusal != nil {
				b.sess.Report(clierr.With(refusal, clierr.Details{Queue: t.Queue, ID: t.ID, FailedName: t.FailedName, Namespace: t.Namespace}))
				return
			}
			done++
			b.print(t)
		})
	}
	if clierr.Interrupted(err) && done > 0 {
		return &clierr.StoppedError{Text: fmt.Sprintf("stopped: %d of %d %s, %d not tried", done, total, b.verb, len(targets))}
	}
	return err
}

func (b *bulk) print(t triage.Target) {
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
