package history

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"example.com/holdfast/queue"
)

// refusals lists the errors that the model predicts.
var refusals = []error{
	queue.ErrDuplicate, queue.ErrStale, queue.ErrGone, queue.ErrFailedExists, queue.ErrNotFailed,
	queue.ErrNotFound, queue.ErrLeased, queue.ErrInFlight, queue.ErrWaiting, queue.ErrChildLost, queue.ErrFlowFailed,
	queue.ErrQueueFull, queue.ErrMigrated,
}

// Perform runs a step on a store. Errors that the model predicts become part of
// the Result. Any other error, or a corrupt payload, is returned as an error.
func Perform(ctx context.Context, s queue.Store, st Step) (Result, error) {
	a, err := perform(ctx, s, st)
	for _, refusal := range refusals {
		if errors.Is(err, refusal) {
			return refusedWith(err, refusal), nil
		}
	}
	return a, err
}

func refusedWith(err, refusal error) Result {
	a := Result{Refused: refusal.Error()}
	var batch *queue.BatchError
	var update *queue.UpdateError
	var lost *queue.LostError
	if errors.As(err, &batch) {
		for _, r := range batch.Refused {
			a.At = append(a.At, r.Index)
		}
	}
	if errors.As(err, &update) {
		a.At = append(a.At, update.Index)
	}
	if errors.As(err, &lost) {
		a.Current = lost.Current
	}
	if root, ok := errors.AsType[*queue.FailedFlowError](err); ok && a.At == nil {
		a.Outcomes = []Fate{{Ref: root.Root, State: queue.Failed, Failed: root.FailedName, Space: root.Namespace}}
	}
	return a
}

func perform(ctx context.Context, s queue.Store, st Step) (a Result, err error) {
	var r queue.Receipt
	if st.Receipt != "" {
		r, err = queue.ParseReceipt(st.Receipt)
		if err != nil {
			return a, err
		}
	}
	switch st.Op {
	case Enqueue:
		return enqueue(ctx, s, st)
	case Load:
		d, err := s.Load(ctx, st.Queue, st.IDs[0], queue.LoadOptions{Lease: leaseOf(st), WithoutHolder: st.Holder == ""})
		if err != nil {
			return a, err
		}
		return a, a.deliver(d)
	case Fail:
		a.Failed, err = s.Fail(ctx, r, queue.FailOptions{Error: st.Error, As: st.As})
	case Claim, Ack, Release, Retry, Extend, EnqueueFlow, Cancel, RunNow, FreeUnique:
		var out queue.Applied
		out, err = single(ctx, s, st, r)
		if err == nil {
			a, err = outcome(st, out)
		}
	case Migrate:
		err = s.Migrate(ctx, r, func(old []byte) (_ []byte, err error) {
			a.Replaced, err = contentOf(r.ID, old, nil)
			return Payload(r.ID, st.Version), err
		})
	case SaveCheckpoint:
		err = s.SaveCheckpoint(ctx, r, []byte(checkpointOf(st)))
	case Reap:
		return reap(ctx, s, st, r)
	case Reprocess:
		o := queue.ReprocessOptions{WithoutChildren: st.WithoutChildren, FromStart: st.FromStart}
		_, err = s.Update(ctx, queue.ReprocessChange{Ref: refOf(st), Options: o})
		if refused, ok := errors.AsType[*queue.UpdateError](err); ok && !errors.Is(err, queue.ErrUncertain) {
			err = refused.Err
		}
	case Purge:
		err = s.Purge(ctx, refOf(st))
	case Clear:
		a.Count, err = s.Clear(ctx, st.Queue, queue.ClearOptions{Leased: st.Leased})
	case DeleteQueue:
		a.Count, err = s.DeleteQueue(ctx, st.Queue)
	case Pause:
		err = s.Pause(ctx, st.Queue, queue.PauseOptions{Group: st.Group, For: st.Delay})
	case Resume:
		err = s.Resume(ctx, st.Queue, queue.ResumeOptions{Group: st.Group})
	case Namespace:
		err = s.Configure(ctx, st.Queue, queue.ConfigureOptions{FailedNamespace: new(st.Space)})
	case Configure:
		err = s.Configure(ctx, st.Queue, st.Settings)
	case SetPeriodic:
		var next time.Time
		next, err = s.SetPeriodic(ctx, periodicOf(st))
		a.Until = millis(next)
	case RunPeriodic:
		var e queue.Enqueued
		e, err = s.RunPeriodic(ctx, st.Queue, st.Schedule.Name)
		if err == nil {
			a.accept(e)
		}
	case DeletePeriodic:
		err = s.DeletePeriodic(ctx, st.Queue, st.Schedule.Name)
	case FirePeriodic:
		_, err = s.FirePeriodic(ctx)
	case Update:
		return update(ctx, s, st)
	default:
		return read(ctx, s, st)
	}
	return a, err
}

