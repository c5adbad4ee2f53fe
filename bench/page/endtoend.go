//go:build unix

package page

import (
	"fmt"
	"io"

	"example.com/holdfast/bench/measure"
)

// endToEnd prints the costs of a message that passes through a worker, and the
// capacity of a Redis shard that follows from them.
func (r Report) endToEnd(w io.Writer) {
	costs := table{head: []string{"", "concurrency", "messages per trial", "messages/s", "µs of CPU per message", "disk flushes per message"}}
	shard := table{head: []string{"", "concurrency", "µs of server CPU per message", "messages/s per core", "bytes per pending message", "pending messages per GiB"}}
	for _, result := range r.Results {
		for _, row := range result.Rows {
			if !result.Workload.EndToEnd || row.Skip != "" {
				continue
			}
			concurrency := fmt.Sprint(max(result.Workload.Workers, 1))
			flushes := none
			if r.Device {
				flushes = figure(row.median(flushesPerMessage))
			}
			costs.add(row.Peer.Name, concurrency, thousands(fmt.Sprint(row.Samples[0].Messages)),
				figure(row.median(measure.Sample.Rate)), figure(row.median(cpuPerMessage)), flushes)

			cpu := row.median(func(s measure.Sample) float64 { return s.ServerCPU.Seconds() / float64(s.Messages) })
			if cpu == 0 {
				continue
			}
			cells := []string{row.Peer.Name, concurrency, figure(cpu * 1e6), figure(1 / cpu)}
			if row.ServerMemory > 0 {
				cells = append(cells, figure(row.ServerMemory), figure((1<<30)/row.ServerMemory))
			}
			shard.add(cells...)
		}
	}
	if len(costs.rows) > 0 {
		fmt.Fprint(w, `## End to end

At concurrency N, N producers enqueue one message per call while the library's own worker runs N
handlers, which only record the payload. A trial has a fixed number of messages and lasts from the
first enqueue until the last ack is durable. CPU time includes the server, which shares the machine.

`)
		costs.write(w)
	}
	if len(shard.rows) > 0 {
		fmt.Fprint(w, `## Capacity of one Redis shard

A shard runs scripts on one core, so its CPU time per message (INFO cpu) limits its rate. Memory is
the growth of MEMORY USAGE over all keys when one trial's messages are pending, payloads included.
The figures per core and per GiB are calculated upper bounds. They leave out waiting for fsync,
replication, AOF rewrites and fragmentation. Holdfast merges concurrent calls within a process, so
use the row for the concurrency of one client process, not the total of all clients.

`)
		shard.write(w)
	}
}

func flushesPerMessage(s measure.Sample) float64 { return s.Flushes / float64(s.Messages) }

// cpuPerMessage returns microseconds.
func cpuPerMessage(s measure.Sample) float64 { return s.CPU.Seconds() * 1e6 / float64(s.Messages) }
