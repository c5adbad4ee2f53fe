//go:build unix

package work

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/supervise"
	"example.com/holdfast/cmd/holdfast/internal/usersocket"
	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/worker"
)

// summaryTimeout limits the read for the last line of --until-idle and
// --until-complete.
const summaryTimeout = time.Minute

// A config holds the arguments and flags of work.
type config struct {
	queue         string
	argv          []string
	kinds         []string
	options       worker.Options
	drain         time.Duration
	limits        supervise.Limits
	result        string // format of --save-result
	recover       bool
	untilComplete bool
	untilIdle     bool
	budget        time.Duration // zero: none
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
		Long: `Run COMMAND for each message, with the payload on stdin and the ID in
HOLDFAST_ID. Its exit status decides what happens to the message:

  0      completed
  65     failed, with no retry
  75     tried again later, without counting a failure; for being offline
  other  retried with backoff, and failed after --max-failures; for HTTP 503

After HTTP 429, use: echo "pause-group 60" >&2; exit 75
A long job can resume after a crash; see "holdfast step --help".
A job adds more work with "holdfast enqueue --follow-up".

With --until-idle or --until-complete, the worker exits with 0 even if messages
failed. If it met a damaged payload, it does its other work and exits with 3.

The worker renews leases and logs to stderr. Press Ctrl-C once to let running
commands finish, or twice to kill them. See "holdfast help workers" for the
environment, results and signals.`,
		Example: `  holdfast work mail -- ./send-mail.sh
  holdfast work mail -c 4 --attempt-timeout 1m --collect-every 1h -- ./send-mail.sh
  holdfast work mail --until-idle --budget 5m -- ./send-mail.sh
  holdfast work sizes --until-complete --save-result json -- wc -c`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			dash := cmd.ArgsLenAtDash()
			switch {
			case dash < 0 && len(args) > 1:
				return clierr.Usagef("put -- between the queue and the command to run")
			case dash < 0, len(args) < 2:
				return clierr.Usagef("usage: %s", cmd.UseLine())
			case dash == 0 && strings.HasPrefix(args[0], "-"): // such a queue name must follow --
			case dash != 1:
				return clierr.Usagef("give one queue before --, not %d", dash)
			}
			w.queue, w.argv = args[0], args[1:]
			d, err := session.ParseLease(lease)
			switch {
			case err != nil:
				return err
			case d == queue.NoDeadline:
				return clierr.Usagef("--lease none: a worker needs a duration, such as 1m")
			case cmd.Flags().Changed("save-result") && w.result != "json" && w.result != "text":
				return clierr.Usagef("--save-result %q: must be json or text", w.result)
			case o.Concurrency < 1:
				return clierr.Usagef("-c %d: must be at least 1", o.Concurrency)
			case o.Retry.MaxFailures == 0:
				return clierr.Usagef("--max-failures 0: must be at least 1")
			case o.Retry.MaxExpiries == 0:
				return clierr.Usagef("--max-expiries 0: must be at least 1")
			case min(o.Retry.Base, o.Retry.Max) < time.Millisecond:
				return clierr.Usagef("--base-delay and --max-delay must be at least 1ms")
			case o.CollectEvery < 0:
				return clierr.Usagef("--collect-every %s: must not be negative", o.CollectEvery)
			case w.limits.Timeout < 0:
				return clierr.Usagef("--attempt-timeout %s: must not be negative", w.limits.Timeout)
			case w.limits.Grace < 0:
				return clierr.Usagef("--grace %s: must not be negative", w.limits.Grace)
			case w.drain < 0:
				return clierr.Usagef("--drain %s: must not be negative", w.drain)
			case w.untilComplete && w.untilIdle:
				return clierr.Usagef("give --until-complete or --until-idle, not both")
			case cmd.Flags().Changed("budget") && !w.untilIdle:
				return clierr.Usagef("--budget requires --until-idle")
			case cmd.Flags().Changed("budget") && w.budget <= 0:
				return clierr.Usagef("--budget %s: must be positive", w.budget)
			}
			switch given := cmd.Flags().Changed; { // the worker fits a default to the other delay
			case !given("base-delay"):
				o.Retry.Base = 0
			case !given("max-delay"):
				o.Retry.Max = 0
			case o.Retry.Base > o.Retry.Max:
				return clierr.Usagef("--base-delay must not be longer than --max-delay")
			}
			o.Lease = d
			// The handler stops its own processes. The worker must keep each lease
			// until they have ended, so its limits are turned off.
			o.Drain, o.Grace = rules.MaxLease, rules.MaxLease
			// Leases are renewed every third, so two thirds remain if we die.
			w.limits.OrphanStop, w.limits.OrphanKill = d/3, d/5*3
			return clierr.With(workWithinBudget(cmd.Context(), sess, w), clierr.Details{Queue: w.queue})
		},
	}
	flags := cmd.Flags()
	flags.IntVarP(&o.Concurrency, "concurrency", "c", 1, "run up to `N` commands at once")
	flags.StringVar(&lease, "lease", queue.DefaultLease.String(), "lease `DURATION`, renewed while the command runs")
	flags.DurationVar(&w.limits.Timeout, "attempt-timeout", 0, "stop a command after this long and count a failure")
	flags.DurationVar(&w.limits.Grace, "grace", rules.DefaultGrace, "time between SIGTERM and SIGKILL")
	flags.Uint64Var(&o.Retry.MaxFailures, "max-failures", rules.DefaultMaxFailures, "fail a message after `N` failed attempts without a new checkpoint")
	flags.Uint64Var(&o.Retry.MaxExpiries, "max-expiries", rules.DefaultMaxExpiries, "fail a message when its lease has expired `N` times without a new checkpoint")
	flags.DurationVar(&o.Retry.Base, "base-delay", rules.DefaultBase, "longest delay before the first retry; doubles each time")
	flags.DurationVar(&o.Retry.Max, "max-delay", rules.DefaultMaxDelay, "longest delay before any retry")
	flags.DurationVar(&w.drain, "drain", rules.DefaultDrain, "time for running commands to finish at shutdown")
	flags.DurationVar(&o.CollectEvery, "collect-every", 0, "free a file store's disk space at start, at this interval and when it runs short")
	flags.StringVar(&w.result, "save-result", "", "save the command's stdout as the result, in `FORMAT` json or text")
	flags.StringArrayVar(&w.kinds, "kind", nil, "handle only this `KIND` and leave others to other workers; repeatable")
	flags.StringVar(&o.Label, "label", "", "a `NAME` for this worker, shown by ls and show (default: HOST:PID)")
	flags.BoolVar(&w.recover, "recover", false, "recover the store automatically after a crash")
	flags.BoolVar(&w.untilComplete, "until-complete", false, "exit once nothing is pending or processing")
	flags.BoolVar(&w.untilIdle, "until-idle", false, "run what is ready, print when more is due and exit; for cron")
	flags.DurationVar(&w.budget, "budget", 0, "with --until-idle, run for up to this long, and wait for work that is due within 30s")
	flags.BoolVarP(&w.verbose, "verbose", "v", false, "also log completed messages")
	return cmd
}

