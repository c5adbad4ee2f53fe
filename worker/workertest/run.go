package workertest

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

const defaultMaxAttempts = 1000

// A run takes one world to its end, with at most one crash.
type run struct {
	store   *memory.Store
	clock   atomic.Int64 // Unix milliseconds
	crashAt func(position int, p point) bool
	ended   chan struct{} // closed after the check; releases the stopped goroutines

	mu       sync.Mutex // guards what follows, and the fields of the attempts
	attempts []*attempt
	messages []*message
	points   []point // reached so far
	crashed  *point
}

// A message is what a run knows about one message that it has claimed.
type message struct {
	ref         queue.Ref
	number      int // from 1
	checkpoints int // saved by the handler itself
}

func newRun(crashAt func(int, point) bool) *run {
	r := &run{crashAt: crashAt, ended: make(chan struct{})}
	r.clock.Store(time.Now().UnixMilli())
	r.store = memory.New(&memory.Options{Now: r.now})
	return r
}

func (r *run) now() time.Time { return time.UnixMilli(r.clock.Load()) }

// play creates a world, runs its job to the end and checks it.
func play[T any](ctx context.Context, r *run, newWorld func(queue.Store, func() time.Time) World[T]) error {
	defer r.end()
	w := newWorld(watchedStore{r.store, r}, r.now)
	if w.Start == nil || w.Check == nil {
		return fmt.Errorf("the world needs both Start and Check: %w", queue.ErrInvalid)
	}
	name := cmp.Or(w.Queue, "test")
	w.Enqueue.ID = cmp.Or(w.Enqueue.ID, "job")
	w.Enqueue.Retention = cmp.Or(w.Enqueue.Retention, rules.MaxLease)
	job, err := queue.New[T](r.store, name).Enqueue(ctx, w.Value, w.Enqueue)
	if err != nil {
		return fmt.Errorf("the job cannot be enqueued: %w", err)
	}

	handler := w.Start()
	for count := 0; ; count++ {
		d, found, err := r.claim(ctx, name)
		if err != nil {
			return err
		}
		if !found {
			break
		}
		if count >= cmp.Or(w.MaxAttempts, defaultMaxAttempts) {
			return fmt.Errorf("the job has not finished after %d attempts; raise World.MaxAttempts if it needs more", count)
		}
		h := handler
		runAttempt := func(ctx context.Context, host worker.Host) (worker.Settlement, error) {
			return worker.RunAttempt(ctx, host, d, h, w.Options)
		}
		crashed, err := r.newAttempt(d).perform(ctx, w.Options.Retry.MaxExpiries, runAttempt)
		if err != nil {
			return err
		}
		if crashed {
			handler = w.Start()
		}
	}

	failed, found, err := r.first(ctx, name, queue.Failed)
	if err != nil {
		return err
	}
	if found && !w.MayFail {
		return fmt.Errorf("message %q failed (set World.MayFail to allow that): %s", failed.ID, failed.Error)
	}
	outcome, err := r.store.Outcome(ctx, job.Ref())
	if err != nil {
		return err
	}
	if err := w.Check(outcome); err != nil {
		return fmt.Errorf("the check failed: %w", err)
	}
	return nil
}

// maxClockMoves limits how often claim moves the clock for one message. Only a
// schedule that keeps ticking beside a blocked message gets that far.
const maxClockMoves = 1000

// claim moves the clock until a message is due, and claims it. It finds none if
// the queue has no live message.
func (r *run) claim(ctx context.Context, name string) (_ queue.Delivery, found bool, _ error) {
	for moves := 0; ; moves++ {
		if _, err := r.store.Reap(ctx, queue.ReapOptions{}); err != nil {
			return queue.Delivery{}, false, err
		}
		waiting, found, err := r.first(ctx, name, queue.Live)
		if err != nil || !found {
			return queue.Delivery{}, false, err
		}
		claimed, err := r.store.Claim(ctx, name, queue.ClaimOptions{Max: 1})
		if err != nil {
			return queue.Delivery{}, false, err
		}
		if len(claimed.Deliveries) > 0 {
			return claimed.Deliveries[0], true, nil
		}
		due, err := r.store.NextDue(ctx, name)
		if err != nil {
			return queue.Delivery{}, false, err
		}
		if due.Next.IsZero() && !due.Ready || moves == maxClockMoves {
			return queue.Delivery{}, false, fmt.Errorf("the job cannot finish, because message %q never becomes due; "+
				"its queue may be paused, or it may wait for children in another queue", waiting.ID)
		}
		r.clock.Store(max(due.Next.UnixMilli(), r.clock.Load()+1))
		r.store.Recheck()
	}
}

