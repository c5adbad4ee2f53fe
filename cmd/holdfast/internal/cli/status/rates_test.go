//go:build unix

package status

import (
	"testing"
	"time"

	"example.com/holdfast/queue"
)

func snapshotOf(second int, settled bool, c *queue.Counters) *Snapshot {
	v := &Snapshot{At: time.Unix(int64(second), 0)}
	v.Status.Confirmed, v.Status.Queues = settled, map[string]queue.QueueStatus{}
	if c != nil {
		v.Status.Queues["q"] = queue.QueueStatus{Counters: *c}
	}
	return v
}

func TestRates(t *testing.T) {
	was := &queue.Counters{Enqueued: 10, Reprocessed: 1, Completed: 5, Failed: 1, Superseded: 1, Cleared: 1}
	for _, try := range []struct {
		name    string
		before  *Snapshot
		now     *Snapshot
		in, out string
	}{
		{"first sample", nil, snapshotOf(2, true, was), "-", "-"},
		{"no activity", snapshotOf(0, true, was), snapshotOf(2, true, was), "0", "0"},
		{"messages in and out", snapshotOf(0, true, was), snapshotOf(4, true, &queue.Counters{Enqueued: 12, Reprocessed: 2, Completed: 7, Failed: 2, Superseded: 2, Cleared: 3}), "0.8", "1.5"},
		{"a new queue", snapshotOf(0, true, nil), snapshotOf(10, true, was), "1.1", "0.8"},
		{"queue missing from the previous sample", snapshotOf(0, false, nil), snapshotOf(10, true, was), "-", "-"},
		{"counter decreased", snapshotOf(0, true, was), snapshotOf(10, true, &queue.Counters{Enqueued: 100, Reprocessed: 1, Completed: 4, Failed: 1, Superseded: 1, Cleared: 1}), "-", "-"},
		{"no time elapsed", snapshotOf(2, true, was), snapshotOf(2, true, was), "-", "-"},
		{"clock set back", snapshotOf(9, true, was), snapshotOf(2, true, was), "-", "-"},
	} {
		f := RatesOf(try.before, try.now, "q")
		if in, out := rateText(f.In), rateText(f.Out); in != try.in || out != try.out {
			t.Errorf("%s: in %s, out %s; want %s, %s", try.name, in, out, try.in, try.out)
		}
	}
}

func TestRateText(t *testing.T) {
	for rate, want := range map[float64]string{0: "0", 0.01: "<0.1", 0.05: "0.1", 9.94: "9.9", 9.96: "10", 9999: "9999", 123456: "123k"} {
		if got := rateText(&rate); got != want {
			t.Errorf("%v: %s, want %s", rate, got, want)
		}
	}
}
