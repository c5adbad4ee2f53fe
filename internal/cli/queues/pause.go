//go:build unix

package queues

import (
	"context"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
)

// PauseCommand returns the pause command.
func PauseCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "pause QUEUE...",
		Short: "Make claims of queues find nothing until resume",
		Long: `Make claims of queues find nothing until "holdfast resume". Enqueue, settling, reap and
load go on. A queue that is paused already stays so; status says which are. One that
does not exist yet is paused all the same, and it says so.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return eachQueue(sess, cmd, args, "paused", session.Store.Pause, isNew)
		},
	}
}

// isNew reports whether the queue is known not to exist.
func isNew(ctx context.Context, s session.Store, q string) bool {
	st, err := s.Status(ctx, queue.StatusOptions{Queues: []string{q}})
	return err == nil && st.Confirmed && st.Queues[q] == queue.QueueStatus{}
}

// eachQueue applies change to each queue, reporting errors and continuing. It
// calls fresh first to decide whether to report the queue as new.
func eachQueue(sess *session.Session, cmd *cobra.Command, queues []string, result string, change func(s session.Store, ctx context.Context, q string) error, fresh func(ctx context.Context, s session.Store, q string) bool) error {
	ctx := cmd.Context()
	return sess.WithChange(ctx, func(s session.Store) error {
		ops := make([]session.Operand, len(queues))
		for i, q := range queues {
			ops[i] = session.Operand{Key: q, Err: queue.CheckQueue(q), Do: func(ctx context.Context) (func(), error) {
				isNew := fresh(ctx, s, q)
				_, err := session.Resolve(ctx, s, change(s, ctx, q))
				return func() { printSwitched(sess, q, result, isNew) }, clierr.With(err, clierr.Details{Queue: q})
			}}
		}
		return sess.EachOperand(ctx, result, ops)
	})
}

func printSwitched(sess *session.Session, q, result string, isNew bool) {
	sess.RecordChange(result, q)
	if sess.JSON {
		sess.PrintJSON(struct {
			Queue  string `json:"queue"`
			Result string `json:"result"` // paused or resumed
			New    bool   `json:"new,omitempty"`
		}{q, result, isNew})
		return
	}
	sess.Printf("%s %s\n", result, q)
	if isNew {
		sess.Note("new", "%s is new: it will be paused when messages come", q)
	}
}

// ResumeCommand returns the resume command.
func ResumeCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "resume QUEUE...",
		Short: "Let claims of paused queues find messages again",
		Long: `Let claims of paused queues find messages again. Schedules and deadlines went on
meanwhile. A queue that is not paused stays as it is.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return eachQueue(sess, cmd, args, "resumed", session.Store.Resume, func(context.Context, session.Store, string) bool { return false })
		},
	}
}
