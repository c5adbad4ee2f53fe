//go:build unix

package page

import (
	"fmt"
	"io"

	"example.com/holdfast/bench/measure"
	"example.com/holdfast/bench/peer"
)

// targets lists the least throughput wanted of an engine relative to a peer.
// A row without a ratio is only shown.
var targets = []struct {
	engine, workload, other string
	ratio                   float64
}{
	{"holdfast", "one", "floor-rename", 0.7},
	{"holdfast", "one", "floor-object", 0},
	{"holdfast", "64", "goqite", 10},
	{"holdfast", "256", "redis", 1},
	{"holdfast", "batch", "goqite", 4},
	{"holdfast", "four", peer.Single, 0.85},
	{"holdfast-sqlite", "one", "goqite", 0.8},
	{"holdfast-sqlite", "64", "goqite", 5},
	{"holdfast-sqlite", "worker", "river", 1},
	{"holdfast-sqlite", "worker-64", "river", 1},
	{"holdfast-sqlite", "service", "river", 1},
	{"holdfast-redis", "worker", "asynq", 1},
	{"holdfast-redis", "worker", "bullmq", 1},
	{"holdfast-redis", "worker-64", "asynq", 1},
	{"holdfast-redis", "worker-64", "bullmq", 1},
	{"holdfast-redis", "service", "asynq", 1},
	{"holdfast-redis", "service", "bullmq", 1},
}

// targets prints each measured target and whether the median ratio meets it.
func (r Report) targets(w io.Writer) {
	t := table{head: []string{"engine", "workload", "messages/s", "compared with", "ratio (min–max)", "target", ""}}
	rate := measure.Sample.Rate
	for _, target := range targets {
		result := r.result(target.workload)
		own, other := result.row(target.engine), result.row(target.other)
		if own == nil || other == nil {
			continue
		}
		cells := []string{own.Peer.Engine, result.Workload.Title, figure(own.median(rate)), other.Peer.Name, speedup(own, other, rate, false)}
		if target.ratio > 0 {
			verdict := "met"
			if ratio(own, other, rate).Median < target.ratio {
				verdict = "**missed**"
			}
			cells = append(cells, fmt.Sprint(target.ratio), verdict)
		}
		t.add(cells...)
	}
	if len(t.rows) > 0 {
		fmt.Fprint(w, `## Targets

The ratio is Holdfast's throughput divided by the other's. The floors are not queues. The first only
writes, syncs and renames a file for each call. The second also writes and syncs the payload object
that the file engine's format requires for an enqueue.

`)
		t.write(w)
	}
}
