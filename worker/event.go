package worker

import (
	"log/slog"
	"time"

	"example.com/holdfast/queue"
)

// EventKind is the type of an [Event]. Besides the constants there are kinds for
// diagnosis, such as "renewed", "draining" and "store slow", which may change
// between releases.
type EventKind string

// Message events. Each claim ends with exactly one of completed, retried, failed,
// released, unhandled, cancelled, lost and unsettled. The first six, and reaped,
// are the names in the message's history; see [queue.AttemptEnd]. Panicked and
// stuck may precede that event, and expired may follow it.
const (
	EventCompleted = EventKind(queue.AttemptCompleted) // acked; Action tells a discard apart
	EventRetried   = EventKind(queue.AttemptRetried)   // see Err and Delay
	EventFailed    = EventKind(queue.AttemptFailed)    // kept under FailedName
	EventReleased  = EventKind(queue.AttemptReleased)  // for Delay; Action tells a snooze or pause apart
	EventUnhandled = EventKind(queue.AttemptUnhandled) // left to other workers after [ErrUnknownKind]
	EventCancelled = EventKind(queue.AttemptCancelled) // by Store.Cancel
	EventReaped    = EventKind(queue.AttemptReaped)    // any worker's lease was reaped; see Err

	EventClaimed   EventKind = "claimed"
	EventExpired   EventKind = "expired"   // it was returned after its NotAfter, and has ended
	EventLost      EventKind = "lost"      // the worker no longer owns the claim
	EventUnsettled EventKind = "unsettled" // the worker stopped before it could settle
	EventPanicked  EventKind = "panicked"  // or called runtime.Goexit; Err is a *PanicError
	EventStuck     EventKind = "stuck"     // the handler ignores its cancelled context; renewals ended
	EventDamaged   EventKind = "damaged"   // failed because its payload is damaged
)

// EventStoreFailed reports that the store call Op failed and is retried after
// Delay.
const EventStoreFailed EventKind = "store failed"

// Events for diagnosis.
const (
	eventDropped EventKind = "dropped" // the handler returned too late; see Action

	// eventAlone reports that a repeatedly reaped message starts while claims
	// are stopped; see RetryPolicy.MaxExpiries. Count is the number of other
	// handlers that have outlasted the wait for them.
	eventAlone EventKind = "alone"

	// eventPostponed reports that a message is released because its next expiry
	// would fail it. Claims stop so that Count running handlers can finish first.
	eventPostponed EventKind = "postponed"

	// eventStepRepeats reports that a handler sleeps or snoozes after it has moved
	// on from a failed step. Err names the step.
	eventStepRepeats EventKind = "step repeats"

	eventRenewed   EventKind = "renewed"   // Count leases, in one commit
	eventUncertain EventKind = "uncertain" // Op returned an uncertain commit
	eventJumped    EventKind = "jumped"    // the clock jumped, or the process paused, for Delay
	eventDraining  EventKind = "draining"  // Count running handlers have Delay to finish

	eventStoreSlow     EventKind = "store slow"     // Op has not returned for Elapsed; repeated at growing intervals
	eventStalled       EventKind = "stalled"        // a call took Elapsed, so the next reap waits for Delay
	eventStoreAnswered EventKind = "store answered" // the slow calls have returned, after Elapsed
)

// An Op names the store call that an [Event] is about.
type Op string

// The store calls of a worker.
const (
	OpClaim  Op = "claim"
	OpSettle Op = "settle"
	OpRenew  Op = "renew"
	OpReap   Op = "reap"
	OpWait   Op = "wait"
	OpWatch  Op = "watch" // for cancellations
)

