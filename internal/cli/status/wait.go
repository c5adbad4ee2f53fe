//go:build unix

package status

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/flagval"
	"example.com/holdfast/internal/cli/inspect"
	"example.com/holdfast/internal/cli/outcome"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// WaitCommand returns the wait command.
func WaitCommand(sess *session.Session) *cobra.Command {
	var o queue.WaitOptions
	var timeout string
	var one outcome.Query
	cmd := &cobra.Command{
		Use:   "wait [QUEUE...]",
		Short: "Wait until queues are complete, or one message has ended",
		Long: `Wait until one snapshot shows that in the queues named, or in all, nothing is pending
and nothing processing, and print that status. It says nothing about success, nor
that no more will come. An unknown queue counts as empty, with a warning.

Changes of other processes wake it. Exit code 1: --timeout passed first; the status
that is printed is then the one at that time. With --timeout 0s it looks once, and what
is not settled is not complete.

With --message wait for one message to end, and print its outcome. A message that is
live when the wait begins has its outcome retained for at least a minute.` + outcome.Help + `

  holdfast wait reports --message march --result --timeout 5m`,
		RunE: func(cmd *cobra.Command, args []string) error {
			within, err := flagval.ParseTimeout(timeout)
			if err != nil {
				return err
			}
			o.Queues = args
			if err := flagval.NotEmpty(cmd.Flags(), "message", "generation"); err != nil {
				return err
			}
			switch {
			case one == outcome.Query{}:
			case one.ID == "":
				return clierr.Usagef("--generation and --result require --message")
			case o.IgnoreScheduled:
				return clierr.Usagef("--ignore-scheduled is for whole queues, not for --message")
			case len(args) != 1:
				return clierr.Usagef("--message is an ID of one queue: holdfast wait QUEUE --message ID")
			default:
				one.Queue = args[0]
				return one.Wait(cmd.Context(), sess, within)
			}
			if err := o.Check(); err != nil {
				return err
			}
			return wait(cmd.Context(), sess, o, within)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&timeout, "timeout", "none", "how long to wait; none is for ever, 0s looks once")
	one.AddFlags(flags)
	flags.StringVar(&one.ID, "message", "", "wait for the message of this ID only")
	flags.BoolVar(&o.IgnoreScheduled, "ignore-scheduled", false, "do not wait for messages that are not due yet")
	return cmd
}

// wait waits for completion and prints the final status. within may be
// flagval.NoTimeout.
func wait(ctx context.Context, sess *session.Session, o queue.WaitOptions, within time.Duration) error {
	if within == 0 {
		return checkOnce(ctx, sess, o, 0)
	}
	st := holdfast.Inspection{Orphans: -1, OrphanBytes: -1}
	waiting, cancel := flagval.WithTimeout(ctx, within)
	defer cancel()
	err := sess.WithWait(waiting, func(s session.Store) (err error) {
		st.Status, err = session.Wait(waiting, s, o, sess.NoteUnavailable)
		return err
	})
	switch {
	case err == nil:
		warnUnknown(sess, o.Queues, st.Status)
		Print(ctx, sess, st)
		return nil
	case errors.Is(err, context.DeadlineExceeded) && context.Cause(waiting) == clierr.ErrTimedOut:
		return checkOnce(ctx, sess, o, within) // it may be complete by now
	case clierr.Interrupted(err):
		return &clierr.StoppedError{Text: "stopped waiting"}
	}
	return err
}

// warnUnknown reports the named queues that have never been used.
func warnUnknown(sess *session.Session, names []string, st queue.Status) {
	for _, name := range names {
		if st.Queues[name] == (queue.QueueStatus{}) {
			sess.Note("unknown_queue", "queue %s does not exist and counts as empty; to wait for one message, use --message ID", name)
		}
	}
}

// notComplete prints the status and returns the timeout error.
func notComplete(ctx context.Context, sess *session.Session, o queue.WaitOptions, st holdfast.Inspection, within time.Duration) error {
	Print(ctx, sess, st)
	f := clierr.Details{Run: sess.Suggest("holdfast status %s {store}", o.Queues)}
	what := "the store is"
	if len(o.Queues) > 0 {
		what = strings.Join(o.Queues, ", ") + " is"
	}
	if len(o.Queues) == 1 {
		f.Queue = o.Queues[0]
	}
	err := fmt.Errorf("%s not complete after %s: %w", what, within, clierr.ErrTimedOut)
	var processing uint64
	for _, q := range st.Queues {
		processing += q.Processing
	}
	if processing > 0 {
		err = fmt.Errorf("%w; %d processing; %s", err, processing, inspect.ReapHint)
		f.Run = sess.Suggest("holdfast reap %s {store}", o.Queues)
	}
	return clierr.With(err, f)
}
