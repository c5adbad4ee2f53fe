//go:build unix

package outcome

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/flagval"
	"example.com/holdfast/internal/cli/inspect"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
)

// CancelCommand returns the cancel command.
func CancelCommand(sess *session.Session) *cobra.Command {
	return eachMessage(sess, "cancelled", cancel, &cobra.Command{
		Use:   "cancel QUEUE ID...",
		Short: "Cancel pending or running messages",
		Long: `Cancel messages. A pending one ends at once. A running one is reported as cancelling:
its worker stops it, and it is never delivered again, but an ack that comes first still
completes it. "wait --message" shows which happened. Cancelling a parent cancels its
descendants; cancelling a required child fails its parent.

  holdfast cancel reports march`,
	})
}

func cancel(ctx context.Context, s session.Store, ref queue.Ref) (string, error) {
	running, err := s.Cancel(ctx, ref)
	u, err := session.Resolve(ctx, s, err)
	if u != nil && err == nil { // the uncertain call returned no result, so read the state
		out, err := s.Outcome(ctx, ref)
		running = err != nil || out.State != queue.Cancelled
	}
	if running {
		return "cancelling", err
	}
	return "cancelled", err
}

// RunNowCommand returns the run-now command.
func RunNowCommand(sess *session.Session) *cobra.Command {
	return eachMessage(sess, "made due", runNow, &cobra.Command{
		Use:   "run-now QUEUE ID...",
		Short: "End the delay of scheduled or retried messages",
		Long: `Make messages due now. Each still waits for earlier messages of its key, for its
children and for the queue's limits. One that is already due is unchanged.

  holdfast run-now reports march`,
	})
}

func runNow(ctx context.Context, s session.Store, ref queue.Ref) (string, error) {
	_, err := session.Resolve(ctx, s, s.RunNow(ctx, ref))
	return "due", err
}

// eachMessage makes cmd call change for each ID and print its result.
func eachMessage(sess *session.Session, verb string, change func(context.Context, session.Store, queue.Ref) (string, error), cmd *cobra.Command) *cobra.Command {
	var generation string
	generationFlag(cmd.Flags(), &generation)
	cmd.Long += `

Without --generation it applies to every live generation of an ID. A generated ID may
be shortened to 8 characters. Exit code 1: the message is not live.`
	cmd.Args = cobra.MinimumNArgs(2)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		name := args[0]
		if generation != "" && len(args) > 2 {
			return clierr.Usagef("--generation requires exactly one ID")
		}
		if err := cmp.Or(flagval.NotEmpty(cmd.Flags(), "generation"), queue.CheckQueue(name)); err != nil {
			return err
		}
		return sess.WithChange(cmd.Context(), func(s session.Store) error {
			var ops []session.Operand
			for _, given := range args[1:] {
				ops = append(ops, session.Operand{Key: given, Do: func(ctx context.Context) (show func(), err error) {
					err = inspect.WithID(ctx, sess, s, inspect.ForWrite, name, given, func(id string) error {
						ref := queue.Ref{Queue: name, ID: id, Generation: generation}
						result, err := change(ctx, s, ref)
						show = func() { printChanged(sess, verb, name, id, result) }
						return explainEnded(ctx, sess, s, ref, err)
					})
					return show, err
				}})
			}
			return sess.EachOperand(cmd.Context(), verb, ops)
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