// An Event is passed to Options.Observe. Fields that do not apply are zero.
type Event struct {
	Kind EventKind

	Queue   string
	ID      string
	Attempt uint64 // of the claim
	Fence   uint64

	MessageKind string // queue.Message.Kind, of a claimed message
	Group       string // queue.Message.Group, of a claimed message

	Action     Action        // requested by the handler; empty if it has not returned
	Failures   uint64        // of the message since its checkpoint last changed, including this one
	Expiries   uint64        // of a reaped message since its checkpoint last changed
	Delay      time.Duration // see the event's kind
	FailedName string        // set if the message is now failed
	Elapsed    time.Duration // how long the handler or the slow call ran
	Count      int           // see the kind; for EventStoreFailed, consecutive failures
	Op         Op
	Err        error
}

// eventFor returns an event that identifies m.
func eventFor(kind EventKind, m *claim) Event {
	r := m.d.Receipt
	return Event{Kind: kind, Queue: r.Queue, ID: r.ID, Attempt: r.Attempt, Fence: m.d.Fence, MessageKind: m.d.Kind, Group: m.d.Group, Failures: m.d.Failures}
}

// logMessages describes the events whose kind alone would be unclear in a log.
var logMessages = map[EventKind]string{
	EventLost:      "lost the lease",
	EventUnsettled: "stopped before recording the result",
	EventStuck:     "stuck handler ignores cancellation",
	eventDropped:   "dropped a late result",
	EventDamaged:   "damaged payload",
	eventUncertain: "uncertain commit",
	eventJumped:    "clock jumped or process was suspended",
	EventUnhandled: "unhandled; leaving the message to other workers",
	eventAlone:     "running a repeatedly reaped message alone",
	eventPostponed: "not claiming until the running handlers finish, to run a repeatedly reaped message alone",

	eventStepRepeats: "a failed step will run again",

	eventStoreSlow:     "a store call has not returned; run holdfast health",
	eventStalled:       "the store was slow; postponing the next reap so that workers can renew",
	eventStoreAnswered: "the slow store call has returned",
}

func (e Event) level() slog.Level {
	switch e.Kind {
	case EventFailed, EventUnsettled, EventPanicked, EventStuck, EventDamaged, EventStoreFailed, eventUncertain:
		return slog.LevelError
	case EventLost:
		if _, ok := e.Err.(*elsewhereError); ok {
			return slog.LevelInfo
		}
		return slog.LevelWarn
	case EventExpired, eventDropped, eventJumped, EventUnhandled, eventAlone, eventPostponed, eventStoreSlow, eventStalled, eventStepRepeats:
		return slog.LevelWarn
	case EventReaped:
		if e.FailedName != "" {
			return slog.LevelError
		}
		return slog.LevelWarn
	case EventCompleted, EventReleased:
		if e.Err != nil { // the reason for a discard or a release
			return slog.LevelInfo
		}
	case EventRetried, EventCancelled, eventDraining, eventStoreAnswered:
		return slog.LevelInfo
	}
	return slog.LevelDebug
}

// attrs returns the log attributes. A non-empty cause replaces e.Err.Error(),
// which may be user code.
func (e Event) attrs(cause string) []slog.Attr {
	var as []slog.Attr
	text := func(key, value string) {
		if value != "" {
			as = append(as, slog.String(key, value))
		}
	}
	number := func(key string, value uint64) {
		if value != 0 {
			as = append(as, slog.Uint64(key, value))
		}
	}
	span := func(key string, value time.Duration) {
		if value != 0 {
			as = append(as, slog.Duration(key, value))
		}
	}
	text("queue", e.Queue)
	text("id", e.ID)
	text("kind", e.MessageKind)
	text("group", e.Group)
	number("attempt", e.Attempt)
	text("call", string(e.Op))
	text("action", string(e.Action))
	number("failures", e.Failures)
	number("expiries", e.Expiries)
	number("count", uint64(e.Count))
	text("failed_name", e.FailedName)
	span("delay", e.Delay)
	span("elapsed", e.Elapsed)
	if cause == "" && e.Err != nil {
		cause = e.Err.Error()
	}
	text("error", cause)
	return as
}
