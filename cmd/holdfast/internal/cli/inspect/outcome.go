//go:build unix

package inspect

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

// An OutcomeQuery asks for the outcome of one message.
type OutcomeQuery struct {
	queue.Ref
	ResultOnly bool // has no effect with --json
}

// GenerationFlag defines --generation.
func GenerationFlag(flags *pflag.FlagSet, generation *string) {
	flags.StringVar(generation, "generation", "", "select one `GENERATION` of the ID, as printed by show --verbose or enqueue --json")
}

// OutcomeCommand returns the outcome command.
func OutcomeCommand(sess *session.Session) *cobra.Command {
	var q OutcomeQuery
	var wait bool
	var timeout string
	cmd := &cobra.Command{
		Use:   "outcome QUEUE ID",
		Short: "Get a message's result and exit code, or wait for them",
		Long: `Show the state of a message with its progress, result or error. Give the full
ID. Completed and cancelled messages are remembered only if the message or its
queue has a retention. With --wait, first wait for the message to finish.

Exit codes: 0 completed, 1 not finished, 6 failed, 7 cancelled, 8 unknown,
9 expired. The code is also 1 while a final state cannot be confirmed as durable,
for example because a stalled writer holds a file store's lock.`,
		Example: `  holdfast outcome reports march
  holdfast outcome reports march --wait --timeout 5m --result-only`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			q.Queue = args[0]
			q.ID = args[1]
			if err := cmp.Or(session.NotEmpty(cmd.Flags(), "generation"), validate.Ref(q.Ref)); err != nil {
				return err
			}
			within, err := session.ParseTimeout(timeout)
			switch {
			case err != nil:
				return err
			case wait:
				return q.Wait(cmd.Context(), sess, within)
			case cmd.Flags().Changed("timeout"):
				return clierr.Usagef("--timeout requires --wait")
			}
			return q.Report(cmd.Context(), sess)
		},
	}
	flags := cmd.Flags()
	GenerationFlag(flags, &q.Generation)
	flags.BoolVar(&q.ResultOnly, "result-only", false, "print only the result, unless --json is given")
	flags.BoolVar(&wait, "wait", false, "wait for the message to finish")
	flags.StringVar(&timeout, "timeout", "none", "with --wait, give up after this `DURATION`")
	return cmd
}

// Report prints the present outcome. It returns nil only for a completed one.
func (q *OutcomeQuery) Report(ctx context.Context, sess *session.Session) error {
	return sess.WithReadOnly(ctx, func(s session.Store) error {
		out, err := s.Outcome(ctx, q.Ref)
		if err != nil {
			return err
		}
		if out.State != queue.Unknown && !out.State.Live() {
			out, err = confirm(ctx, sess, s, out)
			if err != nil {
				return err
			}
		}
		if out.State == queue.Unknown {
			sess.WarnMisspelled(ctx, s, q.Queue)
		}
		return q.print(sess, out)
	})
}

// readsAreDurable reports whether a final outcome needs no confirmation by
// WaitOutcome, which would wait for the write lock.
func readsAreDurable(sess *session.Session) bool { return sess.URL.Engine() == storeurl.SQLite }

// confirm checks that neither a crash nor a failover can undo a final outcome.
func confirm(ctx context.Context, sess *session.Session, s session.Store, seen queue.Outcome) (queue.Outcome, error) {
	if readsAreDurable(sess) {
		return seen, nil
	}
	ref := seen.Ref
	timeout := sess.ConfirmTimeout
	if st, err := s.Status(ctx, queue.StatusOptions{Queues: []string{ref.Queue}}); err == nil && !st.Confirmed {
		timeout = sess.ReadLockTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	out, err := s.WaitOutcome(ctx, ref)
	if clierr.TimedOut(err) {
		err = clierr.With(clierr.Wrapf(clierr.ErrLive, "%s %s appears %s, but this is not confirmed as durable, so it does not count as finished yet", ref.Queue, ref.ID, seen.State),
			clierr.Details{Queue: ref.Queue, ID: ref.ID})
	}
	return out, err
}

// Wait is like Report, but first waits for the message to end. within may be
// session.NoTimeout.
func (q *OutcomeQuery) Wait(ctx context.Context, sess *session.Session, within time.Duration) error {
	if err := validate.Ref(q.Ref); err != nil {
		return err
	}
	if within == 0 {
		return q.Report(ctx, sess)
	}
	waiting, cancel := session.WithTimeout(ctx, within)
	defer cancel()
	err := sess.WithWait(waiting, func(s session.Store) error { return q.await(waiting, sess, s) })
	switch {
	case clierr.TimedOut(err):
		return q.Report(ctx, sess)
	case clierr.Interrupted(err):
		return &clierr.StoppedError{Text: "stopped waiting"}
	}
	return err
}

// await sets q.Generation first, so that a repeated call cannot select a later
// message.
func (q *OutcomeQuery) await(ctx context.Context, sess *session.Session, s session.Store) error {
	out, err := session.WhileUnavailable(ctx, sess.NoteUnavailable, func() (queue.Outcome, error) {
		if q.Generation == "" || readsAreDurable(sess) {
			out, err := s.Outcome(ctx, q.Ref)
			if err != nil || out.State == queue.Unknown || readsAreDurable(sess) && !out.State.Live() {
				return out, err
			}
			q.Ref = out.Ref
		}
		for {
			out, err := s.WaitOutcome(ctx, q.Ref) // commits a retention first
			if u, err := ops.Resolve(ctx, s, err); u == nil || err != nil {
				return out, err
			}
		}
	})
	if err != nil {
		return err
	}
	if out.State == queue.Unknown {
		sess.WarnMisspelled(ctx, s, q.Queue)
	}
	return q.print(sess, out)
}

func (q *OutcomeQuery) print(sess *session.Session, out queue.Outcome) error {
	result := string(display.AppendCompact(nil, out.Result))
	switch {
	case sess.JSON:
		sess.PrintJSON(wire.OutcomeOf(out))
	case !q.ResultOnly:
		sess.Printf("%s %s: %s\n", q.Queue, q.ID, out.State)
		if !out.EndedAt.IsZero() {
			sess.PrintField("finished", "%s", display.Time(out.EndedAt))
		}
		sess.PrintFields([][2]string{
			{"generation", out.Ref.Generation}, {"progress", string(display.AppendCompact(nil, out.Progress))}, {"result", result},
		})
	case result != "":
		sess.Printf("%s\n", result)
	}
	err := clierr.ErrLive
	switch out.State {
	case queue.Completed:
		return nil
	case queue.Failed:
		err = fmt.Errorf("%w: %s", clierr.ErrFailed, out.Error)
	case queue.Cancelled:
		err = clierr.ErrCancelled
		if out.Error != string(queue.Cancelled) {
			err = fmt.Errorf("%w: %s", err, out.Error)
		}
	case queue.Expired:
		err = fmt.Errorf("%w: %s", clierr.ErrExpired, out.Error)
	case queue.Unknown:
		err = fmt.Errorf("%w: no message has exactly this ID, or it finished without a retention", clierr.ErrUnknown)
	}
	return clierr.With(fmt.Errorf("%s %s %w", q.Queue, q.ID, err),
		clierr.Details{Queue: q.Queue, ID: q.ID, FailedName: out.FailedName, Namespace: out.Namespace})
}
