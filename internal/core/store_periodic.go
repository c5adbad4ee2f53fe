package core

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"example.com/holdfast/internal/core/cron"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

const maxPeriodicName = 100 // leaves space for the time in an ID

func invalidField(field, reason string) error {
	return &queue.FieldError{Field: field, Reason: reason, Err: queue.ErrInvalid}
}

func (s *Client) checkPeriodic(p queue.Periodic) error {
	switch m := p.Message; {
	case len(p.Name) > maxPeriodicName || rules.CheckID(p.Name) != nil:
		return invalidField("Name", fmt.Sprintf("must be a valid ID of at most %d bytes", maxPeriodicName))
	case (p.Cron == "") == (p.Every == 0):
		return invalidField("Cron", "or Every must be set, but not both")
	case p.Cron == "" && (p.Every < time.Second || p.Every > rules.MaxLease || p.Every%time.Millisecond != 0):
		return invalidField("Every", fmt.Sprintf("is %v, must be whole milliseconds from 1s to 100 years", p.Every))
	case !m.NotBefore.IsZero() || m.Delay != 0 || m.Unique != "" || m.IfExists != queue.Refuse:
		return invalidField("Message", "must not set NotBefore, Delay, Unique or IfExists")
	case !m.NotAfter.IsZero():
		return invalidField("NotAfter", "must not be set in a periodic message; use TTL")
	case p.Cron != "" || p.Zone != "":
		if _, err := cron.Parse(cmp.Or(p.Cron, "@daily"), p.Zone); err != nil {
			return err
		}
	}
	return cmp.Or(rules.CheckQueue(p.Queue), validate.Message(p.Message),
		rules.CheckPayload(p.Message.Payload, min(s.maxBytes, rules.MaxInlineBytes), s.maxDepth))
}

// parse returns a function that finds the first tick after a time. An interval
// counts from last.
func (t Timing) parse(last int64) (tickAfter func(int64) int64, _ error) {
	if t.Every != 0 {
		return func(at int64) int64 { return at + t.Every - (at-last)%t.Every }, nil
	}
	schedule, err := cron.Parse(t.Cron, t.Zone)
	return func(at int64) int64 {
		if next := schedule.Next(time.UnixMilli(at)); !next.IsZero() {
			return next.UnixMilli()
		}
		return MaxMillis
	}, err
}

// SetPeriodic implements queue.Store.
func (s *Client) SetPeriodic(ctx context.Context, p queue.Periodic) (time.Time, error) {
	if err := s.checkPeriodic(p); err != nil {
		return time.Time{}, err
	}
	m := p.Message
	record := Periodic{
		Timing: Timing{p.Cron, p.Zone, millis(p.Every)}, Skip: p.SkipMissed, KeepAll: p.KeepAll,
		ID: m.ID, Key: m.Key, Payload: string(m.Payload), Meta: newMeta(m, Meta{}),
	}
	if m.TTL != 0 {
		record.Meta.TTL = millis(m.TTL)
	}
	clock, err := readMaintenance(ctx, s.runner)
	if err != nil {
		return time.Time{}, err
	}
	tickAfter, err := record.Timing.parse(clock.Now)
	if err != nil {
		return time.Time{}, err
	}
	record.Next = tickAfter(clock.Now)
	record.PlannedAt = clock.Now
	next, err := run(ctx, s, &Op{Kind: Grow, Call: call("setPeriodic", p.Queue, p.Name, record)}, func(tx *Tx) (int64, error) {
		return tx.setPeriodic(p.Queue, p.Name, record)
	}, func(u *queue.UncertainError, next int64) { u.Result = optionalTime(next) })
	return optionalTime(next), err
}

// RunPeriodic implements queue.Store.
func (s *Client) RunPeriodic(ctx context.Context, queueName, name string) (queue.Enqueued, error) {
	if err := cmp.Or(rules.CheckQueue(queueName), rules.CheckID(name)); err != nil {
		return queue.Enqueued{}, err
	}
	// The payload has not been read yet, so the operation declares the largest.
	op := &Op{Kind: Enqueue, Payloads: []int{rules.MaxInlineBytes}, Call: call("runPeriodic", queueName, name)}
	return run(ctx, s, op, func(tx *Tx) (queue.Enqueued, error) {
		return tx.runPeriodic(queueName, name)
	}, sameResult)
}

// DeletePeriodic implements queue.Store.
func (s *Client) DeletePeriodic(ctx context.Context, queueName, name string) error {
	if err := cmp.Or(rules.CheckQueue(queueName), rules.CheckID(name)); err != nil {
		return err
	}
	return Run(ctx, s.runner, &Op{Kind: Settle, Call: call("deletePeriodic", queueName, name), Apply: func(tx *Tx) error {
		return tx.deletePeriodic(queueName, name)
	}})
}

// ListPeriodic implements queue.Store.
func (s *Client) ListPeriodic(ctx context.Context, name string) (out []queue.Periodic, _ error) {
	list, err := read(ctx, s, rules.CheckQueue(name), call("listPeriodic", name), func(tx *Tx) ([]listedPeriodic, error) {
		return tx.listPeriodic(name), nil
	})
	for _, p := range list {
		r := p.Record
		out = append(out, queue.Periodic{
			Queue: name, Name: p.Name, Cron: r.Timing.Cron, Zone: r.Timing.Zone, Every: duration(r.Timing.Every),
			SkipMissed: r.Skip, KeepAll: r.KeepAll, Message: r.message(), Next: time.UnixMilli(r.Next), Skipped: r.Skipped,
			LastRun: optionalTime(r.LastAt), LastOutcome: p.Last,
		})
	}
	return out, err
}