func work(ctx context.Context, sess *session.Session, w config) error {
	path, err := supervise.LookPath(w.argv[0], sess.Env("PATH"))
	if err != nil {
		return clierr.Usagef("%v", err)
	}
	if err := supervise.Check(path); err != nil {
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
		log: log, drain: w.drain, result: w.result, kinds: w.kinds, location: sess.Location(),
		maxDelay:   cmp.Or(w.options.Retry.Max, max(w.options.Retry.Base, rules.DefaultMaxDelay)),
		mustStart:  w.untilComplete || w.untilIdle,
		socketDirs: socketDirs(os.Getenv),
	}
	for _, dir := range c.socketDirs {
		usersocket.RemoveAbandoned(dir)
	}
	options := sess.Options()
	if w.recover {
		options.OnDeadOwner = holdfast.AutoRecover
	}
	return sess.With(ctx, sess.Engine.Open, options, func(s session.Store) error {
		if file, ok := s.(session.FileStore); ok {
			stop := sess.WatchLock(ctx)
			c.template.Hold, err = openHolder(ctx, file, w, log)
			if stop(); err != nil {
				return err
			}
			defer c.template.Hold.Close()
		}
		only := queue.StatusOptions{Queues: []string{w.queue}}
		if st, err := s.Status(ctx, only); err == nil && st.Queues[w.queue].Importing {
			sess.Note("importing", "%s", sess.DescribeImport(w.queue))
		}
		sess.WarnMisspelled(ctx, s, w.queue)
		sess.Tip("processing messages from %s; press Ctrl-C to stop", w.queue)
		c.store = s
		end, err := c.consume(ctx, s, w)
		if end.damaged > 0 && (w.untilComplete || w.untilIdle) {
			defer func() { // however the run has ended, and after its summary
				flushLog()
				end.reportDamage(sess, w)
			}()
		}
		if err != nil || !end.reached {
			return err
		}
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), summaryTimeout)
		defer cancel()
		st, err := s.Status(last, only)
		if err != nil {
			return err
		}
		if sess.JSON {
			end.log(log, w, st.Queues[w.queue])
		} else {
			flushLog()
			end.print(sess, w, st.Queues[w.queue])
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
		if errors.Is(reapErr, queue.ErrIncomplete) {
			log.Error("reaping to start on a full disk", "queue", w.queue, "error", reapErr)
		} else if reapErr != nil {
			return nil, reapErr
		}
		if len(reaped) == 0 {
			return nil, err
		}
		log.Warn("reaped leases to start on a full disk", "queue", w.queue, "count", len(reaped))
	}
}
