//go:build unix

package admin

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// PauseCommand returns the pause command.
func PauseCommand(sess *session.Session) *cobra.Command {
	var length, group string
	cmd := &cobra.Command{
		Use:   "pause QUEUE...",
		Short: "Stop delivering messages from queues",
		Long: `Stop workers from claiming messages until you run "holdfast resume", or until
the time given with --for is over. Producers can still enqueue, and processing
messages can finish. You can pause a queue before its first message arrives.

A pause never shortens an earlier one. To do that, resume the queue first.`,
		Example: `  holdfast pause mail
  holdfast pause mail --for 10m
  holdfast pause hooks --group acme`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if err := session.NotEmpty(cmd.Flags(), "group"); err != nil {
				return err
			}
			o := queue.PauseOptions{Group: group}
			if cmd.Flags().Changed("for") {
				o.For, err = session.ParseLength("--for", length)
				if err != nil {
					return err
				}
			}
			pause := func(s session.Store, ctx context.Context, q string) error { return s.Pause(ctx, q, o) }
			return eachQueue(sess, cmd, args, group, "paused", pause, isNew)
		},
	}
	cmd.Flags().StringVar(&length, "for", "", "resume automatically after this `DURATION`")
	cmd.Flags().StringVar(&group, "group", "", "pause only this `GROUP`, which need not have messages yet")
	return cmd
}

// isNew reports whether the queue is known not to exist.
func isNew(ctx context.Context, s session.Store, q string) bool {
	st, err := s.Status(ctx, queue.StatusOptions{Queues: []string{q}})
	return err == nil && st.Confirmed && st.Queues[q] == queue.QueueStatus{}
}

// eachQueue applies change to each queue, reporting errors and continuing. It
// calls fresh first to decide whether to report the queue as new.
func eachQueue(sess *session.Session, cmd *cobra.Command, queues []string, group, result string, change func(s session.Store, ctx context.Context, q string) error, fresh func(ctx context.Context, s session.Store, q string) bool) error {
	ctx := cmd.Context()
	return sess.WithChange(ctx, func(s session.Store) error {
		sess.WarnMisspelled(ctx, s, queues...)
		operands := make([]session.Operand, len(queues))
		for i, q := range queues {
			operands[i] = session.Operand{Key: q, Err: rules.CheckQueue(q), Do: func(ctx context.Context) (func(), error) {
				isNew := fresh(ctx, s, q)
				_, err := ops.Resolve(ctx, s, change(s, ctx, q))
				return func() { printSwitched(sess, q, group, result, isNew) }, clierr.With(err, clierr.Details{Queue: q})
			}}
		}
		return sess.EachOperand(ctx, result, operands)
	})
}

func printSwitched(sess *session.Session, q, group, result string, isNew bool) {
	subject := q
	created := "it was created paused"
	if group != "" {
		subject = fmt.Sprintf("group %q of %s", group, q)
		created = "it was created"
	}
	sess.RecordChange(result, subject)
	if sess.JSON {
		sess.PrintJSON(struct {
			Queue  string `json:"queue"`
			Group  string `json:"group,omitempty"`
			Result string `json:"result"` // paused or resumed
			New    bool   `json:"new,omitempty"`
		}{q, group, result, isNew})
		return
	}
	sess.Printf("%s %s\n", result, subject)
	if isNew {
		sess.Note("new", "queue %s did not exist; %s", q, created)
	}
}

// ResumeCommand returns the resume command.
func ResumeCommand(sess *session.Session) *cobra.Command {
	var o queue.ResumeOptions
	cmd := &cobra.Command{
		Use:   "resume QUEUE...",
		Short: "Resume paused queues",
		Long: `Let workers claim from paused queues again. Other queues are unchanged. A paused
group stays paused until you resume it with --group.`,
		Example: `  holdfast resume mail
  holdfast resume hooks --group acme`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := session.NotEmpty(cmd.Flags(), "group"); err != nil {
				return err
			}
			resume := func(s session.Store, ctx context.Context, q string) error { return s.Resume(ctx, q, o) }
			return eachQueue(sess, cmd, args, o.Group, "resumed", resume, func(context.Context, session.Store, string) bool { return false })
		},
	}
	cmd.Flags().StringVar(&o.Group, "group", "", "resume this `GROUP` instead of the queue itself")
	return cmd
}
