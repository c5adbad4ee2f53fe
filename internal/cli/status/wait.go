//go:build unix

package status

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/flagval"
	"example.com/holdfast/internal/cli/inspect"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// WaitCommand returns the wait command.
func WaitCommand(sess *session.Session) *cobra.Command {
	var o queue.WaitOptions
	var timeout string
	cmd := &cobra.Command{
		Use:   "wait [QUEUE...]",
		Short: "Wait until queues are complete",
		Long: `Wait until one snapshot shows that in the queues named, or in all, nothing is pending
and nothing processing, and print that status. It says nothing about success, nor
that no more will come. An unknown queue is empty. With --message wait for one message
of one queue: until no generation of that ID is live; give the whole ID. It then says
whether a message of that ID is in failed.

Changes of other processes wake it. Exit code 1: --timeout passed first; the status
that is printed is then the one at that time. With --timeout 0s it looks once, and what
is not settled is not complete.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			within, err := flagval.ParseTimeout(timeout)
			if err != nil {
				return err
			}
			o.Queues = args
			switch {
			case !cmd.Flags().Changed("message"):
			case o.Message == "":
				return clierr.Usagef("--message is empty: leave it out to wait for whole queues")
			case len(args) != 1:
				return clierr.Usagef("--message is an ID of one queue: holdfast wait QUEUE --message ID")
			}
			if err := o.Check(); err != nil {
				return err
			}
			return wait(cmd.Context(), sess, o, within)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&timeout, "timeout", "none", "how long to wait; none is for ever, 0s looks once")
	flags.StringVar(&o.Message, "message", "", "wait for the message of this ID only")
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
	var m *messageLine
	waiting, cancel := ctx, context.CancelFunc(func() {})
	if within != flagval.NoTimeout {
		waiting, cancel = context.WithTimeoutCause(ctx, within, clierr.ErrTimedOut)
	}
	defer cancel()
	open := func(ctx context.Context, dir string, o *holdfast.Options) (session.FileStore, error) {
		return openToWait(ctx, sess, dir, o)
	}
	err := sess.With(waiting, open, sess.ReadOptions(), func(s session.Store) (err error) {
		if st.Status, err = session.Wait(waiting, s, o, sess.NoteUnavailable); err == nil {
			m, err = messageOf(ctx, s, o)
		}
		return err
	})
	switch {
	case err == nil:
		printWaited(ctx, sess, st, m)
		return nil
	case errors.Is(err, context.DeadlineExceeded) && context.Cause(waiting) == clierr.ErrTimedOut:
		return checkOnce(ctx, sess, o, within) // it may be complete by now
	case clierr.Interrupted(err):
		return &clierr.StoppedError{Text: "stopped waiting"}
	}
	return err
}

// openToWait opens the store for writing, so that automatic recovery can run,
// or read-only if writing is denied. Reads wait for the lock, because only a
// confirmed state can be complete.
func openToWait(ctx context.Context, sess *session.Session, dir string, o *holdfast.Options) (session.FileStore, error) {
	o.ReadLockTimeout = 0
	s, err := sess.Engine.Open(ctx, dir, o)
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) {
		return sess.Engine.OpenReadOnly(ctx, dir, o)
	}
	return s, err
}

// notComplete prints the status and returns the timeout error.
func notComplete(ctx context.Context, sess *session.Session, o queue.WaitOptions, st holdfast.Inspection, within time.Duration) error {
	Print(ctx, sess, st)
	f := clierr.Details{Run: clierr.FallbackCommand}
	what := "the store is"
	if len(o.Queues) > 0 {
		what = strings.Join(o.Queues, ", ") + " is"
	}
	if len(o.Queues) == 1 {
		f.Queue, f.Run = o.Queues[0], ""
	}
	if o.Message != "" {
		f.ID, what = o.Message, o.Queues[0]+" "+o.Message+" is"
	}
	err := fmt.Errorf("%s not complete after %s: %w", what, within, clierr.ErrTimedOut)
	var processing uint64
	for _, q := range st.Queues {
		processing += q.Processing
	}
	if processing > 0 {
		err = fmt.Errorf("%w; %d processing; %s", err, processing, inspect.ReapHint)
		f.Run = strings.Join(append([]string{"holdfast reap"}, o.Queues...), " ") + " {store}"
	}
	return clierr.With(err, f)
}
