//go:build unix

package page

import (
	"cmp"
	"fmt"
	"io"

	"example.com/holdfast/bench/load"
	"example.com/holdfast/bench/measure"
)

// endToEnd prints the costs of a message that passes through a worker.
func (r Report) endToEnd(w io.Writer) {
	t := table{head: []string{"", "features", "concurrency", "messages per trial", "messages/s", "µs of CPU per message", "µs of that on the server", "disk flushes per message"}}
	for _, result := range r.Results {
		for _, row := range result.Rows {
			if !result.Workload.EndToEnd || result.Workload.Tmpfs || row.Skip != "" {
				continue
			}
			server := none
			if cpu := row.median(serverCPUPerMessage); cpu > 0 {
				server = figure(cpu)
			}
			flushes := none
			if r.Device {
				flushes = figure(row.median(flushesPerMessage))
			}
			features := cmp.Or(string(result.Workload.Features), "bare")
			t.add(row.Peer.Name, features, fmt.Sprint(max(result.Workload.Workers, 1)), thousands(fmt.Sprint(row.Samples[0].Messages)),
				figure(row.median(measure.Sample.Rate)), figure(row.median(cpuPerMessage)), server, flushes)
		}
	}
	if len(t.rows) > 0 {
		fmt.Fprint(w, `## End to end

At concurrency N, N producers enqueue one message per call while the library's own worker runs N
handlers, which only record the payload. A trial has a fixed number of messages and lasts from the
first enqueue until the last ack is durable. CPU time includes the servers, which share the machine;
the server's part is the primary's. The other queues are tuned as in the latency table.

`)
		t.write(w)
		r.features(w)
	}
}

// features describes the messages, and what each peer offers for them.
func (r Report) features(w io.Writer) {
	fmt.Fprintf(w, `A bare message has only a payload. With retention, it is kept for 24 hours after its ack, so the
store grows from trial to trial. A service message also has a kind, a new unique key and one of %d
groups, which take turns. Afterwards the benchmark counts the retained messages by kind and group,
and checks that a sample of the keys is still refused.

`, load.Groups)
	var list string
	for _, row := range r.result("service").Rows {
		if row.Skip == "" && row.Peer.Service != "" {
			list += fmt.Sprintf("- **%s**: %s\n", row.Peer.Name, row.Peer.Service)
		}
	}
	if list != "" {
		fmt.Fprintf(w, `The other queues use their nearest free features. None has groups, so they do less work than
Holdfast. A queue for each group would be the substitute, but would add polling or workers.

%s
`, list)
	}
}

func flushesPerMessage(s measure.Sample) float64 { return s.Flushes / float64(s.Messages) }

// cpuPerMessage returns microseconds.
func cpuPerMessage(s measure.Sample) float64 { return s.CPU.Seconds() * 1e6 / float64(s.Messages) }

// serverCPUPerMessage returns microseconds.
func serverCPUPerMessage(s measure.Sample) float64 {
	return s.ServerCPU.Seconds() * 1e6 / float64(s.Messages)
}
