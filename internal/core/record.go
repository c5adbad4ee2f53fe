package core

import (
	"cmp"
	"errors"
	"iter"
	"strings"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

// Records are immutable once stored: a transition stores a changed copy. Times
// are Unix milliseconds, and zero means none.

// Queue is the record of one queue.
type Queue struct {
	Next      uint64         `json:"next,omitzero"` // sequence number of the next message
	Counts    Counts         `json:"counts"`
	Counters  queue.Counters `json:"counters"`
	Paused    bool           `json:"paused,omitzero"` // until it is resumed
	Pause     TimedPause     `json:"pause,omitzero"`
	Pauses    PauseSeries    `json:"pauses,omitzero"` // timed ones only
	Cursor    string         `json:"cursor,omitzero"`
	Groups    Groups         `json:"groups,omitzero"`
	Namespace string         `json:"namespace,omitzero"` // for messages that fail from now on
	Import    OpenImport     `json:"import,omitzero"`
	Removal   Removal        `json:"removal,omitzero"`
	Settings  Settings       `json:"settings,omitzero"`
	Window    *[]Claims      `json:"window,omitzero"` // recent claims, if there is a rate limit

	// WaitingSince is the time of the last claim, of the last resume, or at which
	// the queue last went from no claimable message to some, whichever was last.
	WaitingSince int64 `json:"waiting_since,omitzero"`

	// Extended is set once the queue has had settings, a timed pause, a note, a
	// periodic message or a message with Meta. Until then, transitions look for
	// none of them.
	Extended bool `json:"extended,omitzero"`
}

// Counts holds the number of messages in each stored state.
type Counts struct {
	Ready      int64 `json:"ready,omitzero"`
	Scheduled  int64 `json:"scheduled,omitzero"`
	Blocked    int64 `json:"blocked,omitzero"`
	Processing int64 `json:"processing,omitzero"`
	Failed     int64 `json:"failed,omitzero"`

	Waiting  int64 `json:"waiting,omitzero"`  // blocked parents with live children
	Expiring int64 `json:"expiring,omitzero"` // pending with a NotAfter
	Periodic int64 `json:"periodic,omitzero"` // records in periodicTable
	Grouped  int64 `json:"grouped,omitzero"`  // live messages that have a group
	Held     int64 `json:"held,omitzero"`     // ready messages of groups that have a HeldUntil
	Damaged  int64 `json:"damaged,omitzero"`  // failed with Meta.Damaged

	Bytes         int64 `json:"bytes,omitzero"` // of the payloads of live messages
	FailedBytes   int64 `json:"failed_bytes,omitzero"`
	RetainedBytes int64 `json:"retained_bytes,omitzero"`
}

// of returns the count for state, or nil if there is no such state.
func (c *Counts) of(state queue.State) *int64 {
	switch state {
	case queue.Ready:
		return &c.Ready
	case queue.Scheduled:
		return &c.Scheduled
	case queue.Blocked:
		return &c.Blocked
	case queue.Processing:
		return &c.Processing
	case queue.Failed:
		return &c.Failed
	}
	return nil
}

// add counts m n times.
func (c *Counts) add(m *Message, n int64) {
	*c.of(m.State) += n
	if m.State == queue.Blocked && m.waiting() {
		c.Waiting += n
	}
	if m.expiring() {
		c.Expiring += n
	}
	if m.State != queue.Failed && m.meta().Group != "" {
		c.Grouped += n
	}
	if m.State == queue.Failed && m.meta().Damaged {
		c.Damaged += n
	}
	if m.State == queue.Failed {
		c.FailedBytes += n * m.Payload.Size
	} else {
		c.Bytes += n * m.Payload.Size
	}
}

func (c Counts) pending() int64 { return c.Ready + c.Scheduled + c.Blocked }

// ungrouped returns the number of live messages without a group.
func (c Counts) ungrouped() int64 { return c.pending() + c.Processing - c.Grouped }

// claimable returns the number of ready messages that no group holds back.
func (c Counts) claimable() int64 { return c.Ready - c.Held }

// Slot holds the live generations of one ID. A generation moves to Claimed when
// it is first claimed and stays there until it ends. A newer one waits behind
// it in Pending.
type Slot struct {
	Pending *Message `json:"pending"`
	Claimed *Message `json:"claimed"`
}

// front returns the generation that is delivered first, or nil.
func (s Slot) front() *Message { return cmp.Or(s.Claimed, s.Pending) }

// messages yields the generations in delivery order.
func (s Slot) messages(yield func(*Message) bool) {
	if s.Claimed != nil && !yield(s.Claimed) {
		return
	}
	if s.Pending != nil {
		yield(s.Pending)
	}
}

// replace returns s with m in place of old.
func (s Slot) replace(old, m *Message) Slot {
	if s.Claimed == old {
		return Slot{s.Pending, m}
	}
	return Slot{m, s.Claimed}
}

// Message is one generation of an ID.
type Message struct {
	Generation string      `json:"gen"`
	Seq        uint64      `json:"seq"`
	State      queue.State `json:"state"`
	Payload    *Payload    `json:"payload"`
	EnqueuedAt int64       `json:"at"`
	NotBefore  int64       `json:"due,omitzero"`
	DelayedAt  int64       `json:"delayed_at,omitzero"` // when NotBefore was computed, unless the producer chose it
	Key        string      `json:"key,omitzero"`
	Attempts   uint64      `json:"attempts,omitzero"`
	Uncounted  uint64      `json:"uncounted,omitzero"` // attempts that were released or reprocessed
	Expiries   uint64      `json:"expiries,omitzero"`  // attempts whose lease was reaped
	LastError  string      `json:"error,omitzero"`
	Returned   string      `json:"returned,omitzero"` // how the last attempt ended
	Meta       *Meta       `json:"meta,omitzero"`

	// Lease is set while the last receipt is valid: during processing, and
	// after a reap until the next claim.
	Lease *Lease `json:"lease,omitzero"`
}

// Values of Message.Returned.
const (
	reaped      = "reaped"
	retried     = "retried"
	released    = "released"
	unhandled   = "unhandled" // released by a worker that has no handler for its kind
	slept       = "slept"     // released with ReleaseOptions.Sleep
	reprocessed = "reprocessed"
)

// returnReason returns m.Returned as callers see it. Only ticks tell a sleep from
// another release.
func (m *Message) returnReason() queue.ReturnReason {
	if m.Returned == slept {
		return queue.ReturnReleased
	}
	return queue.ReturnReason(m.Returned)
}

func (m *Message) leased() bool { return m.Lease != nil && m.Returned == "" }

// failures returns the number of failed attempts since the last reprocess. It
// includes an attempt that is running.
func (m *Message) failures() uint64 { return m.Attempts - m.Uncounted - m.Expiries }

// recentFailures returns those of the failures since the checkpoint last changed.
func (m *Message) recentFailures() uint64 { return m.failures() - m.meta().EarlierFailures }

// Payload holds a message's bytes or their location. Transitions set Size and
// Data. An engine that stores payloads elsewhere replaces Data with a location
// before it commits.
type Payload struct {
	Object string `json:"object,omitzero"`
	Offset int64  `json:"offset,omitzero"`
	Size   int64  `json:"size"`
	Sum    uint32 `json:"sum"`
	Data   []byte `json:"-"`
}

func newPayload(data []byte) *Payload { return &Payload{Size: int64(len(data)), Data: data} }

// Failed is the record of a failed message.
type Failed struct {
	Queue    string   `json:"queue"`
	ID       string   `json:"id"`
	FailedAt int64    `json:"at"`
	Message  *Message `json:"message"`
}

// Decode builds the record stored under key by passing a pointer to unmarshal.
// It refuses a record that the transitions could not safely use.
func Decode(key string, unmarshal func(any) error) (any, error) {
	table, _, _ := strings.Cut(key, " ")
	switch table {
	case slotTable:
		return decode(unmarshal, Slot.valid)
	case failedTable:
		return decode(unmarshal, func(f Failed) bool { return f.Message != nil && f.Message.valid(true) })
	case queueTable:
		return decode(unmarshal, Queue.valid)
	case noteTable:
		_, name := splitKey(key)
		return decodeNote(name, unmarshal)
	case periodicTable:
		return decode(unmarshal, Periodic.valid)
	case groupTable:
		return decode(unmarshal, Group.valid)
	case fenceKey:
		return decode(unmarshal, func(n uint64) bool { return n <= MaxNumber })
	case createdKey:
		return decode(unmarshal, func(at int64) bool { return at > 0 })
	case copyKey, importTable, readyIndex, headIndex, scheduledIndex, blockedIndex, processingIndex, dueIndex, keyIndex, turnIndex, leaseIndex, originIndex,
		groupedIndex, memberIndex, holdIndex, pausedIndex, drainedIndex,
		priorityIndex, unhandledIndex, delayIndex, notAfterIndex, expiryIndex, endedIndex, recentIndex, tickIndex, planIndex:
		return decode(unmarshal, func(name string) bool { return name != "" })
	}
	return nil, errors.New("unknown table")
}

// MaxNumber is the largest sequence number, attempt or fence. Every JSON reader
// represents it exactly.
const MaxNumber = 1<<53 - 1

func decode[T any](unmarshal func(any) error, valid func(T) bool) (any, error) {
	var record T
	if err := unmarshal(&record); err != nil {
		return nil, err
	}
	if !valid(record) {
		return nil, errors.New("missing or inconsistent fields")
	}
	return record, nil
}

func (q Queue) valid() bool {
	if q.Removal != "" && removals[q.Removal] == nil {
		return false
	}
	if q.Pause.At < 0 || q.Pause.At > q.Pause.Until || !q.Pauses.valid() {
		return false
	}
	return max(q.Next, q.Groups.LastTurn) <= MaxNumber && validate.Settings(q.Settings.public()) == nil
}

func (p Periodic) valid() bool {
	switch {
	case p.Next <= 0 || p.PlannedAt < 0 || p.Payload == "":
		return false
	case p.Timing.Every < 0:
		return false
	case (p.Timing.Every == 0) == (p.Timing.Cron == ""): // it needs exactly one of them
		return false
	}
	return p.Meta.valid() && (p.Meta == nil || p.Meta.Checkpoint == nil)
}

func (s Slot) valid() bool {
	if m := s.Pending; m != nil && (!m.valid(false) || m.wasClaimed()) {
		return false
	}
	if m := s.Claimed; m != nil && (!m.valid(false) || !m.wasClaimed()) {
		return false
	}
	return s.front() != nil
}

func (m *Message) wasClaimed() bool { return m.Lease != nil || m.Returned != "" }

func (p *Payload) valid() bool {
	return p.Size > 0 && p.Offset >= 0 && max(p.Size, p.Offset) <= MaxNumber
}

// valid checks a message of a failed record if failed is set, or else of a slot.
func (m *Message) valid(failed bool) bool { return m.validFields() && m.validState(failed) }

func (m *Message) validFields() bool {
	switch {
	case m.Generation == "" || m.Payload == nil || !m.Payload.valid():
		return false
	case !m.Meta.valid() || rules.CheckText("key", m.Key) != nil:
		return false
	case m.DelayedAt < 0 || m.DelayedAt > m.NotBefore:
		return false
	}
	return m.validAttempts()
}

func (m *Message) validAttempts() bool {
	switch {
	case max(m.Seq, m.Attempts, m.Uncounted, m.Expiries) > MaxNumber:
		return false
	case m.Uncounted+m.Expiries > m.Attempts:
		return false
	case m.meta().EarlierFailures > m.failures() || m.meta().Snoozes > m.Uncounted:
		return false
	case m.leased() && m.recentFailures() == 0: // the running attempt counts
		return false
	case m.Returned == reaped && m.Expiries == 0:
		return false
	case m.meta().UncountedExpiries > unreaped(*m).Expiries:
		return false
	}
	return true
}

func (m *Message) validState(failed bool) bool {
	switch m.State {
	case queue.Failed:
		return failed && !m.leased()
	case queue.Processing:
		return !failed && m.leased()
	case queue.Ready, queue.Scheduled, queue.Blocked:
		return !failed && !m.leased()
	}
	return false
}

// Ref identifies a stored message.
type Ref struct {
	Record    string // key of its slot, failed record or outcome
	Queue, ID string
	FailedAt  int64
	*Message
}

// Retained reports whether the message has ended for good.
func (m Ref) Retained() bool { return !m.State.Live() && m.State != queue.Failed }

// Refs yields the messages of a record. Most tables have none.
func Refs(key string, record any) iter.Seq[Ref] {
	return func(yield func(Ref) bool) {
		switch r := record.(type) {
		case Slot:
			name, id := splitKey(key)
			r.messages(func(m *Message) bool { return yield(Ref{key, name, id, 0, m}) })
		case Failed:
			yield(Ref{key, r.Queue, r.ID, r.FailedAt, r.Message})
		case OutcomeNote:
			if r.Message != nil {
				name, _ := splitKey(key)
				yield(Ref{key, name, r.ID, 0, r.Message})
			}
		}
	}
}
