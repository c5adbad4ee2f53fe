package core

import (
	"context"
	"time"
)

// A delay or tick that was computed while the clock was far ahead would stop
// work long after the clock is corrected. So each remembers when it was
// computed, and is indexed by that time. An entry that is more than maxStepBack
// ahead of the clock is computed again.

// maxStepBack is the largest step back, in milliseconds, that is waited out.
// Computing a tick again after a small step would repeat it.
const maxStepBack = int64(3 * time.Hour / time.Millisecond)

// CreatedRecord returns the record that an engine puts in a new store.
func CreatedRecord(now Instant) Record { return Record{createdKey, max(1, now.Millis())} }

func (tx *Tx) created() int64 {
	created, _ := get[int64](tx, createdKey)
	return created
}

func (tx *Tx) acceptClock() {
	created := tx.created()
	set(tx, createdKey, created, min(created, max(1, tx.Now.Millis())))
}

// tooFarAhead reports whether a time that the store once read from its clock
// must have been wrong. Before the store's creation, it is the present reading
// that is wrong.
func (tx *Tx) tooFarAhead(at int64) bool {
	now := tx.Now.Millis()
	return at > now+maxStepBack && now >= tx.created()
}

// entriesAfter returns the first entries of an index by time that are later
// than at.
func (tx *Tx) entriesAfter(index string, at int64, limit int) []indexEntry {
	return tx.entries(index+" "+number(at+1), end(index+" "), limit)
}

// misdated returns the first entries of delayIndex or planIndex that must be
// computed again.
func (tx *Tx) misdated(index string, limit int) []indexEntry {
	list := tx.entriesAfter(index, tx.Now.Millis()+maxStepBack, limit)
	if list == nil || !tx.tooFarAhead(timeOf(list[0])) {
		return nil
	}
	return list
}

// needsCorrection reports whether a claim on q must first correct delays or
// ticks. As with ticks, the consumers of all queues that have any share the work.
func (q *queueTx) needsCorrection() bool {
	return q.Counts.Scheduled > 0 && q.tx.misdated(delayIndex, 1) != nil ||
		q.Counts.Periodic > 0 && q.tx.misdated(planIndex, 1) != nil
}

// setDelay makes m due after delay. m must be a copy.
func (tx *Tx) setDelay(m *Message, delay time.Duration) {
	m.NotBefore = 0
	m.DelayedAt = 0
	if delay > 0 {
		m.NotBefore = tx.Now.after(delay)
		m.DelayedAt = tx.Now.Millis()
	}
}

// correctDelays starts some misdated delays again from now.
func (tx *Tx) correctDelays() {
	for _, e := range tx.misdated(delayIndex, maxPromote) {
		q := tx.queue(queueOf(e))
		q.awaitRemoval()
		s, old := q.resolve(e)
		m := *old
		m.DelayedAt = tx.Now.Millis()
		m.NotBefore = m.DelayedAt + old.NotBefore - old.DelayedAt
		q.putSlot(e.id, s, s.replace(old, &m))
	}
}

// correct computes all misdated delays and ticks again, in bounded commits. It
// returns the work that is due afterwards.
func (m Maintenance) correct(ctx context.Context, r Runner) (_ Maintenance, err error) {
	for m.MisdatedDelays || len(m.MisdatedTicks) > 0 {
		var ticks []Tick
		for _, p := range m.MisdatedTicks {
			t := m.postponed(p)
			// If it does not parse, firing it reports that.
			if tickAfter, err := p.Record.Timing.parse(m.Now); err == nil {
				t.Next = tickAfter(m.Now)
			}
			ticks = append(ticks, t)
		}
		err = Run(ctx, r, &Op{Kind: Settle, Call: call("correct", ticks), Apply: func(tx *Tx) error {
			tx.correctDelays()
			tx.applyTicks(ticks)
			return nil
		}})
		if err != nil {
			return m, err
		}
		m, err = readMaintenance(ctx, r)
		if err != nil {
			return m, err
		}
	}
	return m, nil
}

// AcceptClock implements queue.Store.
func (s *Client) AcceptClock(ctx context.Context) error {
	_, err := run(ctx, s, &Op{Kind: Settle, Call: call("acceptClock")}, func(tx *Tx) (struct{}, error) {
		tx.acceptClock()
		return struct{}{}, nil
	}, nil)
	return err
}
