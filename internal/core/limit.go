package core

import (
	"math"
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
}

func (s Settings) public() queue.Settings {
	return queue.Settings{Retention: duration(s.Retention), MaxPending: int(s.MaxPending), Concurrency: int(s.Concurrency), Rate: int(s.Rate), Per: duration(s.Per)}
}

func (q *Queue) setSettings(s Settings, only []queue.Setting) {
	for _, setting := range only {
		switch setting {
		case queue.RetentionSetting:
			q.Settings.Retention = s.Retention
		case queue.MaxPendingSetting:
			q.Settings.MaxPending = s.MaxPending
		case queue.ConcurrencySetting:
			q.Settings.Concurrency = s.Concurrency
		case queue.RateSetting:
			q.Settings.Rate = s.Rate
			q.Settings.Per = s.Per
		}
	}
	q.Extended = q.Extended || q.Settings != Settings{}
	if q.Settings.Rate == 0 {
		q.Window = nil
	}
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

// window returns a copy of the entries that still count. It drops those far in
// the future, so that setting the clock back does not stop the queue.
func (q *queueTx) window() (window []Claims) {
	if q.Window == nil {
		return nil
	}
	now := q.tx.Now.Millis()
	per := q.Settings.Per
	for _, c := range *q.Window {
		if now-per < c.At && c.At <= now+min(per, maxStepBack) {
			window = append(window, c)
		}
	}
	return window
}

// countClaim adds one claim to the window.
func (q *queueTx) countClaim() {
	if q.Settings.Rate == 0 {
		return
	}
	window := q.window()
	now := q.tx.Now.Millis()
	slice := q.Settings.Per/windowSlices + 1
	if last := len(window) - 1; last >= 0 && window[last].At/slice >= now/slice {
		window[last] = Claims{max(now, window[last].At), window[last].Count + 1}
	} else {
		window = append(window, Claims{now, 1})
	}
	q.Window = &window
}

// freeSlots returns how many more messages the concurrency limit allows.
func (q *queueTx) freeSlots() int64 {
	if q.Settings.Concurrency == 0 {
		return math.MaxInt32
	}
	return max(0, q.Settings.Concurrency-q.Counts.Processing)
}

// allowance returns how many messages a claim may take now. If only the rate
// limit makes that none, next is when it may change.
func (q *queueTx) allowance() (n int, next int64) {
	free := q.freeSlots()
	left := q.Settings.Rate
	if free == 0 || left == 0 {
		return int(free), 0
	}
	window := q.window()
	for _, c := range window {
		left -= c.Count
	}
	if left <= 0 {
		return 0, window[0].At + q.Settings.Per
	}
	return int(min(free, left)), 0
}
