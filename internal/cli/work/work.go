//go:build unix

package work

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/flagval"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/internal/supervise"
	"example.com/holdfast/queue"
	"example.com/holdfast/queue/storeurl"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/worker"
)

// A config holds the arguments and flags of work.
type config struct {
	queue         string
	argv          []string
	options       worker.Options
	drain         time.Duration
	limits        supervise.Limits
	result        string // format of --result
	recover       bool
	untilComplete bool
	verbose       bool
}

// Command returns the work command.
func Command(sess *session.Session) *cobra.Command {
	var w config
	var lease string
	o := &w.options
	cmd := &cobra.Command{
		Use:   "work QUEUE [flags] -- COMMAND [ARG...]",
		Short: "Run a command for each message",
		Long: `Run a command for each message of a queue, until SIGINT, SIGTERM or SIGHUP.

The payload is the command's standard input. In its environment: HOLDFAST_QUEUE,
HOLDFAST_ID, HOLDFAST_GENERATION, HOLDFAST_KEY, HOLDFAST_KIND, HOLDFAST_HEADERS (a JSON
object), HOLDFAST_CHILDREN (their number; "holdfast children" prints their results),
HOLDFAST_ATTEMPT, HOLDFAST_FENCE, HOLDFAST_RECEIPT, HOLDFAST_LEASE, and
HOLDFAST_STORE (with its password, if any), so that it can run holdfast on the same
store. HOLDFAST_DIR is empty except on the file engine.

The command's exit status settles the message:

  0                done: ack
  65               bad data: to failed at once, under a free name
  75, any other    a failure: tried again after 2s doubling to 1h, drawn at random up
                   to that, and at --max-failures to failed
  ended by signal  a failure likewise

With --result the command's standard output is stored with the ack: one JSON value, or
text that becomes a JSON string. If it is invalid or over 16 KiB, the message fails.
To report progress, run: holdfast extend "$HOLDFAST_RECEIPT" --progress JSON

  holdfast work sizes --result json -- wc -c

An attempt is the command and every process it starts. The lease is renewed until all
of them have ended; only then is the message settled. After exit 0, background
processes are waited for. After a failure they are stopped. The end of stderr is kept
as the last error.

Stopping an attempt sends SIGTERM to all its processes, and SIGKILL after --grace. A
stopped attempt is never acked, whatever its exit status. At --timeout it is a failure.
"holdfast cancel" stops it too, and the message ends as cancelled.

SIGINT, SIGTERM and SIGHUP drain: nothing more is claimed, and after --drain the
remaining attempts are stopped and their messages released. A second signal kills
them and exits at once.

If the worker is killed, a running command goes on, with its whole payload and working
output, for up to a third of --lease. Then it is stopped, so that it ends before its
lease does. Its message is not acked, and is delivered again once the command has ended.
A running worker reaps expired leases and, on the file engine, those of dead workers.
On other engines the message waits for its lease to expire.

With --until-complete it ends when nothing is pending and nothing processing, and says
how many of the queue's messages are in failed. Complete is not success: the exit code
is 0 whatever failed.

Standard output belongs to the commands. What happens is logged on stderr; with -v acks
too, with --json as JSON lines. What the commands write to stderr is passed through
unchanged between the lines of the log, also with --json. If standard output cannot be
written, the message is released and the worker drains and exits with 4, unless
standard output is the same file as stderr and so only a log.`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			dash := cmd.ArgsLenAtDash()
			switch {
			case dash < 0:
				return clierr.Usagef("give the command to run behind --: holdfast work QUEUE -- COMMAND")
			case dash != 1:
				return clierr.Usagef("give one queue before --, not %d", dash)
			case len(args) == 1:
				return clierr.Usagef("no command behind --")
			}
			w.queue, w.argv = args[0], args[1:]
			d, err := flagval.ParseLease(lease)
			switch {
			case err != nil:
				return err
			case d == queue.NoDeadline:
				return clierr.Usagef("--lease none: a worker renews its leases, so they need a deadline")
			case cmd.Flags().Changed("result") && w.result != "json" && w.result != "text":
				return clierr.Usagef("--result %q: want json or text", w.result)
			case o.Concurrency < 1:
				return clierr.Usagef("-c %d: want at least 1", o.Concurrency)
			case o.Retry.MaxFailures == 0:
				return clierr.Usagef("--max-failures 0: want at least 1")
			case o.Retry.MaxExpiries == 0:
				return clierr.Usagef("--max-expiries 0: want at least 1")
			case o.CollectEvery < 0:
				return clierr.Usagef("--collect-every %s: from 0s", o.CollectEvery)
			case w.limits.Timeout < 0:
				return clierr.Usagef("--timeout %s: must not be negative", w.limits.Timeout)
			case w.limits.Grace < 0:
				return clierr.Usagef("--grace %s: must not be negative", w.limits.Grace)
			case w.drain < 0:
				return clierr.Usagef("--drain %s: from 0s", w.drain)
			}
			o.Lease = d
			// The handler stops its own processes. The worker must keep each lease
			// until they have ended, so its limits are turned off.
			o.Drain, o.Grace = queue.MaxLease, queue.MaxLease
			// Leases are renewed every third, so two thirds remain if we die.
			w.limits.OrphanStop, w.limits.OrphanKill = d/3, d/5*3
			return clierr.With(work(cmd.Context(), sess, w), clierr.Details{Queue: w.queue})
		},
	}
	flags := cmd.Flags()
	flags.IntVarP(&o.Concurrency, "concurrency", "c", 1, "run up to this many commands at once")
	flags.StringVar(&lease, "lease", worker.DefaultLease.String(), "how long a claim holds unless renewed")
	flags.DurationVar(&w.limits.Timeout, "timeout", 0, "stop an attempt after this long and count a failure (0: no limit)")
	flags.DurationVar(&w.limits.Grace, "grace", worker.DefaultGrace, "time from SIGTERM to SIGKILL when an attempt is stopped")
	flags.Uint64Var(&o.Retry.MaxFailures, "max-failures", queue.DefaultMaxFailures, "to failed after so many failures")
	flags.Uint64Var(&o.Retry.MaxExpiries, "max-expiries", queue.DefaultMaxExpiries, "to failed after so many claims that ended by reaping")
	flags.DurationVar(&o.Retry.Base, "base-delay", worker.DefaultBase, "the longest delay after a first failure; it doubles with each")
	flags.DurationVar(&o.Retry.Max, "max-delay", worker.DefaultMaxDelay, "the longest delay")
	flags.DurationVar(&w.drain, "drain", worker.DefaultDrain, "how long running commands may go on after the signal")
	flags.DurationVar(&o.CollectEvery, "collect-every", 0, "free the space of finished messages at start and at this interval (0: never; only the file engine needs it)")
	flags.StringVar(&w.result, "result", "", "store the command's standard output as the result; `FORMAT` is json or text")
	flags.StringVar(&o.Label, "label", "", "who claims, for people who look")
	flags.BoolVar(&w.recover, "recover", false, "consent to recovering the store whenever a process died inside a commit")
	flags.BoolVar(&o.Fair, "fair", false, "rotate over the keys in place of the oldest first")
	flags.BoolVar(&w.untilComplete, "until-complete", false, "end when nothing is pending and nothing processing in the queue")
	flags.BoolVarP(&w.verbose, "verbose", "v", false, "log every message")
	return cmd
}

