//go:build unix

package enqueue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/inspect"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

// enqueueFlags holds the command's flags.
type enqueueFlags struct {
	messageFlags
	ndjson, envelope, flow, wait bool
	followUp                     bool
	timeout                      string
}

// Command returns the enqueue command.
func Command(sess *session.Session) *cobra.Command {
	var f enqueueFlags
	cmd := &cobra.Command{
		Use:   "enqueue QUEUE [PAYLOAD]",
		Short: "Add messages to a queue",
		Long: `Add a message to a queue. The payload is one JSON value of up to 16 MiB, read
from the argument, --file or stdin. The message is durable when the command
succeeds. If the queue is at its max_pending, the exit status is 75.

With --ndjson, each input line is a message. Invalid lines are reported and
skipped. For per-message options and flows, see "holdfast help envelopes".

In a job under "holdfast work", add --follow-up. The worker then enqueues the
messages together with the job's ack, regardless of max_pending. If one is
refused, the attempt fails. See "holdfast help workers".

With --wait, print the message's result and exit with 0 if it completed, 6 if it
failed, 7 if it was cancelled, 9 if it expired, or 1 on --timeout. The outcome
is kept for an hour unless the message or queue has a retention.`,
		Example: `  holdfast enqueue mail '{"to":"ada@example.com"}'
  holdfast enqueue mail '"reminder"' --delay 2d --id remind-42
  holdfast enqueue chat '{"text":"hi"}' --key room-7
  holdfast enqueue mail --ndjson --file messages.ndjson
  holdfast enqueue thumbnails '"a.jpg"' --follow-up
  holdfast enqueue reports '{"month":3}' --wait --timeout 5m`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := cmp.Or(f.parse(cmd.Flags()), f.check(cmd.Flags(), args)); err != nil {
				return err
			}
			if f.followUp {
				return enqueueFollowUps(cmd.Context(), sess, args, f)
			}
			if f.ndjson {
				return enqueueStream(cmd.Context(), sess, args[0], f)
			}
			return enqueueOne(cmd.Context(), sess, args, f)
		},
	}
	flags := cmd.Flags()
	f.addAll(flags)
	flags.BoolVar(&f.ndjson, "ndjson", false, "enqueue each input line as a message")
	flags.BoolVar(&f.envelope, "envelope", false, "with --ndjson, read each line as a payload with options")
	flags.BoolVar(&f.flow, "flow", false, "read a tree of messages; parents run after their children")
	flags.BoolVar(&f.followUp, "follow-up", false, "in a job, enqueue only when the job completes, in the same commit")
	flags.BoolVar(&f.wait, "wait", false, "wait for the message to finish and print its result")
	flags.StringVar(&f.timeout, "timeout", "none", "with --wait, give up after this `DURATION`")
	return cmd
}

func (f *enqueueFlags) check(flags *pflag.FlagSet, args []string) error {
	switch {
	case f.envelope && !f.ndjson:
		return clierr.Usagef("--envelope requires --ndjson")
	case flags.Changed("timeout") && !f.wait:
		return clierr.Usagef("--timeout requires --wait")
	case f.followUp && f.wait:
		return clierr.Usagef("--follow-up cannot be combined with --wait, because a follow-up is enqueued after the job ends")
	case f.uniqueForever && f.Unique == "" && !f.envelope && !f.flow:
		return clierr.Usagef("--unique-forever requires --unique")
	case !f.ndjson:
	case len(args) == 2:
		return errTwoInputs
	case f.flow || f.wait:
		return clierr.Usagef("--ndjson cannot be combined with --flow or --wait")
	case f.ID != "" || f.Unique != "":
		return clierr.Usagef("--id and --unique name one message; with --ndjson, use --envelope and set them per line")
	case f.IfExists != queue.Refuse && !f.envelope:
		return clierr.Usagef("--if-exists is for messages with an ID or a unique key; with --ndjson it requires --envelope")
	}
	m := f.Message
	if f.envelope || f.flow {
		m.UniqueFor = 0 // the input has the unique key
	}
	return cmp.Or(rules.CheckQueue(args[0]), validate.Message(m))
}

