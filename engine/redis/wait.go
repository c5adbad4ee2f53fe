package redis

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"example.com/holdfast/engine/redis/internal/conn"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

// Each commit publishes the queues that it changed to conn.Events, separated by
// spaces and each after one of these marks.
const (
	hasWork = "+" // the queue has a ready or scheduled message
	noWork  = "="
)

// pollUnannounced is how often a waiter checks for a change that has no notification.
const pollUnannounced = time.Second

// The other topics are those of lua/wake.lua. The empty name stands for any queue.
func (r *runner) dueTopic(name string) string         { return r.id + " due " + name + " " }
func (r *runner) interruptedTopic(name string) string { return r.id + " interrupted " + name }
func (r *runner) endedTopic(generation string) string { return r.id + " ended " + generation }

// notificationFilter returns a filter for the notifications about the named queues, or
// about any, that have one of the marks.
func notificationFilter(names []string, marks string) func(string) bool {
	names = slices.Sorted(slices.Values(names))
	return func(message string) bool {
		for event := range strings.FieldsSeq(message) {
			if _, named := slices.BinarySearch(names, event[1:]); (named || len(names) == 0) && strings.Contains(marks, event[:1]) {
				return true
			}
		}
		return false
	}
}

// Wait implements queue.Store. It returns a snapshot only when the required
// replicas have it.
func (s operations) Wait(ctx context.Context, o queue.WaitOptions) (queue.Status, error) {
	if err := cmp.Or(validate.WaitOptions(o), checkQueues(o.Queues)); err != nil {
		return queue.Status{}, err
	}
	marks := noWork
	if o.Message != "" || o.IgnoreScheduled {
		marks += hasWork
	}
	var last scanStep
	err := s.r.conn.Wait(ctx, []string{conn.Events}, notificationFilter(o.Queues, marks), func() (done bool, _ time.Duration, err error) {
		// Read the other queues only when the one that was busy is complete.
		if last.Found != "" {
			one := o
			one.Queues = []string{last.Found}
			last, err = s.r.scan(ctx, "complete", one, false)
		}
		for err == nil && last.Found == "" && !done {
			last, err = s.r.scan(ctx, "complete", o, true)
			// An ignored message may have come due between two steps.
			done = last.Found == "" && (last.Next == 0 || last.Next > last.Now)
		}
		return done, 0, err
	})
	if err != nil {
		return queue.Status{}, err
	}
	return last.Status, nil
}

// dueOptions is the argument of the script's call due.
type dueOptions struct {
	Queues []string
	Seat   string
}

// WaitDue implements queue.Store. A message wakes about one waiting call among
// all handles. If that call is not followed by a claim, another one is woken.
func (s operations) WaitDue(ctx context.Context, queues ...string) error {
	if err := checkQueues(queues); err != nil {
		return err
	}
	var lines []string
	for _, name := range queues {
		lines = append(lines, s.r.dueTopic(name))
	}
	if len(queues) == 0 {
		lines = append(lines, s.r.dueTopic(""))
	}
	return s.r.conn.WaitInLine(ctx, lines, func(seat string) (done bool, again time.Duration, _ error) {
		all, err := s.r.scan(ctx, "due", dueOptions{queues, seat}, false)
		if all.Next != 0 {
			again = max(time.UnixMilli(all.Next).Sub(time.UnixMilli(all.Now)), time.Millisecond)
		}
		return all.Found != "", again, err
	})
}

// handOver notifies other waiters about the work and the times of the lines. If
// it fails, their polls find the work.
func (r *runner) handOver(ctx context.Context, lines []string) {
	names := make([]string, len(lines))
	for i, line := range lines {
		names[i] = strings.Split(line, " ")[2]
	}
	// A script that only reads may not publish.
	notifications, _ := query[[]struct{ Channel, Message string }](ctx, r, "handOver", names)
	for _, n := range notifications {
		if r.conn.Publish(ctx, n.Channel, n.Message) != nil {
			return
		}
	}
}

// NextDue implements queue.Store.
func (s operations) NextDue(ctx context.Context, queues ...string) (queue.Due, error) {
	if err := checkQueues(queues); err != nil {
		return queue.Due{}, err
	}
	all, err := s.r.scan(ctx, "due", dueOptions{Queues: queues}, false)
	if err != nil || all.Found != "" {
		return queue.Due{Ready: all.Found != ""}, err
	}
	return core.DueAt(all.Now, all.Next, all.Claimable), nil
}

// WaitOutcome implements queue.Store. It returns an outcome only when the
// required replicas have it.
func (s operations) WaitOutcome(ctx context.Context, ref queue.Ref) (queue.Outcome, error) {
	out, err := core.PrepareWait(ctx, s.Client, ref)
	if err != nil || out.State == queue.Unknown {
		return out, err
	}
	ref = out.Ref
	err = s.r.conn.Wait(ctx, []string{s.r.endedTopic(ref.Generation)}, nil, func() (done bool, again time.Duration, err error) {
		if out.State.Live() {
			out, again, err = s.r.watchOutcome(ctx, ref)
		}
		if err == nil && !out.State.Live() { // only now, because a confirmed read may write
			err = s.r.read(ctx, core.Call{Name: "outcome", Args: []any{ref}, Result: &out}, true)
		}
		return !out.State.Live(), again, err
	})
	if err != nil {
		return queue.Outcome{}, err
	}
	return out, nil
}

// watchOutcome returns an outcome, and when to check again if no notification
// comes. It ends the late messages that the outcome may depend on.
func (r *runner) watchOutcome(ctx context.Context, ref queue.Ref) (_ queue.Outcome, again time.Duration, _ error) {
	w, err := query[struct {
		Outcome     queue.Outcome
		Now, Expiry int64
		Announced   bool
	}](ctx, r, "watchOutcome", ref)
	switch {
	case w.Expiry > w.Now:
		again = time.UnixMilli(w.Expiry).Sub(time.UnixMilli(w.Now))
	case w.Expiry != 0:
		var swept bool
		swept, err = core.ExpireLate(ctx, r)
		if swept {
			again = time.Millisecond
		}
	}
	if !w.Announced {
		again = min(cmp.Or(again, pollUnannounced), pollUnannounced)
	}
	return w.Outcome, again, err
}

// WaitCancelled implements queue.Store. It takes up to a second to notice a claim
// that was settled with its own receipt.
func (s operations) WaitCancelled(ctx context.Context, receipts ...queue.Receipt) (out []queue.Receipt, err error) {
	if err := core.CheckReceipts(receipts); err != nil {
		return nil, err
	}
	var topics []string
	generations := map[string]bool{"*": true} // which stands for all of a queue
	for _, r := range receipts {
		topics = append(topics, s.r.interruptedTopic(r.Queue))
		generations[r.Generation] = true
	}
	match := func(message string) bool {
		return slices.ContainsFunc(strings.Fields(message), func(g string) bool { return generations[g] })
	}
	err = s.r.conn.Wait(ctx, topics, match, func() (done bool, again time.Duration, err error) {
		out, err = query[[]queue.Receipt](ctx, s.r, "interrupted", receipts)
		return out != nil, pollUnannounced, err
	})
	return out, err
}
