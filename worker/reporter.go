package worker

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// A reporter passes events to the log and to Options.Observe.
type reporter struct {
	clock   *clock
	ctx     context.Context // for the logger; never cancelled
	logger  *slog.Logger
	observe func(Event) // may be nil

	repeats repeats
}

// emit logs an event and passes it to the observer. It recovers from a panic in
// either.
func (r *reporter) emit(e Event, cause string) {
	r.guard("log", func() {
		level := e.level()
		if r.repeats.repeated(e, r.clock.now) {
			level = slog.LevelDebug
		}
		if r.logger.Enabled(r.ctx, level) { // skip building attributes for debug events
			r.logger.LogAttrs(r.ctx, level, "worker: "+cmp.Or(logMessages[e.Kind], string(e.Kind)), e.attrs(cause)...)
		}
	})
	if r.observe != nil {
		r.guard("observer", func() { r.observe(e) })
	}
}

func (r *reporter) guard(what string, f func()) {
	defer func() {
		if value := recover(); value != nil && what != "log" {
			r.guard("log", func() { r.logger.Error("worker: the "+what+" panicked", "panic", value) })
		}
	}()
	f()
}

// damaged reports a message that a claim failed.
func (r *reporter) damaged(d *queue.DamagedError) {
	r.emit(Event{Kind: EventDamaged, Queue: d.Queue, ID: d.ID, FailedName: d.FailedName, Err: d}, "")
}

func (r *reporter) logCollection(freed int64, err error) {
	r.guard("log", func() {
		if err != nil {
			r.logger.WarnContext(r.ctx, "worker: could not free disk space", "error", err)
		} else {
			r.logger.InfoContext(r.ctx, "worker: freed disk space", "bytes", freed)
		}
	})
}

// Some events repeat for as long as a fault lasts. The worker logs them at
// their own level at doubling intervals, and at debug level in between.
const (
	firstLogInterval   = 5 * time.Second
	longestLogInterval = time.Hour

	// faultOverAfter is the time without an event after which the next one
	// counts as a new fault.
	faultOverAfter = 10 * time.Minute

	// maxUnknownKinds limits the kinds that are remembered, and so the warnings
	// about them in any hour.
	maxUnknownKinds = 100
)

// repeats decides which of the repeating events to log.
type repeats struct {
	faults map[fault]faultLog
	kinds  map[string]time.Time // when each unknown kind was logged
}

// A fault identifies the events that repeat each other.
type fault struct {
	kind        EventKind
	op          Op
	unavailable bool
	full        bool
}

type faultLog struct {
	lines uint64
	seen  time.Time // the last event
	next  time.Time // earliest time of the next line
}

// repeated reports whether a recent log line has said the same as e.
func (r *repeats) repeated(e Event, now time.Time) bool {
	switch e.Kind {
	case EventUnhandled:
		return r.repeatedKind(e.MessageKind, now)
	case EventStoreFailed:
		return e.Delay > 0 && r.repeatedFault(e, now) // without a delay, it ends Run
	case eventUncertain, eventStoreSlow, eventStoreAnswered, eventPostponed:
		return r.repeatedFault(e, now)
	}
	return false
}

func (r *repeats) repeatedFault(e Event, now time.Time) bool {
	key := fault{e.Kind, e.Op, errors.Is(e.Err, queue.ErrUnavailable), errors.Is(e.Err, queue.ErrFull)}
	log := r.faults[key]
	if now.Sub(log.seen) >= faultOverAfter {
		log = faultLog{}
	}
	log.seen = now
	repeated := now.Before(log.next)
	if !repeated {
		log.next = now.Add(rules.Doubled(firstLogInterval, longestLogInterval, log.lines))
		log.lines++
	}
	if r.faults == nil {
		r.faults = map[fault]faultLog{}
	}
	r.faults[key] = log
	return repeated
}

func (r *repeats) repeatedKind(kind string, now time.Time) bool {
	maps.DeleteFunc(r.kinds, func(_ string, logged time.Time) bool { return now.Sub(logged) >= longestLogInterval })
	if _, logged := r.kinds[kind]; logged || len(r.kinds) >= maxUnknownKinds {
		return true
	}
	if r.kinds == nil {
		r.kinds = map[string]time.Time{}
	}
	r.kinds[kind] = now
	return false
}
