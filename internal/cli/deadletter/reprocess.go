//go:build unix

package deadletter

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/inspect"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
)

// reprocessFlags select failed messages when no names are given.
type reprocessFlags struct {
	match string
	all   bool
	from  queue.FailedFilter
}

// ReprocessCommand returns the reprocess command.
func ReprocessCommand(sess *session.Session) *cobra.Command {
	var f reprocessFlags
	cmd := &cobra.Command{
		Use:   "reprocess NAME... | --match TEXT | --all",
		Short: "Return failed messages to their queues",
		Long: `Return failed messages to the queues that they came from, each at its old place and
ahead of a newer message of its ID that waits. Attempts so far are uncounted and expiries
forgotten; the last error stays. If a message of the same ID is in the hands of a
worker, or came back itself, the call is refused and the evidence stays.

A name must be whole; of a generated ID 8 characters of its beginning or end are
enough, if only one has them. --match takes every failed message that has this text
in its failed name, its ID or its last error, capitals and small letters being told
apart; --all takes every one. Both are of one namespace: that of --namespace, else
the one where messages of --queue are kept that fail now, else the store's common
one. All that can be returned are, many per commit. Exit code 1: there is none.

In a flow, children are reprocessed before their parents. A parent that failed because
of its children returns with the last of them, even if it is not selected.`,
		Args: func(cmd *cobra.Command, args []string) error { return nil },
		RunE: func(cmd *cobra.Command, args []string) error {
			matching := cmd.Flags().Changed("match")
			switch {
			case len(args) > 0 && (matching || f.all) || matching && f.all:
				return clierr.Usagef("give names, --match or --all: one of them")
			case len(args) == 0 && !matching && !f.all:
				return clierr.Usagef("say which: NAME..., --match TEXT or --all")
			case matching && f.match == "":
				return clierr.Usagef("--match is empty; --all takes every failed message")
			case len(args) > 0 && f.from.Queue != "":
				return clierr.Usagef("--queue goes with --match or --all")
			}
			if f.from.Queue != "" {
				if err := queue.CheckQueue(f.from.Queue); err != nil {
					return err
				}
			}
			if err := queue.CheckNamespace(f.from.Namespace); err != nil {
				return err
			}
			ctx := cmd.Context()
			return sess.WithChange(ctx, func(s session.Store) error {
				if len(args) > 0 {
					return reprocessNamed(ctx, sess, s, f.from.Namespace, args)
				}
				if err := resolveNamespace(ctx, sess, s, cmd, &f.from); err != nil {
					return err
				}
				return reprocessMatching(ctx, sess, s, f)
			})
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&f.match, "match", "", "every one with this text in its failed name, its ID or its last error")
	flags.BoolVar(&f.all, "all", false, "every one")
	flags.StringVar(&f.from.Queue, "queue", "", "of those, only the ones that came from this queue")
	namespaceFlag(cmd, &f.from.Namespace)
	return cmd
}

func reprocessNamed(ctx context.Context, sess *session.Session, s session.Store, space string, names []string) error {
	var entries []queue.Entry
	var unknown []session.Operand
	for _, given := range names {
		err := inspect.WithFailed(ctx, sess, s, inspect.ForWrite, space, given, func(name string) error {
			e, err := s.ShowFailed(ctx, name, queue.FailedFilter{Namespace: space})
			if e.Payload = nil; err == nil {
				entries = append(entries, e)
			}
			return err
		})
		if err != nil {
			unknown = append(unknown, session.Operand{Key: given, Err: err})
		}
	}
	return sess.EachOperand(ctx, "reprocessed", append(childrenFirst(sess, s, entries), unknown...))
}

// childrenFirst returns operands that reprocess entries, from the leaves of
// each flow to its root.
func childrenFirst(sess *session.Session, s session.Store, entries []queue.Entry) []session.Operand {
	parents := map[string]string{} // by generation
	for _, e := range entries {
		parents[e.Generation] = e.Parent.Generation
	}
	ops := make([]session.Operand, len(entries))
	for i, e := range entries {
		ops[i] = session.Operand{Key: e.FailedName, Do: func(ctx context.Context) (func(), error) { return reprocess(ctx, sess, s, e) }}
		if e.Children > 0 {
			ops[i].Stage = queue.MaxFlowDepth
		}
		for g := e.Parent.Generation; g != "" && ops[i].Stage > 0; g = parents[g] {
			ops[i].Stage--
		}
	}
	return ops
}

func reprocessMatching(ctx context.Context, sess *session.Session, s session.Store, f reprocessFlags) error {
	var entries []queue.Entry
	err := inspect.EachFailed(ctx, s, f.from, func(e queue.Entry) {
		if f.all || strings.Contains(e.FailedName, f.match) || strings.Contains(e.ID, f.match) || strings.Contains(e.LastError, f.match) {
			entries = append(entries, e)
		}
	})
	switch {
	case err != nil:
		return err
	case len(entries) > 0:
		return sess.EachOperand(ctx, "reprocessed", childrenFirst(sess, s, entries))
	case f.all:
		err = clierr.Nothingf("no message has failed")
	default:
		err = clierr.Nothingf("no failed message has %q in its name, its ID or its last error", f.match)
	}
	return clierr.With(err, clierr.Details{Namespace: f.from.Namespace, Run: sess.Suggest("holdfast failed ls --namespace %s {store}", f.from.Namespace)})
}

// reprocess returns the failed message e to its queue.
func reprocess(ctx context.Context, sess *session.Session, s session.Store, e queue.Entry) (show func(), err error) {
	_, err = session.Resolve(ctx, s, s.Reprocess(ctx, e.FailedName, queue.ReprocessOptions{Namespace: e.Namespace}))
	if e.Children > 0 && errors.Is(err, queue.ErrNotFailed) {
		err = nil // it returned together with its last failed child
	}
	return func() { printReprocessed(sess, e) }, clierr.With(err, clierr.Details{Queue: e.Queue, ID: e.ID, FailedName: e.FailedName, Namespace: e.Namespace})
}

func printReprocessed(sess *session.Session, e queue.Entry) {
	sess.RecordChange("reprocessed", e.FailedName)
	if sess.JSON {
		sess.PrintJSON(struct {
			Name   string `json:"failed_name"`
			Queue  string `json:"queue"`
			ID     string `json:"id"`
			Result string `json:"result"`
		}{e.FailedName, e.Queue, e.ID, "reprocessed"})
		return
	}
	sess.Printf("reprocessed %s: %s %s is pending\n", e.FailedName, e.Queue, e.ID)
}