func enqueue(ctx context.Context, s queue.Store, st Step) (a Result, err error) {
	ms := messages(st)
	es := make([]queue.Enqueued, 1)
	if len(ms) == 1 {
		es[0], err = s.Enqueue(ctx, st.Queue, ms[0])
	} else {
		es, err = s.EnqueueBatch(ctx, st.Queue, ms)
	}
	if err != nil {
		return a, err
	}
	a.accept(es...)
	return a, nil
}

func messages(st Step) []queue.Message {
	var ms []queue.Message
	for i, id := range st.IDs {
		m := queue.Message{
			ID: id, Payload: Payload(id, 0), Key: nth(st.Keys, i), Group: st.Group, Delay: st.Delay, TTL: st.TTL, IfExists: st.IfExists,
			Unique: nth(st.Uniques, i), Priority: st.Priority, Retention: st.Retention,
		}
		if m.Unique != "" {
			m.UniqueFor = st.UniqueFor
		}
		if st.NotBefore != 0 {
			m.NotBefore = time.UnixMilli(st.NotBefore)
		}
		ms = append(ms, m)
	}
	return ms
}

// cronFormat is the cron expression for Schedule.Minutes.
const cronFormat = "*/%d * * * *"

func periodicOf(st Step) queue.Periodic {
	s := st.Schedule
	p := queue.Periodic{
		Queue: st.Queue, Name: s.Name, Every: s.Every, SkipMissed: s.SkipMissed, KeepAll: s.KeepAll,
		Message: queue.Message{ID: s.ID, Payload: Payload(s.Name, 0), Key: s.Key, Priority: s.Priority, TTL: s.TTL},
	}
	if s.Minutes != 0 {
		p.Cron = fmt.Sprintf(cronFormat, s.Minutes)
		p.Zone = "UTC"
	}
	return p
}

// accept adds enqueue results. A kept message may report any revision in which
// it was live, so that revision is ignored.
func (a *Result) accept(es ...queue.Enqueued) {
	for _, e := range es {
		a.Refs = append(a.Refs, e.Ref())
		a.Kept = append(a.Kept, e.Kept)
		if e.Kept && !e.State.Live() {
			a.Ended = append(a.Ended, e.State)
		}
		if !e.Kept {
			a.Revision = e.Revision
		}
	}
}

func (a *Result) deliver(ds ...queue.Delivery) error {
	for _, d := range ds {
		content, err := contentOf(d.Receipt.ID, d.Payload, d.Checkpoint)
		if err != nil {
			return fmt.Errorf("%s: %w", d.Receipt, err)
		}
		a.Deliveries = append(a.Deliveries, Delivered{
			Receipt: d.Receipt.String(), Content: content, Children: d.Children, Key: d.Key, Group: d.Group, Fence: d.Fence,
			Deadline: millis(d.Deadline), EnqueuedAt: millis(d.EnqueuedAt),
			Error: errorText(d.Error), Failures: d.Failures, Expiries: d.Expiries, UncountedExpiries: d.UncountedExpiries,
			EarlierFailures: d.EarlierFailures, Snoozes: d.Snoozes,
		})
	}
	return nil
}

func reap(ctx context.Context, s queue.Store, st Step, r queue.Receipt) (a Result, err error) {
	o := queue.ReapOptions{Queues: st.Queues, Limit: st.N, MaxExpiries: st.Most}
	if st.Receipt != "" {
		o.Receipt = &r
	}
	out, err := s.Reap(ctx, o)
	for _, x := range out {
		a.Reaped = append(a.Reaped, Reaped{x.Queue, x.ID, x.Attempt, x.Cause, x.Expiries, x.FailedName, x.Cancelled})
	}
	return a, err
}

// errorText removes the details from the last error of a parent that failed
// because of a child. The contract does not say which child it names.
func errorText(text string) string {
	if before, _, found := strings.Cut(text, childError+" "); found {
		return before + childError
	}
	return text
}

// leaseOf converts a step's lease to an option value.
func leaseOf(st Step) time.Duration {
	if st.Lease == 0 {
		return queue.NoDeadline
	}
	return st.Lease
}

func millis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}
