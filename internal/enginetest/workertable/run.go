package workertable

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

// Queue is the queue of every scenario.
const Queue = "q"

// A Worker adapts one kind of worker to the table.
type Worker interface {
	// Start starts a worker on Queue. The options are named after the flags of
	// "holdfast work".
	Start(options map[string]string) error

	// Stop shuts the worker down gracefully, and waits until it has ended.
	Stop() error

	// SetJob sets the actions of the next attempt, and forgets the earlier job's
	// effects.
	SetJob(actions []Action) error

	// Effects lists what the job has done so far: the name of each step that has
	// started, "read:VALUE" for read-checkpoint, and then [Waiting].
	Effects() []string

	// Log returns what the worker has logged.
	Log() string
}

// Waiting is the effect of a job that has begun to hang or to crash.
const Waiting = "waiting"

// patience limits each wait for the worker. Only a failing scenario reaches it.
const patience = time.Minute

// A runner holds the state of one scenario. The worker runs undisturbed in the
// background. The queue's rate limit keeps it in step with the scenario: each
// attempt raises the limit by one claim.
type runner struct {
	ctx      context.Context
	store    queue.Store
	worker   Worker
	features []string

	options  map[string]string
	running  bool
	claims   int               // allowed so far
	attempts map[string]uint64 // allowed so far, by message ID
}

// Run runs the scenario on an empty store, and returns the first difference from
// the table. It stops the worker before it returns.
func (s Scenario) Run(ctx context.Context, store queue.Store, w Worker) (err error) {
	r := &runner{ctx: ctx, store: store, worker: w, features: s.features, attempts: map[string]uint64{}}
	defer func() { err = errors.Join(err, r.stop()) }()
	if err := store.Configure(ctx, Queue, queue.ConfigureOptions{Retention: new(24 * time.Hour)}); err != nil {
		return err
	}
	for _, l := range s.lines {
		if err := r.do(l); err != nil {
			return fmt.Errorf("worker-scenarios.txt:%d: %w\nthe worker's log:\n%s", l.number, err, w.Log())
		}
	}
	return nil
}

func (r *runner) do(l line) error {
	var first string
	if len(l.words) > 0 {
		first = l.words[0]
	}
	ref := queue.Ref{Queue: Queue, ID: first}
	switch l.verb {
	case "options":
		r.options = fields(l.words)
		return nil
	case "cap":
		limit, err := strconv.Atoi(first)
		if err != nil {
			return err
		}
		return r.store.Configure(r.ctx, Queue, queue.ConfigureOptions{MaxPending: &limit})
	case "enqueue":
		return r.enqueue(l)
	case "attempt":
		return r.repeatAttempt(ref, l)
	case "reprocess":
		return r.store.Reprocess(r.ctx, ref)
	case "resume":
		return r.store.Resume(r.ctx, Queue, queue.ResumeOptions{Group: first})
	case "wait":
		if !slices.Contains(r.features, "clock") {
			return errors.New(`a scenario that waits needs the feature "clock"`)
		}
		length, err := time.ParseDuration(first)
		time.Sleep(length)
		return err
	case "message":
		return r.checkMessage(ref, l.words[1:])
	case "queue":
		return r.checkQueue(l.words)
	}
	return fmt.Errorf("unknown verb %q", l.verb)
}

// Message converts the words "ID NAME=VALUE..." to a message.
func Message(words []string) (queue.Message, error) {
	in := json.NewDecoder(bytes.NewReader(Envelope(words)))
	in.DisallowUnknownFields()
	var form wire.Message
	if err := in.Decode(&form); err != nil {
		return queue.Message{}, err
	}
	return form.Value()
}

func (r *runner) enqueue(l line) error {
	m, err := Message(l.words)
	if err != nil {
		return err
	}
	got := "added"
	switch done, err := r.store.Enqueue(r.ctx, Queue, m); {
	case errors.Is(err, queue.ErrDuplicate), errors.Is(err, queue.ErrQueueFull):
		got = "refused"
	case err != nil:
		return err
	case done.Kept:
		got = "kept"
	}
	if want := append(l.want, "added")[0]; got != want {
		return fmt.Errorf("the message was %s, want %s", got, want)
	}
	return nil
}

