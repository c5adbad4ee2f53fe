//go:build unix

package enqueue

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/flagval"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/internal/forms"
	"example.com/holdfast/queue"
)

// enqueueFlags holds the command's flags.
type enqueueFlags struct {
	id, ifExists, file string
	key, delay, at     string
	ndjson             bool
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
were accepted.`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			set := cmd.Flags().Changed
			if len(args) == 2 && args[1] == "-" {
				return clierr.Usagef(`the payload "-" is not JSON; --file - reads stdin`)
			}
			if set("id") && f.id == "" {
				return clierr.Usagef("--id is empty: leave it out for a generated ID")
			}
			if len(args) == 2 && (f.file != "" || f.ndjson) {
				return clierr.Usagef("give the payload as an argument or as a stream, not both")
			}
			if f.ndjson && f.id != "" {
				return clierr.Usagef("--id names one message; a stream of --ndjson has many")
			}
			if f.ndjson && f.ifExists != "refuse" {
				return clierr.Usagef("--if-exists is for a message with an --id; a stream of --ndjson has none")
			}
			m := queue.Message{ID: f.id}
			var err error
			if m.IfExists, err = queue.ParseIfExists(f.ifExists); err != nil {
				return clierr.Usagef("--if-exists: %v", err)
			}
			if set("key") && f.key == "" {
				return clierr.Usagef("--key is empty: leave it out for none")
			}
			m.Key = f.key
			switch {
			case set("delay") && set("at"):
				return clierr.Usagef("give --delay or --at, not both")
			case set("delay"):
				m.Delay, err = flagval.ParseDelay(f.delay)
			case set("at"):
				m.NotBefore, err = parseTime(f.at)
			}
			if err != nil {
				return err
			}
			if err = queue.CheckQueue(args[0]); err == nil {
				err = m.Check()
			}
			if err != nil {
				return err
			}
			if f.ndjson {
				return enqueueStream(cmd.Context(), sess, args[0], f.file, m)
			}
			return enqueueOne(cmd.Context(), sess, args, f.file, m)
		},
	}
	cmd.SetFlagErrorFunc(explainNegativePayload)
	flags := cmd.Flags()
	flags.StringVar(&f.id, "id", "", "the message's ID (default: a new UUID)")
	flags.StringVar(&f.ifExists, "if-exists", "refuse", "what to do when the ID is live: refuse, keep or replace")
	flags.StringVar(&f.file, "file", "", "read the payload from this file; - is stdin")
	flags.BoolVar(&f.ndjson, "ndjson", false, "every line of the input is a message")
	flags.StringVar(&f.key, "key", "", "deliver in order, and one at a time, with the others of this key")
	flags.StringVar(&f.delay, "delay", "", "how long until it is due, such as 10m")
	flags.StringVar(&f.at, "at", "", "the time from which it is due, such as 2026-01-31T08:00:00Z")
	return cmd
}

// parseTime reads --at.
func parseTime(s string) (time.Time, error) {
	t, err := time.Parse(time.RFC3339, s)
	if err != nil {
		return t, clierr.Usagef("--at %q: want a time such as 2026-01-31T08:00:00Z or 2026-01-31T08:00:00+01:00", s)
	}
	return t, nil
}

func enqueueOne(ctx context.Context, sess *session.Session, args []string, file string, m queue.Message) error {
	if len(args) == 2 {
		m.Payload = []byte(args[1])
	} else {
		in, err := openInput(sess, file)
		if err != nil {
			return err
		}
		defer in.Close()
		if m.Payload, err = readPayload(in); err != nil {
			if file != "" && !errors.Is(err, queue.ErrTooLarge) {
				err = clierr.FileError(file, err)
			}
			return err
		}
	}
	return sess.WithChange(ctx, func(s session.Store) error {
		done, err := s.Enqueue(ctx, args[0], m)
		u, err := session.Resolve(ctx, s, err)
		if err != nil {
			return clierr.With(err, clierr.Details{Queue: args[0], ID: m.ID})
		}
		if u != nil && len(u.Enqueued) > 0 {
			done = u.Enqueued[0]
		}
		printEnqueued(sess, done, 0)
		return nil
	})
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
		sess.Printf("kept %s %s, which was live already\n", e.Queue, e.ID)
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