func readMaintenance(ctx context.Context, r Runner) (Maintenance, error) {
	return read(ctx, &Client{runner: r}, nil, call("maintenance"), func(tx *Tx) (Maintenance, error) { return tx.maintenance(), nil })
}

// dueWork corrects what a wrong clock has left, and returns the work that is due.
func dueWork(ctx context.Context, r Runner) (Maintenance, error) {
	m, err := readMaintenance(ctx, r)
	if err != nil {
		return m, err
	}
	return m.correct(ctx, r)
}

// FirePeriodic implements queue.Store.
func (s *Client) FirePeriodic(ctx context.Context) (time.Duration, error) {
	m, err := dueWork(ctx, s.runner)
	if err != nil {
		return 0, err
	}
	if len(m.Periodic) > 0 {
		if _, err := m.fireAll(ctx, s.runner); err != nil {
			return 0, err
		}
		m, err = readMaintenance(ctx, s.runner)
		if err != nil {
			return 0, err
		}
	}
	if m.Next == 0 {
		return 0, nil
	}
	return max(time.UnixMilli(m.Next).Sub(time.UnixMilli(m.Now)), time.Millisecond), nil
}

// Maintain fires the due ticks, ends the late messages and deletes the expired
// notes, in bounded commits. It writes nothing if there are none. Every Reap ends with it.
func Maintain(ctx context.Context, r Runner) error {
	expired, err := fireTicks(ctx, r)
	if expired && !errors.Is(err, queue.ErrUncertain) { // it may free the space that a tick needs
		err = cmp.Or(sweep(ctx, r), err)
	}
	return err
}

func sweep(ctx context.Context, r Runner) (err error) {
	for done := false; !done && err == nil; {
		done, err = run(ctx, &Client{runner: r}, &Op{Kind: Settle, Call: call("sweep")}, func(tx *Tx) (bool, error) { return tx.sweep(), nil }, nil)
	}
	return err
}

// fireTicks fires the ticks that were due when it started, and reports whether
// a sweep is due.
func fireTicks(ctx context.Context, r Runner) (expired bool, _ error) {
	m, err := dueWork(ctx, r)
	if err != nil {
		return false, err
	}
	return m.fireAll(ctx, r)
}

// fireAll fires the due ticks in m, and then any others that are due.
func (m Maintenance) fireAll(ctx context.Context, r Runner) (expired bool, err error) {
	for start := m.Now; err == nil && len(m.Periodic) > 0 && m.Periodic[0].Record.Next <= start; {
		if err = m.fire(ctx, r, false); errors.Is(err, queue.ErrFull) {
			err = m.fire(ctx, r, true) // otherwise WaitDue would keep returning
		}
		if err != nil || len(m.Periodic) < maxTicks {
			break
		}
		m, err = readMaintenance(ctx, r)
	}
	return m.Sweep, err
}

// missedAfter is the lateness in milliseconds at which a tick counts as missed.
const missedAfter = 60000

// postponed returns a tick that enqueues nothing and is tried again soon.
func (m Maintenance) postponed(p NamedPeriodic) Tick {
	return Tick{Queue: p.Queue, Name: p.Name, Timing: p.Record.Timing, Due: p.Record.Next, Next: m.Now + tickRetry, PlannedAt: m.Now}
}

// fire commits the due ticks of m, or postpones them. A schedule that this
// process cannot parse is postponed and reported, so that it stops no other work.
func (m Maintenance) fire(ctx context.Context, r Runner, postpone bool) error {
	op := &Op{Kind: Settle}
	ticks := make([]Tick, len(m.Periodic))
	var invalid error
	for i, named := range m.Periodic {
		p := named.Record
		t := &ticks[i]
		*t = m.postponed(named)
		if postpone {
			continue
		}
		tickAfter, err := p.Timing.parse(p.Next)
		if err != nil {
			// Not ErrInvalid: the caller's arguments are valid, and a retry succeeds.
			invalid = fmt.Errorf("periodic message %s/%s is postponed; update this program or set it again: %v", t.Queue, t.Name, err)
			continue
		}
		if p.Skip && m.Now-p.Next >= missedAfter {
			if recent := tickAfter(m.Now - missedAfter); recent <= m.Now {
				p.Next = recent
			}
		}
		t.Next = tickAfter(m.Now)
		if !p.Skip || t.Next == tickAfter(p.Next) && m.Now-p.Next <= missedAfter {
			t.ID = t.Name + time.UnixMilli(p.Next).UTC().Format("-20060102T150405Z")
			op.Kind = Enqueue
			op.Payloads = append(op.Payloads, len(p.Payload))
		}
	}
	op.Call = call("tick", ticks)
	op.Apply = func(tx *Tx) error {
		tx.applyTicks(ticks)
		return nil
	}
	return cmp.Or(Run(ctx, r, op), invalid)
}