// enqueueOne enqueues a message or a flow.
func enqueueOne(ctx context.Context, sess *session.Session, args []string, f enqueueFlags) error {
	within, err := session.ParseTimeout(f.timeout)
	if err != nil {
		return err
	}
	root, err := readOne(sess, args, f)
	if err != nil {
		return err
	}
	var done []queue.Enqueued
	err = sess.WithChange(ctx, func(s session.Store) (err error) {
		done, err = commit(ctx, s, root, f)
		if err == nil && !f.wait {
			for _, e := range done {
				printEnqueued(sess, e, 0)
			}
		}
		if errors.Is(err, queue.ErrDuplicate) && f.Unique != "" && f.IfExists == queue.Refuse {
			err = clierr.With(err, clierr.Details{Advice: "to treat a duplicate as success, add --if-exists keep"})
		}
		return clierr.With(err, clierr.Details{Queue: root.Queue, ID: root.Message.ID})
	})
	if err != nil || !f.wait {
		return suggestString(sess, err, args, 1)
	}
	return await(ctx, sess, done[0], within)
}

// readOne reads a flow, or a message as a flow without children.
func readOne(sess *session.Session, args []string, f enqueueFlags) (queue.Flow, error) {
	input, err := payloadOf(sess, args[1:], f.file)
	if err != nil {
		return queue.Flow{}, err
	}
	if f.flow {
		return decodeFlow(input, args[0], f.Message)
	}
	root := queue.Flow{Queue: args[0], Message: f.Message}
	root.Message.Payload = input
	return root, nil
}

// waitRetention leaves time to ask again after --wait was interrupted.
const waitRetention = time.Hour

func commit(ctx context.Context, s session.Store, root queue.Flow, f enqueueFlags) (done []queue.Enqueued, err error) {
	if m := &root.Message; f.wait {
		st, err := s.Status(ctx, queue.StatusOptions{Queues: []string{root.Queue}})
		if err != nil {
			return nil, err
		}
		m.Retention = max(cmp.Or(m.Retention, st.Queues[root.Queue].Settings.Retention, waitRetention), rules.WaitRetention)
	}
	if f.flow {
		applied, err := ops.Apply(ctx, s, root)
		return applied.Flow, nameJSONField(err)
	}
	e, err := s.Enqueue(ctx, root.Queue, root.Message)
	e, err = ops.Result(ctx, s, e, err)
	return []queue.Enqueued{e}, nameJSONField(err)
}

// await prints the result of e. An error that is not an outcome says that e was
// accepted, so that the user does not enqueue it again.
func await(ctx context.Context, sess *session.Session, e queue.Enqueued, within time.Duration) error {
	sess.RecordChange("accepted", e.Queue+" "+e.ID)
	q := inspect.OutcomeQuery{Ref: e.Ref(), ResultOnly: true}
	err := q.Wait(ctx, sess, within)
	if err == nil || clierr.DetailsOf(err).ID != "" {
		return err
	}
	return clierr.With(fmt.Errorf("%s %s is enqueued: %w", e.Queue, e.ID, err), clierr.Details{Queue: e.Queue, ID: e.ID})
}

// EnqueuedLine is the JSON output of enqueue.
type EnqueuedLine struct {
	wire.Enqueued
	Line int `json:"line,omitempty"` // NDJSON line number, from 1
}

func printEnqueued(sess *session.Session, e queue.Enqueued, line int) {
	sess.RecordChange("accepted", e.Queue+" "+e.ID)
	switch {
	case sess.JSON:
		sess.PrintJSON(EnqueuedLine{wire.Enqueued(e), line})
	case e.Kept:
		sess.Printf("kept %s %s (%s)\n", e.Queue, e.ID, e.State)
	default:
		sess.Printf("enqueued %s %s\n", e.Queue, e.ID)
	}
}
