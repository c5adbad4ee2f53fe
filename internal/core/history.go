package core

import (
	"slices"
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// A HistoryNote lists the ended attempts of a live, failed or retained message.
// It is apart from the message so that claims and extensions do not rewrite it.
type HistoryNote struct {
	ID       string     `json:"id"`
	Attempts *[]Attempt `json:"attempts"` // oldest first
}

// Attempt is the stored form of a queue.Attempt.
type Attempt struct {
	Number    uint64 `json:"n"`
	StartedAt int64  `json:"at"`
	Millis    int64  `json:"ms,omitzero"`
	Worker    string `json:"by,omitzero"`
	Ended     string `json:"end"`
	Error     string `json:"error,omitzero"`
}

// snoozed is the Attempt.Ended of a release with a delay, which the API reports
// as released. The other values are those of queue.AttemptEnd.
const snoozed = "snoozed"

// reapErrors holds the Attempt.Error for each cause of a reap.
var reapErrors = map[queue.ReapCause]string{
	queue.ReapedByDeadline:    "the lease expired",
	queue.ReapedByWorkerDeath: "the worker died",
	queue.ReapedByOperator:    "an operator ended the lease",
}

func (n HistoryNote) expiry() int64 { return 0 }

func (n HistoryNote) valid() bool { return n.ID != "" && n.Attempts != nil && len(*n.Attempts) > 0 }

// earlierAttempts returns a copy of m's history without the attempt of its lease.
// That one is there if it was reaped, which a valid receipt can still undo.
func (q *queueTx) earlierAttempts(m *Message) []Attempt {
	return slices.DeleteFunc(q.attempts(m), func(a Attempt) bool { return a.Number == m.Attempts })
}

// attempts returns a copy of m's stored history.
func (q *queueTx) attempts(m *Message) []Attempt {
	if m.Attempts == 0 {
		return nil
	}
	n := storedNote[HistoryNote](q, historyName(m.Generation))
	if n.Attempts == nil {
		return nil
	}
	return slices.Clone(*n.Attempts)
}

// recordAttempt adds the attempt of m's lease to its history.
func (q *queueTx) recordAttempt(id string, m *Message, ended, cause string) {
	if q.tx.DiskFull {
		return
	}
	endedAt := q.tx.Now.Millis()
	if ended == reaped && m.Lease.Deadline != 0 {
		endedAt = min(endedAt, m.Lease.Deadline)
	}
	q.putNote(historyName(m.Generation), q.historyWith(id, m, ended, cause, endedAt))
}

// historyWith returns the history of m once the attempt of its lease has ended.
func (q *queueTx) historyWith(id string, m *Message, ended, cause string, endedAt int64) HistoryNote {
	return appendAttempt(q.earlierAttempts(m), id, m, ended, cause, endedAt)
}

// Released returns the history n of the leased message m, once a transfer has
// released it. n may be zero.
func (n HistoryNote) Released(id string, m *Message) HistoryNote {
	var earlier []Attempt
	if n.Attempts != nil {
		earlier = slices.DeleteFunc(slices.Clone(*n.Attempts), func(a Attempt) bool { return a.Number == m.Attempts })
	}
	return appendAttempt(earlier, id, m, released, "", 0)
}

func appendAttempt(earlier []Attempt, id string, m *Message, ended, cause string, endedAt int64) HistoryNote {
	list := append(earlier, Attempt{
		Number: m.Attempts, StartedAt: m.Lease.ClaimedAt, Millis: max(0, endedAt-m.Lease.ClaimedAt),
		Worker: m.Lease.Label, Ended: ended, Error: cutText(cause, rules.MaxAttemptErrorBytes),
	})
	for len(list) > rules.MaxHistory || textBytes(list) > rules.MaxHistoryBytes {
		// Releases go first, so that many snoozes do not push the errors out.
		i := max(0, slices.IndexFunc(list[:len(list)-1], Attempt.wasReleased))
		list = slices.Delete(list, i, i+1)
	}
	return HistoryNote{id, &list}
}

func (a Attempt) wasReleased() bool {
	return a.Ended == released || a.Ended == snoozed || a.Ended == unhandled
}

// releaseEnding returns the Attempt.Ended of a release.
func releaseEnding(o queue.ReleaseOptions) string {
	switch {
	case o.Unhandled:
		return unhandled
	case o.Delay > 0:
		return snoozed
	}
	return released
}

func textBytes(list []Attempt) (n int) {
	for _, a := range list {
		n += len(a.Worker) + len(a.Error)
	}
	return n
}

// cutText shortens text to limit bytes without splitting a character.
func cutText(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit], "")
}

// history returns the Entry.History of m.
func (q *queueTx) history(m *Message) (out []queue.Attempt) {
	var list []Attempt
	if m.leased() {
		list = append(q.earlierAttempts(m), Attempt{Number: m.Attempts, StartedAt: m.Lease.ClaimedAt, Worker: m.Lease.Label})
	} else {
		list = q.attempts(m)
	}
	for _, a := range list {
		ended := queue.AttemptEnd(a.Ended)
		if a.Ended == snoozed {
			ended = queue.AttemptReleased
		}
		out = append(out, queue.Attempt{
			Number: a.Number, StartedAt: optionalTime(a.StartedAt), Duration: time.Duration(a.Millis) * time.Millisecond,
			Worker: a.Worker, Ended: ended, Delayed: a.Ended == snoozed, Error: a.Error,
		})
	}
	return out
}