func work(ctx context.Context, sess *session.Session, w config) error {
	path, err := supervise.LookPath(w.argv[0], sess.Env("PATH"))
	if err != nil {
		return clierr.Usagef("%v", err)
	}
	stdout, flushStdout, err := asFile(sess.Stdout)
	if err != nil {
		return err
	}
	defer flushStdout()
	stderr, flushStderr, err := asFile(sess.Stderr)
	if err != nil {
		return err
	}
	defer flushStderr()
	log, flushLog := workLog(sess, w)
	defer flushLog()
	supervise.ReapOrphans()
	w.limits.NeedStdout = w.result == "" && !sameFile(stdout, stderr) // otherwise it is captured, or only a log
	c := &command{
		template: supervise.Command{
			Path: path, Args: w.argv, Limits: w.limits,
			Stdout: stdout, Stderr: stderr, TempDirs: tempDirs(sess.URL),
		},
		env: []string{"HOLDFAST_STORE=" + sess.URL.Raw(), "HOLDFAST_DIR=" + sess.Dir, "HOLDFAST_LEASE=" + w.options.Lease.String()},
		log: log, drain: w.drain, result: w.result,
	}
	options := sess.Options()
	if w.recover {
		options.OnDeadOwner = holdfast.AutoRecover
	}
	return sess.With(ctx, sess.Engine.Open, options, func(s session.Store) error {
		if file, ok := s.(session.FileStore); ok {
			if c.template.Hold, err = openHolder(ctx, file, w, log); err != nil {
				return err
			}
			defer c.template.Hold.Close()
		}
		only := queue.StatusOptions{Queues: []string{w.queue}}
		if st, err := s.Status(ctx, only); err == nil && st.Queues[w.queue].Importing {
			sess.Note("importing", "an import into %s is open: nothing can be claimed until it ends; run the import of your v1 directory again, or take it back: holdfast import-v1 --abandon --queue %s --dir %s",
				w.queue, display.ShellQuote(w.queue), display.ShellQuote(sess.Dir))
		}
		if complete, err := c.consume(ctx, s, w); err != nil || !complete {
			return err
		}
		st, err := s.Status(context.WithoutCancel(ctx), only)
		if err != nil {
			return err
		}
		if failed := st.Queues[w.queue].Failed; sess.JSON {
			log.Info("complete", "queue", w.queue, "failed", failed)
		} else {
			flushLog()
			sess.Note("complete", "complete; %d failed in all", failed)
		}
		return nil
	})
}

