package history

import (
	"cmp"
	"encoding/json"
	"slices"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// An Attempt is a queue.Attempt without its worker. The steps have no labels, and
// their causes are too short to reach a limit.
type Attempt struct {
	Number    uint64 `json:"n"`
	StartedAt int64  `json:"at,omitempty"`
	Millis    int64  `json:"ms,omitempty"`
	Ended     string `json:"ended,omitempty"`
	Delayed   bool   `json:"delayed,omitempty"`
	Error     string `json:"error,omitempty"`
}

var reapErrors = map[queue.ReapCause]string{
	queue.ReapedByDeadline: "the lease expired", queue.ReapedByWorkerDeath: "the worker died", queue.ReapedByOperator: "an operator ended the lease",
}

// attemptsBefore returns the recorded attempts of x with a number below n.
func (x *message) attemptsBefore(n uint64) (list []Attempt) {
	if err := json.Unmarshal([]byte(cmp.Or(x.history, "null")), &list); err != nil {
		panic(err) // from text
	}
	return slices.DeleteFunc(list, func(a Attempt) bool { return a.Number >= n })
}

// releasedWithDelay makes endAttempt record a release with Attempt.Delayed.
const releasedWithDelay = "released with a delay"

// endAttempt records how the last claim of x ended.
func (m *Model) endAttempt(x *message, how, cause string) {
	until := m.Now
	if how == "reaped" && x.deadline != 0 {
		until = min(until, x.deadline)
	}
	list := x.attemptsBefore(x.attempts)
	if len(list) == rules.MaxHistory {
		i := slices.IndexFunc(list, func(a Attempt) bool { return slices.Contains([]string{"released", "unhandled"}, a.Ended) })
		list = slices.Delete(list, max(i, 0), max(i, 0)+1)
	}
	delayed := how == releasedWithDelay
	if delayed {
		how = "released"
	}
	x.history = text(append(list, Attempt{x.attempts, x.claimedAt, max(0, until-x.claimedAt), how, delayed, cause}))
}

// historyOf returns the Entry.History of x.
func historyOf(x *message) []Attempt {
	if x.phase == leased {
		return append(x.attemptsBefore(x.attempts), Attempt{Number: x.attempts, StartedAt: x.claimedAt})
	}
	return x.attemptsBefore(x.attempts + 1)
}

// retained reports whether x has ended for good and is still kept.
func (m *Model) retained(x *message) bool {
	return !x.stored() && x.phase != purged && m.lasts(x.keptUntil)
}

func (m *Model) listed(x *message) bool { return x.phase == failed || m.retained(x) }

func (m *Model) listFinished(st Step, got *Result) (want Result) {
	if m.RealClock { // the order depends on times that the model does not know
		return *got
	}
	list := m.all(func(x *message) bool {
		return x.queue == st.Queue && m.listed(x) && (st.State == "" || m.fate(x, Fate{}).State == st.State)
	})
	slices.SortFunc(list, func(a, b *message) int { return cmp.Or(cmp.Compare(b.endedAt, a.endedAt), b.seq-a.seq) })
	want.Revision = m.observeRevision(got.Revision)
	want.Entries = m.entries(st, list, got)
	return want
}

func (m *Model) show(st Step, got *Result) Result {
	if live := m.selected(st.Queue, st.IDs[0], st.Gen); live != nil {
		return Result{Entries: m.entries(st, live[len(live)-1:], got)}
	}
	x := m.ended(st)
	if x != nil && x.tied && st.Gen == "" {
		return *got
	}
	if x == nil || !m.listed(x) {
		x = m.failure(st)
		if x == nil {
			return refused(queue.ErrNotFound)
		}
		m.reach("show: an earlier failure is found")
		if m.RealClock && len(got.Entries) == 1 { // the model does not know which is the latest
			st.Gen = got.Entries[0].Gen
			x = cmp.Or(m.failure(st), x)
		}
	}
	if m.retained(x) {
		m.reach("outcome: the message is retained")
	}
	return Result{Entries: m.entries(st, []*message{x}, got)}
}
