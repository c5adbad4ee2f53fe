//go:build unix

package work

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/supervise"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

// Exit statuses with a meaning, as in sysexits.h.
const (
	exDataErr  = 65 // the message is bad
	exTempFail = 75 // try later
)

// The delay after exTempFail, and the pause after a failed start, double each
// time.
const (
	firstLaterDelay   = time.Minute
	firstStartPause   = 100 * time.Millisecond
	longestStartPause = 30 * time.Second
)

// A command is the handler of `work`: it runs one process tree per message.
type command struct {
	store    queue.Store
	template supervise.Command
	env      []string // variables that are the same for every message
	location string   // of the store, which follow-ups must name too
	result   string   // format of the result; empty: none
	kinds    []string // that the command handles; none: all
	log      *slog.Logger

	claiming context.Context         // ends when the drain begins
	shutdown context.CancelCauseFunc // ends claiming
	drain    time.Duration

	maxDelay     time.Duration // after exTempFail
	mustStart    bool          // a failed start ends the worker
	failedStarts atomic.Uint64 // since the last successful one

	socketDirs  []string // where an attempt may put its socket for steps
	warnNoSteps sync.Once

	running sync.WaitGroup
	active  sync.Map // message ID → channel closed when its tree has ended
}

func (c *command) handle(ctx context.Context, m *worker.Job[json.RawMessage]) error {
	if len(c.kinds) > 0 && !slices.Contains(c.kinds, m.Kind) {
		return clierr.Wrapf(worker.ErrUnknownKind, "--kind does not list %q", m.Kind)
	}
	c.running.Add(1)
	defer c.running.Done()
	defer c.lock(m.Receipt.ID)()
	if ctx.Err() != nil || c.claiming.Err() != nil {
		return stopped(ctx)
	}
	log := c.log.With("queue", m.Receipt.Queue, "id", m.Receipt.ID)
	var stdout resultBuffer
	added := &followUps{job: m, store: c.location}
	end, err := c.run(ctx, m.Delivery, &stdout, added, log)
	if text := end.LoaderError(); text != "" {
		err = errors.New(text)
	}
	if err != nil {
		return c.notStarted(ctx, fmt.Errorf("the command was not started: %w", err))
	}
	c.failedStarts.Store(0)
	outputLost := end.StdoutError != "" && c.template.NeedStdout
	if outputLost {
		err := fmt.Errorf("the command's output was lost, so its message was not acked: %s", end.StdoutError)
		c.shutdown(clierr.With(err, clierr.Details{External: true}))
	}
	switch {
	case end.TimedOut:
		return commandError("timed out: ", end)
	case end.Interrupted && (c.claiming.Err() != nil || ctx.Err() != nil):
		return stopped(ctx)
	case end.Interrupted:
		return commandError("interrupted: ", end)
	case end.Status.ExitStatus() == exDataErr:
		return worker.Fail(commandError("", end))
	case end.Status.ExitStatus() == exTempFail:
		pause, invalid := requestedPause(end.StderrTail)
		if invalid != nil {
			log.Warn("the command gave no valid length for its pause", "error", invalid)
		}
		// Only the history keeps this text, so the end of stderr must fit there.
		reason := describeEnd("", end, rules.MaxAttemptErrorBytes)
		if pause != nil {
			return clierr.Wrapf(pause, "%s", reason)
		}
		return clierr.Wrapf(worker.Snooze(c.laterDelay(ctx, m.Delivery)), "%s", reason)
	case end.Status != 0:
		return commandError("", end)
	case outputLost, c.result != "" && end.StdoutError != "":
		return clierr.Wrapf(worker.Snooze(0), "the command's output was lost: %s", end.StdoutError)
	case added.refusal() != nil:
		return fmt.Errorf("the command succeeded, but a follow-up was refused: %w", added.refusal())
	case c.result != "":
		result, err := stdout.value(c.result)
		if err != nil {
			return worker.Fail(fmt.Errorf("the command succeeded, but its output is not a valid --save-result: %w", err))
		}
		return m.SetResult(result)
	}
	return nil
}

// laterDelay returns the delay after exTempFail. It doubles with each such exit
// since the checkpoint last changed. A job can save a checkpoint without its
// worker, so only the store knows whether this attempt has reset the count.
func (c *command) laterDelay(ctx context.Context, d queue.Delivery) time.Duration {
	snoozes := d.Snoozes
	if snoozes > 0 {
		// After an error the delay is merely longer than it need be.
		if e, err := c.store.Show(ctx, d.Receipt.Ref()); err == nil {
			snoozes = e.Snoozes
		}
	}
	return rules.Doubled(firstLaterDelay, c.maxDelay, snoozes)
}

// notStarted handles a command that could not be started. The message is not at
// fault and another worker may be able to run it. The next message would fare no
// better, so the worker either ends or keeps the slot idle for a while.
func (c *command) notStarted(ctx context.Context, err error) error {
	if c.mustStart {
		c.shutdown(clierr.With(err, clierr.Details{External: true}))
		return clierr.Wrapf(worker.Snooze(0), "%v", err)
	}
	earlier := c.failedStarts.Add(1) - 1
	select {
	case <-time.After(rules.Doubled(firstStartPause, longestStartPause, earlier)):
	case <-ctx.Done():
	case <-c.claiming.Done():
	}
	return clierr.Wrapf(worker.ErrUnknownKind, "%v", err)
}

