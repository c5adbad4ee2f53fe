package core

import (
	"math"
	"slices"
	"time"

	"example.com/holdfast/queue"
)

// Settings is the stored form of queue.Settings, with milliseconds.
type Settings struct {
	Retention   int64 `json:"retention,omitzero"`
	MaxPending  int64 `json:"max_pending,omitzero"`
	Concurrency int64 `json:"concurrency,omitzero"`
	Rate        int64 `json:"rate,omitzero"`
	Per         int64 `json:"per,omitzero"`

	GroupConcurrency int64 `json:"group_concurrency,omitzero"`
	GroupRate        int64 `json:"group_rate,omitzero"`
	GroupPer         int64 `json:"group_per,omitzero"`
}

func (s Settings) public() queue.Settings {
	return queue.Settings{
		Retention: duration(s.Retention), MaxPending: int(s.MaxPending),
		Concurrency: int(s.Concurrency), Rate: queue.Rate{Count: int(s.Rate), Per: duration(s.Per)},
		GroupConcurrency: int(s.GroupConcurrency), GroupRate: queue.Rate{Count: int(s.GroupRate), Per: duration(s.GroupPer)},
	}
}

// A settingsEdit holds new values for the fields of Settings with the same
// names. A nil field leaves the setting as it is.
type settingsEdit struct {
	Retention, MaxPending                 *int64
	Concurrency, Rate, Per                *int64
	GroupConcurrency, GroupRate, GroupPer *int64
}

func settingsEditOf(o queue.ConfigureOptions) (e settingsEdit) {
	if o.Retention != nil {
		e.Retention = new(millis(*o.Retention))
	}
	if o.MaxPending != nil {
		e.MaxPending = new(int64(*o.MaxPending))
	}
	if o.Concurrency != nil {
		e.Concurrency = new(int64(*o.Concurrency))
	}
	if o.Rate != nil {
		e.Rate = new(int64(o.Rate.Count))
		e.Per = new(millis(o.Rate.Per))
	}
	if o.GroupConcurrency != nil {
		e.GroupConcurrency = new(int64(*o.GroupConcurrency))
	}
	if o.GroupRate != nil {
		e.GroupRate = new(int64(o.GroupRate.Count))
		e.GroupPer = new(millis(o.GroupRate.Per))
	}
	return e
}

func setIfGiven[T any](field, value *T) {
	if value != nil {
		*field = *value
	}
}

// setSettings reports whether it is done. If not, a review must continue. A nil
// namespace leaves the failed namespace as it is.
func (q *queueTx) setSettings(e settingsEdit, namespace *string) (done bool) {
	before := q.Settings.groupLimit()
	setIfGiven(&q.Namespace, namespace)
	setIfGiven(&q.Settings.Retention, e.Retention)
	setIfGiven(&q.Settings.MaxPending, e.MaxPending)
	setIfGiven(&q.Settings.Concurrency, e.Concurrency)
	setIfGiven(&q.Settings.Rate, e.Rate)
	setIfGiven(&q.Settings.Per, e.Per)
	setIfGiven(&q.Settings.GroupConcurrency, e.GroupConcurrency)
	setIfGiven(&q.Settings.GroupRate, e.GroupRate)
	setIfGiven(&q.Settings.GroupPer, e.GroupPer)
	q.Extended = q.Extended || q.Settings != Settings{}
	if q.Settings.Rate == 0 {
		q.Window = nil
	}
	if q.Settings.groupLimit() != before {
		q.startReview()
	}
	return q.reviewGroups(removeStep)
}

func millis(d time.Duration) int64        { return (d + time.Millisecond - 1).Milliseconds() }
func duration(millis int64) time.Duration { return time.Duration(millis) * time.Millisecond }

// Claims is an entry of the sliding window that enforces a rate limit. Claims
// in the same sixteenth of the period share an entry, and all count as if made
// with the last. That bounds the window's size and never exceeds the rate.
type Claims struct {
	At    int64 `json:"at"`
	Count int64 `json:"count"`
}

const windowSlices = 16

// A limit is the concurrency and rate of a queue, or of each of its groups.
type limit struct{ concurrency, rate, per int64 }

func (s Settings) queueLimit() limit { return limit{s.Concurrency, s.Rate, s.Per} }
func (s Settings) groupLimit() limit { return limit{s.GroupConcurrency, s.GroupRate, s.GroupPer} }

// current returns a copy of the entries that still count. It drops those far in
// the future, so that setting the clock back does not stop the queue.
func (l limit) current(stored *[]Claims, now int64) (window []Claims) {
	if stored == nil {
		return nil
	}
	for _, c := range *stored {
		if now-l.per < c.At && c.At <= now+min(l.per, maxStepBack) {
			window = append(window, c)
		}
	}
	return window
}

// counted returns a window with one more claim, or nil if there is no rate.
func (l limit) counted(stored *[]Claims, now int64) *[]Claims {
	if l.rate == 0 {
		return nil
	}
	window := l.current(stored, now)
	slice := l.per/windowSlices + 1
	if last := len(window) - 1; last >= 0 && window[last].At/slice >= now/slice {
		window[last] = Claims{max(now, window[last].At), window[last].Count + 1}
	} else {
		window = append(window, Claims{now, 1})
	}
	return &window
}

// freeSlots returns how many more messages the concurrency allows.
func (l limit) freeSlots(processing int64) int64 {
	if l.concurrency == 0 {
		return math.MaxInt32
	}
	return max(0, l.concurrency-processing)
}

// allowance returns how many messages a claim may take now. If only the rate
// makes that none, next is when it allows one again.
func (l limit) allowance(processing int64, stored *[]Claims, now int64) (n int, next int64) {
	free := l.freeSlots(processing)
	if free == 0 || l.rate == 0 {
		return int(free), 0
	}
	left := l.rate
	for _, c := range slices.Backward(l.current(stored, now)) {
		left -= c.Count
		if left <= 0 {
			return 0, c.At + l.per
		}
	}
	return int(min(free, left)), 0
}

// allowance is the allowance of the queue's own limit.
func (q *queueTx) allowance() (n int, next int64) {
	return q.Settings.queueLimit().allowance(q.Counts.Processing, q.Window, q.tx.Now.Millis())
}
