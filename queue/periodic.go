package queue

import "time"

// A Periodic enqueues a message on a schedule that is kept in the store.
//
// A due tick is fired by the next Reap on any queue, or the next Claim on any
// queue that has a periodic message, and it wakes WaitDue. Advancing the schedule
// and enqueueing are one commit, so each tick fires once however many workers
// there are. If the store is full, the tick is tried again ten seconds later.
// A queue has at most 1,000 periodic messages.
type Periodic struct {
	Queue string
	Name  string // unique in the queue; a valid ID of at most 100 bytes

	// Cron is five fields (minute, hour, day of month, month, day of week) or a
	// name such as @daily. If both day fields are restricted, either may match.
	// The day of month L is the last day. An expression that never matches, or
	// has a number outside its field's range, is refused.
	//
	// When the clocks change, a skipped time fires once at the change and a
	// repeated time fires once, the first time. An expression that matches every
	// hour follows elapsed time instead.
	Cron string
	Zone string // IANA name, such as "UTC" or "Europe/Oslo"; required with Cron

	// Every is the alternative to Cron: elapsed time between ticks, in whole
	// milliseconds and at least one second. The first tick is after one interval.
	Every time.Duration

	// SkipMissed drops the ticks that are over a minute late, and the rest too if
	// several remain. Without it, all due ticks together enqueue one message.
	SkipMissed bool

	// KeepAll enqueues every tick. Without it, a tick is skipped while the
	// message of the previous one is unclaimed or released, so a paused
	// or unattended queue holds one message for the schedule. A message that
	// sleeps (see ReleaseOptions.Sleep) causes no skip, even once it is due. It
	// keeps its Key, though, so the next message with that key stays unclaimed.
	KeepAll bool

	// Message is the template, with a payload of at most 16 KiB. An
	// empty ID becomes NAME-TIME for each tick. With a fixed ID, a tick is skipped
	// while the previous message is live. NotBefore, Delay, Unique and IfExists
	// must be zero.
	Message Message

	// Next is the time of the next tick. It is ignored in an argument.
	Next time.Time

	// Skipped counts the ticks that were skipped because of the previous message.
	// It is ignored in an argument.
	Skipped uint64

	// LastRun is when the schedule's latest message was enqueued, by a tick or by
	// RunPeriodic, or zero if there has been none. LastOutcome names that message
	// and says what became of it, without a result or progress. A message that has
	// ended without failing is Unknown unless it is retained. Both are ignored in
	// an argument.
	LastRun     time.Time
	LastOutcome Outcome
}