// stopped returns the message without counting a failure, and gives the log the
// reason: a cancellation, a lost lease or a shutdown.
func stopped(ctx context.Context) error {
	return clierr.Wrapf(worker.Snooze(0), "%v", cmp.Or(context.Cause(ctx), worker.ErrDraining))
}

// lock waits until no tree is running for id. After a lost lease, another slot
// can claim the message while the old tree is still in its grace period.
func (c *command) lock(id string) (unlock func()) {
	done := make(chan struct{})
	for {
		other, taken := c.active.LoadOrStore(id, done)
		if !taken {
			return func() { c.active.Delete(id); close(done) }
		}
		<-other.(chan struct{})
	}
}

func (c *command) run(ctx context.Context, d queue.Delivery, result io.Writer, added *followUps, log *slog.Logger) (supervise.Result, error) {
	cmd, r := c.template, d.Receipt
	cmd.Stdin = d.Payload
	if c.result != "" {
		pipe, flush, err := asFile(result)
		if err != nil {
			return supervise.Result{}, err
		}
		defer flush()
		cmd.Stdout = pipe
	}
	headers := "{}"
	if d.Headers != nil {
		headers = string(display.JSON(d.Headers))
	}
	// stopping ends before the job gets a signal, so that no step that was cut
	// short is saved.
	stopping, stopSteps := context.WithCancel(ctx)
	if cmd.Timeout > 0 {
		defer time.AfterFunc(cmd.Timeout, stopSteps).Stop()
	}
	steps := "" // hides the variable of an outer worker
	if server, err := serveSteps(stopping, c.socketDirs, added); err != nil {
		c.warnNoSteps.Do(func() { log.Warn(`the job cannot use "holdfast step" or follow-ups`, "error", err) })
	} else {
		steps = server.variable()
		defer server.close()
	}
	defer stopSteps()
	cmd.Env = append([]string{
		"HOLDFAST_QUEUE=" + r.Queue, "HOLDFAST_ID=" + r.ID, "HOLDFAST_KEY=" + d.Key, "HOLDFAST_GROUP=" + d.Group,
		fmt.Sprint("HOLDFAST_ATTEMPT=", r.Attempt), fmt.Sprint("HOLDFAST_FENCE=", d.Fence), "HOLDFAST_RECEIPT=" + r.String(),
		"HOLDFAST_GENERATION=" + r.Generation, "HOLDFAST_KIND=" + d.Kind, "HOLDFAST_HEADERS=" + headers, fmt.Sprint("HOLDFAST_CHILDREN=", d.Children),
		"HOLDFAST_CHECKPOINT=" + string(d.Checkpoint), stepsVariable + "=" + steps,
	}, c.env...)
	cmd.OnLinger = func() { log.Warn("the command exited; waiting for its background processes") }
	p, err := supervise.Start(cmd)
	if err != nil {
		return supervise.Result{}, err
	}
	defer context.AfterFunc(c.claiming, func() {
		time.AfterFunc(c.drain, func() {
			stopSteps()
			p.Stop()
			time.AfterFunc(cmd.Grace, p.Kill)
		})
	})()
	defer context.AfterFunc(ctx, func() {
		p.Stop()
		if errors.Is(context.Cause(ctx), worker.ErrDraining) {
			// The store has failed. The worker releases the message in a second.
			time.AfterFunc(time.Second/2, p.Kill)
		}
	})()
	return p.Wait()
}

// commandError returns the last error for a command that has failed. The history
// keeps only the start of an error, so a long one begins with the line of stderr
// that says what went wrong.
func commandError(prefix string, end supervise.Result) error {
	text := describeEnd(prefix, end, rules.MaxErrorBytes)
	if len(text) <= rules.MaxAttemptErrorBytes || !strings.Contains(text, "\n") {
		return errors.New(text)
	}
	const separator = "\n" + ops.OutputFollows + "\n"
	headline := ops.Headline(text)
	room := rules.MaxAttemptErrorBytes - len(separator)
	headline = strings.ToValidUTF8(headline[:min(len(headline), room)], "")
	return errors.New(withStderr(headline, separator, end, rules.MaxErrorBytes))
}

// describeEnd says how a command ended, followed by as much of the end of its
// stderr as fits in limit bytes.
func describeEnd(prefix string, end supervise.Result, limit int) string {
	text := fmt.Sprintf("%sexit status %d", prefix, end.Status.ExitStatus())
	if end.Status.Signaled() {
		text = fmt.Sprintf("%sended by signal %d (%[2]v)", prefix, end.Status.Signal())
	}
	return withStderr(text, ": ", end, limit)
}

// withStderr appends separator and the end of a command's stderr to text, within
// limit bytes. It returns text alone if stderr is blank.
func withStderr(text, separator string, end supervise.Result, limit int) string {
	tail := strings.TrimSpace(strings.ToValidUTF8(end.StderrTail, "\uFFFD"))
	if tail == "" {
		return text
	}
	text += separator
	excess := max(0, len(text)+len(tail)-limit)
	return text + strings.ToValidUTF8(tail[excess:], "")
}
