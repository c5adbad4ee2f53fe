package monitor

import (
	"maps"
	"slices"
	"sync"
	"time"

	"example.com/holdfast/worker"
)

var durationDesc = &Desc{
	Name:   "holdfast_handler_duration_seconds",
	Help:   "How long handlers ran, by the action that they requested.",
	Type:   Histogram,
	Labels: []string{"action", "queue"},
}

// Bounds holds the upper bounds of a histogram's buckets, in seconds.
var Bounds = []float64{0.005, 0.025, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 900, 3600}

// durations holds the histograms of handler durations.
type durations struct {
	mu     sync.Mutex
	queues map[string]map[string]*Sample // by queue and action
}

// Observe records the handler duration in a worker's event. Of the events about
// one attempt, exactly one has both an action and a duration.
func (m *Monitor) Observe(e worker.Event) {
	if e.Action != "" && e.Elapsed > 0 {
		m.ObserveHandler(e.Queue, string(e.Action), e.Elapsed)
	}
}

// ObserveHandler records one handler duration. It ignores queues beyond the
// first MaxQueues that it sees.
func (m *Monitor) ObserveHandler(queue, action string, elapsed time.Duration) {
	d := &m.durations
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.queues[queue] == nil {
		if len(d.queues) == MaxQueues {
			return
		}
		d.queues[queue] = map[string]*Sample{}
	}
	s := d.queues[queue][action]
	if s == nil {
		s = &Sample{Desc: durationDesc, Labels: []string{action, queue}, Buckets: make([]uint64, len(Bounds))}
		d.queues[queue][action] = s
	}
	s.Count++
	s.Value += elapsed.Seconds()
	for i, bound := range Bounds {
		if elapsed.Seconds() <= bound {
			s.Buckets[i]++
		}
	}
}

func (d *durations) samples() []Sample {
	d.mu.Lock()
	defer d.mu.Unlock()
	var all []Sample
	for _, queue := range slices.Sorted(maps.Keys(d.queues)) {
		for _, action := range slices.Sorted(maps.Keys(d.queues[queue])) {
			s := *d.queues[queue][action]
			s.Buckets = slices.Clone(s.Buckets)
			all = append(all, s)
		}
	}
	return all
}