// tempDirs lists the directories that may hold a large payload for a command.
func tempDirs(u storeurl.URL) []string {
	switch u.Engine() {
	case storeurl.File:
		return []string{os.TempDir(), u.Path()}
	case storeurl.SQLite:
		return []string{os.TempDir(), filepath.Dir(u.Path())}
	}
	return []string{os.TempDir()}
}

// openHolder returns the file that marks the worker's claims as alive. On a
// full disk, the files of dead workers may occupy the last inodes until their
// leases are reaped.
func openHolder(ctx context.Context, s session.FileStore, w config, log *slog.Logger) (*os.File, error) {
	for {
		f, err := s.Holder(ctx)
		if !errors.Is(err, queue.ErrFull) {
			return f, err
		}
		reaped, reapErr := s.Reap(ctx, queue.ReapOptions{Queues: []string{w.queue}, MaxExpiries: w.options.Retry.MaxExpiries})
		if reapErr != nil {
			return nil, reapErr
		}
		if len(reaped) == 0 {
			return nil, err
		}
		log.Warn("reaped leases to start on a full disk", "queue", w.queue, "count", len(reaped))
	}
}

// consume runs the worker until it has drained and all its commands have ended.
// It reports whether --until-complete ended it.
func (c *command) consume(ctx context.Context, s session.Store, w config) (complete bool, err error) {
	c.claiming, c.shutdown = context.WithCancelCause(ctx)
	if w.untilComplete {
		c.running.Go(func() {
			_, err := session.Wait(c.claiming, s, queue.WaitOptions{Queues: []string{w.queue}}, func(error) {}) // the worker logs outages
			complete = err == nil
			c.shutdown(err)
		})
	}
	w.options.Logger = c.log
	err = worker.Run(c.claiming, queue.New[json.RawMessage](s, w.queue), c.handle, w.options)
	c.shutdown(nil)
	c.running.Wait()
	if cause := context.Cause(c.claiming); err == nil && !errors.Is(cause, context.Canceled) {
		err = cause
	}
	return complete, err
}
