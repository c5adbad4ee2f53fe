//go:build unix

package status

import (
	"fmt"

	"example.com/holdfast/queue"
)

// Rates holds the messages per second that entered and left a queue between two
// snapshots.
type Rates struct {
	In  *float64 `json:"in_per_second"` // null: not known
	Out *float64 `json:"out_per_second"`
}

// RatesOf computes a queue's rates. They are unknown if before is nil or a
// counter decreased, as it can after an unconfirmed read or a restore.
func RatesOf(before, now *Snapshot, name string) Rates {
	if before == nil {
		return Rates{}
	}
	then, known := before.Status.Queues[name]
	seconds := now.At.Sub(before.At).Seconds()
	if !known && !before.Status.Confirmed || seconds <= 0 {
		return Rates{}
	}
	was := then.Counters
	is := now.Status.Queues[name].Counters
	if decreased(was, is) {
		return Rates{}
	}
	in := float64(totalIn(is)-totalIn(was)) / seconds
	out := float64(totalOut(is)-totalOut(was)) / seconds
	return Rates{&in, &out}
}

func totalIn(c queue.Counters) uint64 { return c.Enqueued + c.Reprocessed }

func totalOut(c queue.Counters) uint64 {
	return c.Superseded + c.Completed + c.Failed + c.Cleared + c.Cancelled + c.Expired
}

func decreased(was, is queue.Counters) bool {
	return is.Enqueued < was.Enqueued || is.Reprocessed < was.Reprocessed || is.Superseded < was.Superseded ||
		is.Completed < was.Completed || is.Failed < was.Failed || is.Cleared < was.Cleared || is.Cancelled < was.Cancelled ||
		is.Expired < was.Expired
}

// differs compares rates, treating unknown as zero.
func (f Rates) differs(other Rates) bool {
	return value(f.In) != value(other.In) || value(f.Out) != value(other.Out)
}

func value(rate *float64) float64 {
	if rate == nil {
		return 0
	}
	return *rate
}

// rateText formats a rate in at most five cells.
func rateText(rate *float64) string {
	switch {
	case rate == nil:
		return "-"
	case *rate == 0:
		return "0"
	case *rate < 0.05:
		return "<0.1"
	case *rate < 9.95:
		return fmt.Sprintf("%.1f", *rate)
	case *rate < 9999.5:
		return fmt.Sprintf("%.0f", *rate)
	}
	return fmt.Sprintf("%.0fk", *rate/1000)
}
