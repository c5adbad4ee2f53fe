package monitor

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"example.com/holdfast/queue"
)

const (
	maxSamples = 720
	maxQueues  = 200 // per sample; those with the most messages are kept
	total      = ""  // stands for all queues
)

// A Series holds one column per measurement and one row per sample, oldest first.
type Series struct {
	StepMS        int64      `json:"step_ms" doc:"the usual time between samples"`
	Time          []int64    `json:"time" doc:"Unix seconds; the other arrays have one value for each"`
	Ready         []uint64   `json:"ready"`
	Scheduled     []uint64   `json:"scheduled"`
	Blocked       []uint64   `json:"blocked"`
	Processing    []uint64   `json:"processing"`
	Failed        []uint64   `json:"failed"`
	EnqueuedRate  []*float64 `json:"enqueued_rate" doc:"messages per second since the previous sample; null in the first"`
	CompletedRate []*float64 `json:"completed_rate"`
	RetriedRate   []*float64 `json:"retried_rate"`
	FailedRate    []*float64 `json:"failed_rate"`
}

// A point holds a queue's counts and the increase of its counters, in the order
// of the columns of a Series.
type point [9]uint64

type sample struct {
	at      time.Time
	elapsed time.Duration // since the previous sample; zero in the first
	queues  map[string]point
	partial bool // some queues did not fit
}

// A Timeline keeps the latest 720 samples. It is safe for concurrent use.
type Timeline struct {
	Step time.Duration // it keeps one sample per step

	mu       sync.Mutex
	samples  []sample
	previous queue.Status
}

// Add records st, unless the ring already has a sample for this step.
func (r *Timeline) Add(now time.Time, st queue.Status) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := sample{at: now.Round(0), queues: map[string]point{}} // wall time, which includes a suspend
	if n := len(r.samples); n > 0 {
		s.elapsed = s.at.Sub(r.samples[n-1].at)
		switch {
		case s.elapsed < 0: // the clock was set back
			r.samples = nil
			s.elapsed = 0
		case s.elapsed.Round(time.Second) < r.Step:
			return
		}
	}
	var sum point
	points := map[string]point{}
	weight := map[string]uint64{}
	for name, q := range st.Queues {
		points[name] = measure(q, r.previous.Queues[name].Counters)
		for i, n := range points[name] {
			sum[i] += n
			weight[name] += n
		}
	}
	maps.DeleteFunc(points, func(name string, _ point) bool { return weight[name] == 0 })
	names := slices.SortedFunc(maps.Keys(points), func(a, b string) int { return cmp.Or(cmp.Compare(weight[b], weight[a]), cmp.Compare(a, b)) })
	for _, name := range names[:min(len(names), maxQueues)] {
		s.queues[name] = points[name]
	}
	s.partial = len(names) > maxQueues
	s.queues[total] = sum
	if len(r.samples) == maxSamples {
		r.samples = slices.Delete(r.samples, 0, 1)
	}
	r.samples = append(r.samples, s)
	r.previous = st
}

func measure(q queue.QueueStatus, old queue.Counters) point {
	c := q.Counters
	if c.Enqueued < old.Enqueued || c.Completed < old.Completed || c.Retried < old.Retried || c.Failed < old.Failed {
		old = queue.Counters{} // the queue was deleted and used again
	}
	return point{
		q.Ready, q.Scheduled, q.Blocked, q.Processing, q.Failed,
		c.Enqueued - old.Enqueued, c.Completed - old.Completed, c.Retried - old.Retried, c.Failed - old.Failed,
	}
}

// Series returns the history of a queue, or of all queues together if name is empty.
func (r *Timeline) Series(name string) Series {
	r.mu.Lock()
	samples := slices.DeleteFunc(slices.Clone(r.samples), func(s sample) bool {
		_, recorded := s.queues[name]
		return s.partial && !recorded
	})
	r.mu.Unlock()
	count := func(i int) []uint64 { return column(samples, func(s sample) uint64 { return s.queues[name][i] }) }
	rate := func(i int) []*float64 {
		return column(samples, func(s sample) *float64 {
			if s.elapsed == 0 {
				return nil
			}
			return new(math.Round(1000*float64(s.queues[name][i])/s.elapsed.Seconds()) / 1000)
		})
	}
	return Series{
		r.Step.Milliseconds(), column(samples, func(s sample) int64 { return s.at.Unix() }),
		count(0), count(1), count(2), count(3), count(4), rate(5), rate(6), rate(7), rate(8),
	}
}

func column[T any](samples []sample, value func(sample) T) []T {
	out := make([]T, len(samples))
	for i, s := range samples {
		out[i] = value(s)
	}
	return out
}
