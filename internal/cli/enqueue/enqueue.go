//go:build unix

package enqueue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/flagval"
	"example.com/holdfast/internal/cli/outcome"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/internal/forms"
	"example.com/holdfast/queue"
)

// enqueueFlags holds the command's flags.
type enqueueFlags struct {
	messageFlags
	ndjson, envelope, flow, wait bool
	timeout                      string
}

// Command returns the enqueue command.
func Command(sess *session.Session) *cobra.Command {
	var f enqueueFlags
	cmd := &cobra.Command{
		Use:   "enqueue QUEUE [PAYLOAD]",
		Short: "Put a message, or a stream of them, into a queue",
		Long: `Put a message into a queue. Its payload is one JSON value of at most 16 MiB: the
argument (after -- if it begins with a minus), the file of --file, or stdin. It
comes back byte for byte.

With --delay or --at it is scheduled: not due before then. Messages with the same
--key are delivered in order and one at a time; one that came back holds the later
ones of its key until it has ended, and one that is scheduled holds nobody before it
is due.

With --ndjson every line of the input is a message. Any number of them streams
through, many per commit. Blank lines are skipped; a bad line is reported with its
number and the rest goes on. --key is that of all, and --delay counts for each from
when it is committed. Ctrl-C stops after the commit in flight and says how many messages
were accepted.

With --ndjson --envelope every line is an object with a payload and any of id, key,
if_exists, delay_ms, not_before, unique, unique_for_ms, priority, retention_ms, kind and
headers. The flags supply the defaults.

With --flow the input is one such object, which may also have children: more objects,
each with its own queue (default: its parent's) and children. The whole tree is enqueued
in one commit, and each parent runs after its children. A child that fails also fails
its parent, unless it has "optional":true. QUEUE and the flags apply to the root.

With --wait it waits for the message, or the root, and prints only its result; with
--json, its outcome. Exit codes: 0 completed; 1 --timeout passed and the message is still
live; 6 failed; 7 cancelled; 8 a kept duplicate whose outcome is not retained. The
retention is at least a minute, and an hour if neither message nor queue sets one.

  holdfast enqueue hooks '{}' --unique "$url" --if-exists keep
  holdfast enqueue reports '{"month":3}' --priority 5 --wait --timeout 5m
  echo '{"id":"a","key":"42","payload":1}' | holdfast enqueue chat --ndjson --envelope
  holdfast enqueue sum --flow '{"payload":0,"children":[{"queue":"parts","payload":1}]}'`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := cmp.Or(f.parse(cmd.Flags()), f.check(cmd.Flags(), args)); err != nil {
				return err
			}
			if f.ndjson {
				return enqueueStream(cmd.Context(), sess, args[0], f)
			}
			return enqueueOne(cmd.Context(), sess, args, f)
		},
	}
	cmd.SetFlagErrorFunc(explainNegativePayload)
	flags := cmd.Flags()
	f.addAll(flags)
	flags.BoolVar(&f.ndjson, "ndjson", false, "every line of the input is a message")
	flags.BoolVar(&f.envelope, "envelope", false, "with --ndjson: every line is an object with the payload and its options")
	flags.BoolVar(&f.flow, "flow", false, "the input is a tree of messages")
	flags.BoolVar(&f.wait, "wait", false, "wait until the message has ended and print its result")
	flags.StringVar(&f.timeout, "timeout", "none", "with --wait: how long to wait")
	return cmd
}

func (f *enqueueFlags) check(flags *pflag.FlagSet, args []string) error {
	switch {
	case f.envelope && !f.ndjson:
		return clierr.Usagef("--envelope requires --ndjson")
	case flags.Changed("timeout") && !f.wait:
		return clierr.Usagef("--timeout requires --wait")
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
	return cmp.Or(queue.CheckQueue(args[0]), m.Check())
}

// enqueueOne enqueues a message or a flow.
func enqueueOne(ctx context.Context, sess *session.Session, args []string, f enqueueFlags) error {
	within, err := flagval.ParseTimeout(f.timeout)
	if err != nil {
		return err
	}
	root := queue.Flow{Queue: args[0], Message: f.Message}
	if root.Message.Payload, err = payloadOf(sess, args[1:], f.file); err == nil && f.flow {
		root, err = decodeFlow(root.Message.Payload, args[0], f.Message)
	}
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
		return err
	}
	return await(ctx, sess, done[0], within)
}

// waitRetention leaves time to ask again after --wait was interrupted.
const waitRetention = time.Hour

func commit(ctx context.Context, s session.Store, root queue.Flow, f enqueueFlags) (done []queue.Enqueued, err error) {
	if m := &root.Message; f.wait {
		st, err := s.Status(ctx, queue.StatusOptions{Queues: []string{root.Queue}})
		if err != nil {
			return nil, err
		}
		m.Retention = max(cmp.Or(m.Retention, st.Queues[root.Queue].Settings.Retention, waitRetention), queue.WaitRetention)
	}
	if f.flow {
		done, err = s.EnqueueFlow(ctx, root)
	} else {
		done = make([]queue.Enqueued, 1)
		done[0], err = s.Enqueue(ctx, root.Queue, root.Message)
	}
	u, err := session.Resolve(ctx, s, err)
	if u != nil {
		done = u.Enqueued
	}
	return done, nameJSONField(err)
}

// await prints the result of e. An error that is not an outcome says that e was
// accepted, so that the user does not enqueue it again.
func await(ctx context.Context, sess *session.Session, e queue.Enqueued, within time.Duration) error {
	sess.RecordChange("accepted", e.Queue+" "+e.ID)
	q := outcome.Query{Ref: e.Ref(), ResultOnly: true}
	err := q.Wait(ctx, sess, within)
	if err == nil || clierr.DetailsOf(err).ID != "" {
		return err
	}
	return clierr.With(fmt.Errorf("%s %s is enqueued: %w", e.Queue, e.ID, err), clierr.Details{Queue: e.Queue, ID: e.ID})
}

// EnqueuedLine is the JSON output of enqueue.
type EnqueuedLine struct {
	forms.Enqueued
	Line int `json:"line,omitempty"` // NDJSON line number, from 1
}

func printEnqueued(sess *session.Session, e queue.Enqueued, line int) {
	sess.RecordChange("accepted", e.Queue+" "+e.ID)
	switch {
	case sess.JSON:
		sess.PrintJSON(EnqueuedLine{forms.Enqueued(e), line})
	case e.Kept:
		sess.Printf("kept %s %s, which was enqueued already\n", e.Queue, e.ID)
	default:
		sess.Printf("enqueued %s %s\n", e.Queue, e.ID)
	}
}

// explainNegativePayload improves the error for a negative number that was
// parsed as a flag.
func explainNegativePayload(_ *cobra.Command, err error) error {
	_, flag, _ := strings.Cut(err.Error(), "unknown shorthand flag: ")
	_, word, _ := strings.Cut(flag, " in -")
	if word == "" || word[0] < '0' || word[0] > '9' {
		return err
	}
	return clierr.With(clierr.Usagef("-%s reads as a flag: a payload that begins with a minus goes after --", word),
		clierr.Details{Run: "holdfast enqueue QUEUE -- -" + display.ShellQuote(word)})
}