func (r *runner) repeatAttempt(ref queue.Ref, l line) error {
	given := fields(l.words[1:])
	times, err := strconv.Atoi(cmp.Or(given["times"], "1"))
	if err != nil {
		return err
	}
	for range times {
		if err := r.attempt(ref, l.job, given["interrupt"]); err != nil {
			return err
		}
		attempts := fmt.Sprint("attempts=", r.attempts[ref.ID]) // shows that it was this message
		if err := r.checkMessage(ref, slices.Concat([]string{attempts}, l.want)); err != nil {
			return err
		}
	}
	return nil
}

// attempt lets the worker claim one message, and waits until that attempt has
// ended. It first ends any delay of ref, the message that should be next.
func (r *runner) attempt(ref queue.Ref, job []Action, interrupt string) error {
	if err := r.worker.SetJob(job); err != nil {
		return err
	}
	e, err := r.store.Show(r.ctx, ref)
	if err != nil {
		return err
	}
	if e.State == queue.Scheduled {
		if _, err := r.store.Update(r.ctx, queue.RunNowChange{Ref: ref}); err != nil {
			return err
		}
	}
	r.claims++
	r.attempts[ref.ID]++
	rate := queue.Rate{Count: r.claims, Per: 24 * time.Hour}
	if err := r.store.Configure(r.ctx, Queue, queue.ConfigureOptions{Rate: &rate}); err != nil {
		return err
	}
	if err := r.start(); err != nil {
		return err
	}
	if slices.Contains(job[len(job)-1], "crash") {
		interrupt = "crash"
	}
	if interrupt != "" {
		if err := r.interrupt(ref, interrupt); err != nil {
			return err
		}
	}
	return until("the end of the attempt", func() (bool, error) {
		q, err := r.status()
		return q.Counters.Claimed >= uint64(r.claims) && q.Processing == 0, err
	})
}

// interrupt waits until the job hangs or crashes, and then acts on it.
func (r *runner) interrupt(ref queue.Ref, how string) error {
	waiting := func() (bool, error) { return slices.Contains(r.worker.Effects(), Waiting), nil }
	if err := until("the job to hang or crash", waiting); err != nil {
		return err
	}
	switch how {
	case "stop":
		return r.stop()
	case "cancel":
		_, err := r.store.Cancel(r.ctx, ref)
		return err
	case "crash":
		return r.restart(ref)
	}
	return fmt.Errorf("unknown interruption %q", how)
}

// restart replaces a crashed worker. It shortens the lease of ref, which the new
// worker has to reap.
func (r *runner) restart(ref queue.Ref) error {
	if r.stop() == nil {
		return errors.New("the worker has not crashed")
	}
	e, err := r.store.Show(r.ctx, ref)
	if err != nil {
		return err
	}
	if _, err := r.store.Extend(r.ctx, e.Receipt, time.Millisecond); err != nil {
		return err
	}
	err = until("the end of the lease", func() (bool, error) {
		q, err := r.status()
		return q.Overdue > 0, err
	})
	if err != nil {
		return err
	}
	return r.start()
}

func (r *runner) start() error {
	if r.running {
		return nil
	}
	err := r.worker.Start(r.options)
	r.running = err == nil
	return err
}

func (r *runner) stop() error {
	if !r.running {
		return nil
	}
	r.running = false
	return r.worker.Stop()
}

func (r *runner) status() (queue.QueueStatus, error) {
	status, err := r.store.Status(r.ctx, queue.StatusOptions{Queues: []string{Queue}})
	return status.Queues[Queue], err
}

// until polls done, at growing intervals.
func until(what string, done func() (bool, error)) error {
	for began := time.Now(); time.Since(began) < patience; {
		if ok, err := done(); ok || err != nil {
			return err
		}
		time.Sleep(2*time.Millisecond + time.Since(began)/4)
	}
	return errors.New("timed out waiting for " + what)
}
