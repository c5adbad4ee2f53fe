//go:build unix

package deadletter

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/inspect"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
)

// FailedCommand returns the failed command.
func FailedCommand(sess *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "failed",
		Short: "Look at the failed messages, or remove them",
		RunE: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return clierr.Usagef("unknown command %q for holdfast failed", args[0])
			}
			return clierr.Usagef("say which: failed ls, failed show or failed purge")
		},
	}
	cmd.AddCommand(failedLsCommand(sess), failedShowCommand(sess), failedPurgeCommand(sess))
	return cmd
}

func failedLsCommand(sess *session.Session) *cobra.Command {
	var f inspect.PageFlags
	var from queue.FailedFilter
	cmd := &cobra.Command{
		Use:   "ls [QUEUE]",
		Short: "List the failed messages, of all queues or of one",
		Long: `List the failed messages of one namespace: that of --namespace, else the one where
messages of the queue are kept that fail now, else the store's common one. With QUEUE
only those that came from it.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			again := "holdfast failed ls"
			if len(args) == 1 {
				from.Queue, again = args[0], again+" "+args[0]
			}
			ctx := cmd.Context()
			return sess.WithReadOnly(ctx, func(s session.Store) error {
				if err := resolveNamespace(ctx, sess, s, cmd, &from); err != nil {
					return err
				}
				if from.Namespace != "" {
					again += " --namespace " + display.ShellQuote(from.Namespace)
				}
				return inspect.PrintListing(ctx, sess, f, again, failedRow, func(o queue.ListOptions) (queue.Page, error) {
					return s.ListFailed(ctx, from, o)
				})
			})
		},
	}
	f.Add(cmd)
	namespaceFlag(cmd, &from.Namespace)
	return cmd
}

const failedHead = "NAME\tQUEUE\tATTEMPTS\tBYTES\tFAILED\tCAUSE"

func failedRow(e *queue.Entry) string {
	if e == nil {
		return failedHead
	}
	return fmt.Sprintf("%s\t%s\t%d\t%d\t%s\t%s", e.FailedName, e.Queue, e.Attempts, e.PayloadBytes,
		display.Time(e.FailedAt), display.TruncateRunes(display.Printable(e.LastError), 60))
}

func failedShowCommand(sess *session.Session) *cobra.Command {
	var payload bool
	var space string
	cmd := &cobra.Command{
		Use:   "show NAME",
		Short: "Show one failed message",
		Long:  "Show one failed message. The name may be shortened to what it alone begins or ends with.",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if payload && sess.JSON {
				return clierr.Usagef("--payload prints bytes; with --json the payload is in the line")
			}
			ctx := cmd.Context()
			return sess.WithReadOnly(ctx, func(s session.Store) error {
				return inspect.WithFailed(ctx, sess, s, inspect.ForRead, space, args[0], func(name string) error {
					e, err := s.ShowFailed(ctx, name, queue.FailedFilter{Namespace: space})
					if err != nil {
						return err
					}
					if payload {
						return inspect.PrintPayload(sess, []queue.Entry{e})
					}
					return inspect.PrintEntries(ctx, sess, s, e.Queue, []queue.Entry{e})
				})
			})
		},
	}
	cmd.Flags().BoolVar(&payload, "payload", false, "print exactly the payload's bytes and nothing else")
	cmd.Flags().BoolVarP(&sess.Verbose, "verbose", "v", false, "show generation and object too")
	namespaceFlag(cmd, &space)
	return cmd
}

func failedPurgeCommand(sess *session.Session) *cobra.Command {
	var space string
	cmd := &cobra.Command{
		Use:   "purge NAME...",
		Short: "Remove failed messages for good",
		Long: `Remove failed messages for good. A name must be whole; of a generated ID 8 characters
of its beginning or end are enough, if only one has them.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			return sess.WithChange(ctx, func(s session.Store) error {
				ops := make([]session.Operand, len(args))
				for i, given := range args {
					ops[i] = session.Operand{Key: given, Do: func(ctx context.Context) (func(), error) {
						purged := ""
						err := inspect.WithFailed(ctx, sess, s, inspect.ForWrite, space, given, func(name string) error {
							purged = name
							_, err := session.Resolve(ctx, s, s.Purge(ctx, name, queue.PurgeOptions{Namespace: space}))
							return err
						})
						return func() { printPurged(sess, purged) }, err
					}}
				}
				return sess.EachOperand(ctx, "purged", ops)
			})
		},
	}
	namespaceFlag(cmd, &space)
	return cmd
}

func printPurged(sess *session.Session, name string) {
	sess.RecordChange("purged", name)
	if sess.JSON {
		sess.PrintJSON(struct {
			Name   string `json:"failed_name"`
			Result string `json:"result"`
		}{name, "purged"})
		return
	}
	sess.Printf("purged %s\n", name)
}

// namespaceFlag adds --namespace.
func namespaceFlag(cmd *cobra.Command, space *string) {
	cmd.Flags().StringVar(space, "namespace", "", "the failed namespace (default: the store's common one)")
}

// resolveNamespace defaults the namespace to that of the selected queue. If no
// queue is selected, it notes which queues use other namespaces.
func resolveNamespace(ctx context.Context, sess *session.Session, s session.Store, cmd *cobra.Command, from *queue.FailedFilter) error {
	if cmd.Flags().Changed("namespace") {
		return queue.CheckNamespace(from.Namespace)
	}
	o := queue.StatusOptions{}
	if from.Queue != "" {
		o.Queues = []string{from.Queue}
	}
	st, err := s.Status(ctx, o)
	if err != nil {
		return err
	}
	if from.Queue != "" {
		from.Namespace = st.Queues[from.Queue].FailedNamespace
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(st.Queues)) {
		if space := st.Queues[name].FailedNamespace; space != "" {
			sess.Note("namespace", "those of %s are in the namespace %s; run: holdfast failed ls %s %s", name, space, name, sess.StoreArgs())
		}
	}
	return nil
}
