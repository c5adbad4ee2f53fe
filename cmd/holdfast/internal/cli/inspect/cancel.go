//go:build unix

package inspect

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// CancelCommand returns the cancel command.
func CancelCommand(sess *session.Session) *cobra.Command {
	return eachMessage(sess, "cancelled", cancel, &cobra.Command{
		Use:   "cancel QUEUE ID...",
		Short: "Cancel pending or processing messages",
		Long: `Cancel messages. A pending message is cancelled at once. For a processing
message, the worker is asked to stop; it may still complete the message first.
Use "holdfast outcome --wait" to see which happened.

Cancelling a parent cancels its descendants. This also works for a parent that
has failed, and removes it from the failed messages. Cancelling a required child
fails its parent. Exits with 1 if the message has already finished.`,
		Example: `  holdfast cancel reports march april`,
	})
}

func cancel(ctx context.Context, s session.Store, ref queue.Ref) (string, error) {
	running, err := s.Cancel(ctx, ref)
	running, err = ops.Result(ctx, s, running, err)
	if running {
		return "cancelling", err
	}
	return "cancelled", err
}

// RunNowCommand returns the run-now command.
func RunNowCommand(sess *session.Session) *cobra.Command {
	return eachMessage(sess, "made due", runNow, &cobra.Command{
		Use:   "run-now QUEUE ID...",
		Short: "Skip the delay of scheduled messages",
		Long: `Make scheduled messages due now, including those waiting for a retry. Each still
waits for earlier messages with its key, for its children and for the queue's
limits.`,
		Example: `  holdfast run-now reports march`,
	})
}

func runNow(ctx context.Context, s session.Store, ref queue.Ref) (string, error) {
	_, err := ops.Apply(ctx, s, queue.RunNowChange{Ref: ref})
	return "due", err
}

// eachMessage makes cmd call change for each ID and print its result.
func eachMessage(sess *session.Session, verb string, change func(context.Context, session.Store, queue.Ref) (string, error), cmd *cobra.Command) *cobra.Command {
	var generation string
	GenerationFlag(cmd.Flags(), &generation)
	cmd.Args = cobra.MinimumNArgs(2)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		name := args[0]
		if generation != "" && len(args) > 2 {
			return clierr.Usagef("--generation requires exactly one ID")
		}
		if err := cmp.Or(session.NotEmpty(cmd.Flags(), "generation"), rules.CheckQueue(name)); err != nil {
			return err
		}
		return sess.WithChange(cmd.Context(), func(s session.Store) error {
			var operands []session.Operand
			for _, given := range args[1:] {
				operands = append(operands, session.Operand{Key: given, Do: func(ctx context.Context) (show func(), err error) {
					err = WithID(ctx, sess, s, ForWrite, name, given, func(id string) error {
						ref := queue.Ref{Queue: name, ID: id, Generation: generation}
						result, err := change(ctx, s, ref)
						show = func() { printChanged(sess, verb, name, id, result) }
						return err
					})
					return show, err
				}})
			}
			return sess.EachOperand(cmd.Context(), verb, operands)
		})
	}
	return cmd
}

func printChanged(sess *session.Session, verb, name, id, result string) {
	sess.RecordChange(verb, name+" "+id)
	if sess.JSON {
		sess.PrintJSON(map[string]string{"queue": name, "id": id, "result": result})
	} else {
		sess.Printf("%s %s: %s\n", name, id, result)
	}
}
