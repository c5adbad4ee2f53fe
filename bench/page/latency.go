//go:build unix

package page

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"example.com/holdfast/bench/measure"
)

// latency prints the time from a message's arrival to the start of its handler.
func (r Report) latency(w io.Writer) {
	result := r.result("latency")
	t := table{head: []string{"", "settings", "p50, ms", "p99, ms", "p99 by round", "µs of CPU per message"}}
	messages := 0
	for _, row := range result.Rows {
		if row.Skip != "" {
			t.add(row.Peer.Name, row.Skip)
			continue
		}
		var all []time.Duration
		for _, s := range row.Samples {
			all = append(all, s.Latencies...)
		}
		messages = len(all)
		rounds := measure.Summarize(measure.Values(row.Samples, func(s measure.Sample) float64 { return percentile(s.Latencies, 99) }))
		t.add(row.Peer.Name, cmp.Or(row.Peer.Tuned, "default"), figure(percentile(all, 50)), figure(percentile(all, 99)),
			figure(rounds.Min)+"–"+figure(rounds.Max), figure(row.median(cpuPerMessage)))
	}
	if len(t.rows) == 0 {
		return
	}
	fmt.Fprintf(w, `## Latency from enqueue to start

Messages arrive at %d per second, at random times that are the same for every queue. Latency runs
from a message's scheduled arrival to the start of its handler, so it includes a durable enqueue and
a durable claim. No enqueue waits for an earlier one, so a stall counts for every message that it
delays. The percentiles cover all rounds: %s messages for each queue.

The producer and the library's worker run in one process, on separate handles and connections. Every
worker has %d handlers. "Default" means that nothing else is set, apart from the durability above.
Holdfast and BullMQ are notified of a message and have no polling interval to tune. The others trade
latency for CPU time, which here includes waiting and the servers.

The references are not queues. The first shows the benchmark's own delay. The second shows the delay
and CPU time that the benchmark adds to BullMQ's rows, which it drives through a pipe.

`, result.Workload.Rate, thousands(fmt.Sprint(messages)), result.Workload.Workers)
	t.write(w)
}

// percentile returns milliseconds.
func percentile(times []time.Duration, p int) float64 {
	return measure.Percentile(times, p).Seconds() * 1e3
}
