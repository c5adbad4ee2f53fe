package tables

import (
	"cmp"
	"encoding/json"
	"math"
	"strings"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// A row is the Go form of one table row.
type row interface {
	// columns appends the row's columns, starting with the primary key.
	columns([]column) []column

	// key returns the key of the record that the row belongs to.
	key() string

	// record returns that record, given what its earlier rows have built. It
	// returns nil if they conflict or a JSON column is invalid. Reading the next
	// row does not change the result.
	record(earlier any) any
}

// column is a column's name and a pointer to its value.
type column struct {
	name  string
	value any
}

// table describes a table of primary records.
type table struct {
	name     string
	keys     int // columns in the primary key
	newRow   func() row
	defaults []column
}

func newTable(name string, keys int, newRow func() row) *table {
	return &table{name, keys, newRow, newRow().columns(nil)}
}

var (
	queues   = newTable("holdfast_queues", 1, func() row { return new(queueRow) })
	messages = newTable("holdfast_messages", 3, func() row { return new(liveRow) })
	failed   = newTable("holdfast_failed", 2, func() row { return new(failedRow) })
	notes    = newTable("holdfast_notes", 2, func() row { return new(noteRow) })
	groups   = newTable("holdfast_groups", 2, func() row { return new(groupRow) })
	periodic = newTable("holdfast_periodic", 2, func() row { return new(periodicRow) })
)

// rowsOf appends the rows that store a record. Before a row is written, it must
// be passed to encodeMeta.
func rowsOf(rows []row, key string, record any) []row {
	_, key, _ = strings.Cut(key, " ")
	first, second, _ := strings.Cut(key, " ")
	switch r := record.(type) {
	case core.Queue:
		return append(rows, &queueRow{key, toJSON(r.Window), r})
	case core.Note:
		return append(rows, newNoteRow(first, second, r))
	case core.Group:
		return append(rows, newGroupRow(first, second, r))
	case core.Periodic:
		return append(rows, &periodicRow{first, second, toJSON(r.Meta), r})
	case core.Failed:
		return append(rows, &failedRow{first, second, r.FailedAt, newMessageRow(r.Queue, r.ID, r.Message, toJSON(r.Message.Meta))})
	case core.Slot:
		for _, m := range []*core.Message{r.Claimed, r.Pending} {
			if m != nil {
				rows = append(rows, newLiveRow(first, second, r, m))
			}
		}
	}
	return rows
}

type queueRow struct {
	name, window string
	core.Queue
}

func (r *queueRow) columns(list []column) []column {
	n := &r.Counts
	c := &r.Counters
	s := &r.Settings
	return append(list, []column{
		{"name", &r.name}, {"ready", &n.Ready}, {"scheduled", &n.Scheduled}, {"blocked", &n.Blocked},
		{"processing", &n.Processing}, {"failed", &n.Failed}, {"paused", &r.Paused}, {"cursor", &r.Cursor},
		{"failed_namespace", &r.Namespace}, {"next_seq", &r.Next},
		{"grouped", &n.Grouped}, {"held", &n.Held},
		{"group_concurrency", &s.GroupConcurrency}, {"group_rate", &s.GroupRate}, {"group_per_ms", &s.GroupPer},
		{"last_turn", &r.Groups.LastTurn}, {"ungrouped_turn", &r.Groups.UngroupedTurn},
		{"review", &r.Groups.Review}, {"review_before", &r.Groups.ReviewBefore},
		{"removal", (*string)(&r.Removal)}, {"waiting", &n.Waiting}, {"periodic", &n.Periodic},
		{"retention_ms", &s.Retention}, {"concurrency", &s.Concurrency}, {"rate", &s.Rate}, {"per_ms", &s.Per},
		{"rate_window", &r.window}, {"extended", &r.Extended}, {"total_cancelled", &c.Cancelled},
		{"total_enqueued", &c.Enqueued}, {"total_superseded", &c.Superseded}, {"total_claimed", &c.Claimed},
		{"total_completed", &c.Completed}, {"total_retried", &c.Retried}, {"total_released", &c.Released},
		{"total_reaped", &c.Reaped}, {"total_failed", &c.Failed}, {"total_reprocessed", &c.Reprocessed},
		{"total_cleared", &c.Cleared}, {"total_purged", &c.Purged}, {"total_damaged", &c.Damaged},
		{"paused_at", &r.Pause.At}, {"paused_until", &r.Pause.Until},
		{"pauses_since", &r.Pauses.Since}, {"renewed_until", &r.Pauses.RenewedUntil},
		{"expiring", &n.Expiring}, {"total_expired", &c.Expired}, {"max_pending", &s.MaxPending},
		{"waiting_since", &r.WaitingSince}, {"live_bytes", &n.Bytes}, {"failed_bytes", &n.FailedBytes},
		{"retained_bytes", &n.RetainedBytes}, {"damaged", &n.Damaged},
	}...)
}

func (r *queueRow) key() string { return "queue " + r.name }

func (r *queueRow) record(any) any {
	if !fromJSON(r.window, &r.Window) {
		return nil
	}
	return r.Queue
}

// messageRow has the columns that live and failed messages share. Meta is one
// JSON column, because every column costs every message a byte and some time.
type messageRow struct {
	queue, id, meta string
	core.Message
	payloadID, payloadBytes int64
}

func newMessageRow(name, id string, m *core.Message, meta string) messageRow {
	return messageRow{name, id, meta, *m, m.Payload.Offset, m.Payload.Size}
}

func (r *messageRow) columns(list []column) []column {
	return append(list, []column{
		{"queue", &r.queue}, {"id", &r.id}, {"seq", &r.Seq}, {"key", &r.Key}, {"generation", &r.Generation},
		{"enqueued_at", &r.EnqueuedAt}, {"attempts", &r.Attempts}, {"uncounted", &r.Uncounted},
		{"expiries", &r.Expiries}, {"payload_id", &r.payloadID}, {"payload_bytes", &r.payloadBytes},
		{"not_before", &r.NotBefore}, {"last_error", &r.LastError}, {"meta", &r.meta},
	}...)
}

func (r *messageRow) message() (_ *core.Message, valid bool) {
	m := r.Message
	m.Payload = &core.Payload{Offset: r.payloadID, Size: r.payloadBytes}
	return &m, fromJSON(r.meta, &m.Meta)
}

type liveRow struct {
	messageRow
	lease core.Lease

	// These make the SQL indexes sort like core's.
	group                           string
	keyHead, grouped, prioritized   bool
	keyRank, priorityRank, leaseEnd int64
	notAfter                        int64
}

// never is the lease_end of a lease without a deadline.
const never = math.MaxInt64 - 1

func newLiveRow(name, id string, s core.Slot, m *core.Message) *liveRow {
	r := &liveRow{messageRow: newMessageRow(name, id, m, "")}
	if m.Lease != nil {
		r.lease = *m.Lease
		r.leaseEnd = cmp.Or(m.Lease.BootDeadline, m.Lease.Deadline, never)
	}
	if m.Meta != nil && m.State != queue.Processing {
		r.notAfter = m.Meta.NotAfter
	}
	if m.Meta != nil {
		r.group = m.Meta.Group
		r.grouped = m.State == queue.Ready && r.group != ""
		r.prioritized = m.State == queue.Ready && r.group == "" && m.Meta.Priority > 0
	}
	if r.grouped || r.prioritized {
		r.priorityRank = int64(rules.MaxPriority - m.Meta.Priority)
	}
	switch {
	case m.Key == "" || m.State == queue.Processing:
	case m.State == queue.Scheduled && (m == s.Pending || m.Attempts == 0),
		m == s.Pending && s.Claimed != nil,
		m.Meta != nil && m.Meta.LiveChildren > 0 && m.Attempts == 0:
		r.keyRank = 2
	default:
		r.keyRank = 1
		r.keyHead = m.State == queue.Ready
	}
	return r
}

// encodeMeta fills in the meta columns of a live message's row and of the row
// that it replaces, which may be nil. If they share their Meta, as in most
// updates, both stay empty and so the column is not written.
func encodeMeta(before, after row) {
	r, live := after.(*liveRow)
	if !live {
		return
	}
	if old, ok := before.(*liveRow); ok {
		if old.Meta == r.Meta {
			return
		}
		old.meta = toJSON(old.Meta)
	}
	r.meta = toJSON(r.Meta)
}

func (r *liveRow) columns(list []column) []column {
	l := &r.lease
	return append(r.messageRow.columns(list), []column{
		{"state", (*string)(&r.State)}, {"key_head", &r.keyHead}, {"key_rank", &r.keyRank},
		{"returned", &r.Returned}, {"fence", &l.Fence}, {"deadline", &l.Deadline},
		{"label", &l.Label}, {"holder", &l.Holder}, {"boot_id", &l.BootID}, {"lease_end", &r.leaseEnd},
		{"progress", &l.Progress}, {"prioritized", &r.prioritized}, {"priority_rank", &r.priorityRank},
		{"delayed_at", &r.DelayedAt}, {"renewed_at", &l.RenewedAt}, {"advanced_at", &l.AdvancedAt},
		{"claimed_at", &l.ClaimedAt}, {"not_after", &r.notAfter}, {"group_name", &r.group}, {"grouped", &r.grouped},
	}...)
}

func (r *liveRow) key() string { return "slot " + r.queue + " " + r.id }

func (r *liveRow) record(earlier any) any {
	m, valid := r.message()
	if r.lease.Fence != 0 {
		m.Lease = new(r.lease)
		if r.lease.BootID != "" && r.lease.Deadline != 0 {
			m.Lease.BootDeadline = r.leaseEnd
		}
	}
	s, _ := earlier.(core.Slot)
	place := &s.Pending
	if m.Lease != nil || m.Returned != "" {
		place = &s.Claimed
	}
	if *place != nil || !valid {
		return nil
	}
	*place = m
	return s
}

type failedRow struct {
	namespace, name string
	failedAt        int64
	messageRow
}

func (r *failedRow) columns(list []column) []column {
	return r.messageRow.columns(append(list, []column{{"namespace", &r.namespace}, {"name", &r.name}, {"failed_at", &r.failedAt}}...))
}

func (r *failedRow) key() string { return "failed " + r.namespace + " " + r.name }

func (r *failedRow) record(any) any {
	m, valid := r.message()
	if !valid {
		return nil
	}
	m.State = queue.Failed
	return core.Failed{Queue: r.queue, ID: r.id, FailedAt: r.failedAt, Message: m}
}

type periodicRow struct {
	queue, name, meta string
	core.Periodic
}

func (r *periodicRow) columns(list []column) []column {
	t := &r.Timing
	return append(list, []column{
		{"queue", &r.queue}, {"name", &r.name}, {"next_tick", &r.Next}, {"cron", &t.Cron}, {"zone", &t.Zone},
		{"every_ms", &t.Every}, {"skip_missed", &r.Skip}, {"id", &r.ID}, {"key", &r.Key}, {"meta", &r.meta},
		{"payload", &r.Payload}, {"planned_at", &r.PlannedAt}, {"keep_all", &r.KeepAll}, {"last_id", &r.LastID},
		{"last_generation", &r.LastGeneration}, {"last_at", &r.LastAt}, {"skipped", &r.Skipped},
	}...)
}

func (r *periodicRow) key() string { return "periodic " + r.queue + " " + r.name }

func (r *periodicRow) record(any) any {
	if !fromJSON(r.meta, &r.Meta) {
		return nil
	}
	return r.Periodic
}

// toJSON returns the text of a JSON column, which is empty for nil.
func toJSON[T any](v *T) string {
	if v == nil {
		return ""
	}
	text, _ := json.Marshal(v) // plain data
	return string(text)
}

// fromJSON points *v at a newly decoded value, and reports whether text is valid.
func fromJSON[T any](text string, v **T) bool {
	*v = nil
	return text == "" || json.Unmarshal([]byte(text), v) == nil
}
