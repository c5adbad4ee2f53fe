//go:build unix

package page

import (
	"fmt"
	"io"
	"math"

	"example.com/holdfast/bench/load"
	"example.com/holdfast/bench/measure"
	"example.com/holdfast/bench/peer"
)

// The assumptions of the plan.
const (
	plannedRate = 100_000 // messages per second
	plannedLoad = 0.5     // share of a limit to plan with
	outage      = 60      // seconds without workers
)

// shapes lists the ways in which clients can use a shard, by workload key.
var shapes = []struct{ workload, clients string }{
	{"latency", "a worker that waits for each message"},
	{"sixteen", "16 processes, one call at a time each"},
	{"worker-64", "64 producers on one handle, 64 handlers on another"},
	{"batch", "one caller, batches of 100"},
}

// capacity prints what one Redis shard can handle and how many stores and shards
// plannedRate needs. Every figure is derived from this run.
func (r Report) capacity(w io.Writer) {
	t := table{head: []string{"clients", "replicas", "µs of server CPU per message", "CPU limit, messages/s", "measured, messages/s", "plan with, messages/s", "shards", "servers"}}
	for _, shape := range shapes {
		for _, engine := range []struct {
			key      string
			replicas int
		}{{"holdfast-redis", 0}, {"holdfast-replicated", peer.Replicas}} {
			row := r.row(shape.workload, engine.key)
			if row == nil {
				continue
			}
			cpu := row.median(serverCPUPerMessage)
			limit := 1e6 / cpu
			measured := none
			if r.result(shape.workload).Workload.Rate == 0 {
				measured = figure(row.median(measure.Sample.Rate))
			}
			shards := needed(limit)
			t.add(shape.clients, fmt.Sprint(engine.replicas), figure(cpu), figure(limit), measured,
				figure(limit*plannedLoad), thousands(fmt.Sprint(shards)), thousands(fmt.Sprint(shards*(1+engine.replicas))))
		}
	}
	if len(t.rows) == 0 {
		return
	}
	rate := figure(plannedRate)
	fmt.Fprintf(w, `## Capacity of a Redis shard, and %[1]s messages/s

A store lives on one shard, and a shard runs its scripts on one core. The primary's CPU time per
message (INFO cpu) therefore limits the rate of all its stores together. That time depends on the
clients: only concurrent calls on the same handle share a script. More processes do not make a
message cheaper, so choose the row by what one process sends to one store.

The CPU limit is one second divided by that time. A shard does not reach it, because the same thread
also waits for fsync. The measured rate includes that wait, but here the clients and replicas take
cores and disk from the primary. The first shape runs at the fixed rate of the latency table, so its
time includes waking the worker, claims that find nothing and the server's idle work.

The last three columns are **a calculation, not a measurement**:
shards = %[1]s ÷ (%[2]g × CPU limit), rounded up.

`, rate, plannedLoad)
	t.write(w)
	fmt.Fprintf(w, `You need **one store per shard** at least, each on its own primary, or with a name that hashes to
its own shard of a cluster. The calculation assumes that:

- Each server has a core as fast as this machine's and a disk of its own. The unused %.0f%% of the
  core's time covers fsync, AOF rewrites and bursts. On a slower disk, measure again.
- The application spreads messages evenly over the stores. Ordering, unique keys, limits, flows and
  atomic updates hold only within a store, so related messages must go to the same one.
- A message has %d bytes and succeeds at once, without keys, groups, checkpoints or retention.
- Each process uses few stores. Spreading its calls over all of them leaves few to share a script.
- A network round trip to clients and replicas adds latency, but no CPU time on the primary.
- A message costs the same however many workers wait, and idle workers cost nothing.
  [Many waiting workers](internals/waiting.md) measures both.

`, 100*(1-plannedLoad), load.PayloadBytes)
	r.memory(w)
	r.localStores(w)
}

// needed returns how many units with the given limit plannedRate needs.
func needed(limit float64) int { return int(math.Ceil(plannedRate / (limit * plannedLoad))) }

// memory prints the server memory that a backlog occupies.
func (r Report) memory(w io.Writer) {
	t := table{head: []string{"", "bytes per pending message", "pending messages per GiB", fmt.Sprintf("GiB after %d s", outage)}}
	for _, row := range r.result("worker-64").Rows {
		if row.ServerMemory > 0 && row.Peer.Key != "holdfast-replicated" {
			perGiB := (1 << 30) / row.ServerMemory
			t.add(row.Peer.Name, figure(row.ServerMemory), figure(perGiB), figure(plannedRate*outage/perGiB))
		}
	}
	if len(t.rows) > 0 {
		fmt.Fprintf(w, `A backlog must fit in memory. These sizes are the growth of MEMORY USAGE over all keys, payloads
included. The last column is the backlog on all primaries together if the workers stop at %s
messages/s. Each replica needs as much again. Add room for fragmentation and for AOF rewrites.

`, figure(plannedRate))
		t.write(w)
	}
}

// localStores prints how many file or SQLite stores plannedRate needs.
func (r Report) localStores(w io.Writer) {
	t := table{head: []string{"", "measured, messages/s", "plan with, messages/s", "stores"}}
	for _, key := range []string{"holdfast", "holdfast-sqlite"} {
		if row := r.row("worker-64", key); row != nil {
			rate := row.median(measure.Sample.Rate)
			t.add(row.Peer.Name, figure(rate), figure(rate*plannedLoad), fmt.Sprint(needed(rate)))
		}
	}
	if len(t.rows) > 0 {
		fmt.Fprint(w, `A file or SQLite store commits one batch at a time and has no replica. The same calculation, from
the end-to-end rate at concurrency 64, assumes one process per store and a machine like this one for
each.

`)
		t.write(w)
	}
}
