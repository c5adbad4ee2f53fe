//go:build unix

package deadletter

import (
	"fmt"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/inspect"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
)

// FailedCommand returns the failed command.
func FailedCommand(sess *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "failed",
		Short: "List, group, show or purge failed messages",
		Long:  `Inspect or delete failed messages. To run them again, use "holdfast reprocess".`,
		Example: `  holdfast failed groups
  holdfast failed show welcome-ann`,
		RunE: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return clierr.Usagef("unknown subcommand %q; use ls, groups, show or purge, or holdfast reprocess", args[0])
			}
			return clierr.Usagef("missing subcommand: ls, groups, show or purge")
		},
	}
	cmd.AddCommand(failedLsCommand(sess), failedGroupsCommand(sess), failedShowCommand(sess), failedPurgeCommand(sess))
	return cmd
}

func failedLsCommand(sess *session.Session) *cobra.Command {
	var page inspect.PageFlags
	var f filterFlags
	cmd := &cobra.Command{
		Use:     "ls [QUEUE]",
		Aliases: []string{"list"},
		Short:   "List failed messages",
		Long:    "List the failed messages of one queue or of all queues, newest first.",
		Example: `  holdfast failed ls
  holdfast failed ls mail --match timeout --limit 20`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			filter, err := f.filter(cmd, args)
			if err != nil {
				return err
			}
			ctx := cmd.Context()
			return sess.WithReadOnly(ctx, func(s session.Store) error {
				sess.WarnMisspelled(ctx, s, args...)
				return inspect.PrintSearch(ctx, sess, s, page, filter, failedRow)
			})
		},
	}
	page.Add(cmd)
	f.add(cmd)
	return cmd
}

func failedRow(e *queue.Entry) string {
	if e == nil {
		return "NAME\tQUEUE\tATTEMPTS\tBYTES\tFAILED\tERROR"
	}
	name := e.FailedName
	if e.Namespace != "" {
		name += " (namespace " + e.Namespace + ")"
	}
	return fmt.Sprintf("%s\t%s\t%d\t%d\t%s\t%s", name, e.Queue, e.Attempts, e.PayloadBytes,
		display.Time(e.FailedAt), inspect.ShortError(e.Error))
}

func failedShowCommand(sess *session.Session) *cobra.Command {
	var payload bool
	var f filterFlags
	cmd := &cobra.Command{
		Use:   "show [QUEUE] ID",
		Short: "Show one failed message",
		Long: `Show a failed message with its full error and its payload. Without a QUEUE, ID
is a NAME from "holdfast failed ls". A unique prefix or suffix is enough.`,
		Example: `  holdfast failed show welcome-ann
  holdfast failed show welcome-ann --payload > payload.json`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if payload && sess.JSON {
				return clierr.Usagef("use --payload or --json, not both")
			}
			if len(args) == 2 {
				f.queue = args[0]
			}
			ctx := cmd.Context()
			return sess.WithReadOnly(ctx, func(s session.Store) error {
				e, err := f.lookUp(ctx, sess, s, inspect.ForRead, args[len(args)-1])
				if err != nil {
					return err
				}
				if payload {
					return inspect.PrintPayload(sess, []queue.Entry{e})
				}
				return inspect.PrintEntries(ctx, sess, s, e.Queue, []queue.Entry{e})
			})
		},
	}
	cmd.Flags().BoolVar(&payload, "payload", false, "print only the payload, byte for byte")
	cmd.Flags().BoolVarP(&sess.Verbose, "verbose", "v", false, "also show the generation and storage details")
	cmd.Flags().StringVar(&f.namespace, "namespace", "", "look in this failed `NAMESPACE`")
	return cmd
}