// first returns a message of a queue that is in a state.
func (r *run) first(ctx context.Context, name string, state queue.State) (_ queue.Entry, found bool, _ error) {
	page, err := r.store.List(ctx, name, queue.ListOptions{State: state, Limit: 1})
	if err != nil || len(page.Entries) == 0 {
		return queue.Entry{}, false, err
	}
	return page.Entries[0], true, nil
}

func (r *run) newAttempt(d queue.Delivery) *attempt {
	r.mu.Lock()
	defer r.mu.Unlock()
	ref := d.Receipt.Ref()
	at := slices.IndexFunc(r.messages, func(m *message) bool { return m.ref == ref })
	if at < 0 {
		at = len(r.messages)
		r.messages = append(r.messages, &message{ref: ref, number: at + 1})
	}
	steps, _ := rules.DecodeSteps(d.Checkpoint) // none in the handler's own checkpoint
	a := &attempt{
		run: r, message: r.messages[at], receipt: d.Receipt, savedSteps: len(steps), unsaved: map[string]*unsavedStep{},
		died: make(chan struct{}), stepStopped: make(chan struct{}, 1), returned: make(chan struct{}),
	}
	r.attempts = append(r.attempts, a)
	return a
}

// end lets the goroutines of dead attempts return, and waits briefly for that, so
// that they do not run beside the next world.
func (r *run) end() {
	for _, a := range r.attempts {
		a.cancel(errCrashed)
	}
	close(r.ended)
	limit, cancel := context.WithTimeout(context.Background(), stopLimit)
	defer cancel()
	for _, a := range r.attempts {
		select {
		case <-a.returned:
		case <-limit.Done():
		}
	}
}

// How much of a run a report shows.
const (
	reportedAttempts = 8
	reportedEvents   = 6 // of each attempt
)

// explain returns the report of a failed run.
func (r *run) explain(which string, err error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	var lines []string
	for _, a := range r.attempts {
		who := fmt.Sprint("attempt ", a.receipt.Attempt)
		if len(r.messages) > 1 {
			who = fmt.Sprintf("message %d, %s", a.message.number, who)
		}
		lines = append(lines, who+": "+strings.Join(shorten(a.events, reportedEvents), "; "))
	}
	lines = slices.Insert(shorten(lines, reportedAttempts), 0, "")
	return fmt.Errorf("%s: %w%s", which, err, strings.Join(lines, "\n  "))
}

// shorten replaces the middle of a list that has more than most items.
func shorten(list []string, most int) []string {
	if len(list) <= most+1 {
		return slices.Clone(list)
	}
	gap := fmt.Sprintf("(%d more)", len(list)-most)
	return slices.Concat(list[:most/2], []string{gap}, list[len(list)-most/2:])
}

// A watchedStore is the store that a world gets. It makes points of the
// checkpoints that a handler saves itself.
type watchedStore struct {
	queue.Store
	run *run
}

func (s watchedStore) SaveCheckpoint(ctx context.Context, receipt queue.Receipt, checkpoint []byte) error {
	return s.run.ownCheckpoint(receipt, func() error { return s.Store.SaveCheckpoint(ctx, receipt, checkpoint) })
}

func (s watchedStore) Update(ctx context.Context, changes ...queue.Change) (applied []queue.Applied, err error) {
	for _, c := range changes {
		if c, ok := validate.Dereference(c).(queue.CheckpointChange); ok {
			err = s.run.ownCheckpoint(c.Receipt, func() error {
				applied, err = s.Store.Update(ctx, changes...)
				return err
			})
			return applied, err
		}
	}
	return s.Store.Update(ctx, changes...)
}

// ownCheckpoint calls save between two points of the attempt that has receipt.
func (r *run) ownCheckpoint(receipt queue.Receipt, save func() error) error {
	r.mu.Lock()
	at := slices.IndexFunc(r.attempts, func(a *attempt) bool { return a.receipt == receipt })
	if at < 0 {
		r.mu.Unlock()
		return save()
	}
	a := r.attempts[at]
	a.message.checkpoints++
	err := a.commit(save, fmt.Sprint("checkpoint ", a.message.checkpoints))
	r.mu.Unlock()
	return a.stopIfDead(err)
}
