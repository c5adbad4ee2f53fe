//go:build unix

package load

import (
	"slices"

	"example.com/holdfast/bench/peer"
)

// A Workload is a benchmark scenario.
type Workload struct {
	Key   string // command-line name
	Title string // table heading

	Workers   int  // goroutines per process; default 1
	Batch     int  // messages per call; default 1
	Processes int  // child processes; zero runs in this process
	Combined  bool // combine each ack with the next claim
	Depth     int  // backlog of pending messages
	Claimed   int  // messages that stay processing throughout
	Reopen    bool // measure only opening and the first claim
	EndToEnd  bool // consume through the library's own worker
	Tmpfs     bool // run on tmpfs to measure CPU time
	V1        bool // compare the v1 mechanisms instead of the peers
	Deep      bool // requires -deep: setup takes minutes
	Rate      int  // arrivals per second; if set, the workload measures latency
	Stretch   int  // multiplies the time limit; default 1

	Features Features // of the messages; requires EndToEnd
	Peers    []string // if set, the keys of the only peers to run
}

// All lists the workloads in the order of the tables.
func All() []Workload {
	return []Workload{
		{Key: "one", Title: "One goroutine"},
		{Key: "64", Title: "64 goroutines", Workers: 64},
		{Key: "256", Title: "256 goroutines", Workers: 256},
		{Key: "batch", Title: "Batches of 100", Batch: 100},
		{Key: "combined", Title: "Ack and next claim in one call, one goroutine", Combined: true},
		{Key: "combined-64", Title: "Ack and next claim in one call, 64 goroutines", Combined: true, Workers: 64},
		{Key: "worker", Title: "End to end, concurrency 1", EndToEnd: true},
		{Key: "worker-64", Title: "End to end, concurrency 64", EndToEnd: true, Workers: 64},
		{Key: "retention", Title: "End to end with retention, concurrency 64", EndToEnd: true, Workers: 64, Features: Retention},
		{Key: "service", Title: "End to end as a service, concurrency 64", EndToEnd: true, Workers: 64, Features: Service},
		{Key: "latency", Title: "Enqueue to start", Rate: 100, Workers: 64, Stretch: 16},
		{Key: "four", Title: "Four processes", Processes: 4},
		{Key: "sixteen", Title: "16 processes", Processes: 16, Stretch: 4, Peers: []string{"holdfast-redis", "holdfast-replicated"}},
		{Key: "claimed", Title: "1,000 messages processing", Claimed: 1000},
		{Key: "1k", Title: "1,000 messages pending", Depth: 1000},
		{Key: "100k", Title: "100,000 messages pending", Depth: 100_000},
		{Key: "1m", Title: "1,000,000 messages pending", Depth: 1_000_000, Deep: true},
		{Key: "open", Title: "Opening and first claim, 100,000 pending", Depth: 100_000, Reopen: true},
		{Key: "cpu", Title: "CPU time on tmpfs, one goroutine", Tmpfs: true},
		{Key: "cpu-64", Title: "CPU time on tmpfs, 64 goroutines", Workers: 64, Tmpfs: true},
		{
			Key: "cpu-service", Title: "CPU time on tmpfs, end to end as a service, concurrency 64",
			EndToEnd: true, Workers: 64, Features: Service, Tmpfs: true, Peers: []string{"holdfast", peer.Control, "holdfast-sqlite"},
		},
		{Key: "v1", Title: "v1 on disk", V1: true},
		{Key: "v1-tmpfs", Title: "v1 on tmpfs", V1: true, Tmpfs: true},
	}
}

// Includes reports whether p belongs in the workload's table.
func (w Workload) Includes(p peer.Peer) bool {
	if p.Floor && (w.Depth > 0 || w.Claimed > 0 || w.Tmpfs || w.Processes > 1) {
		return false // a floor measures only the cost of syncing
	}
	if w.EndToEnd && !p.HasWorker || w.Rate > 0 && !p.HasListener {
		return false
	}
	if w.Peers != nil && !slices.Contains(w.Peers, p.Key) {
		return false
	}
	return w.workers() >= p.MinWorkers && (p.Only == nil || slices.Contains(p.Only, w.Key))
}

// Skip returns the reason to skip p, or "" if it can run.
func (w Workload) Skip(p peer.Peer) string {
	switch {
	case p.Missing != "":
		return p.Missing
	case p.NoBatch && w.Batch > 1:
		return "no batches"
	case p.OneProcess && w.Processes > 1:
		return "one process only"
	case p.MaxDepth > 0 && w.Depth > p.MaxDepth:
		return "too slow to fill"
	}
	return ""
}

func (w Workload) workers() int { return max(w.Workers, 1) }

func (w Workload) batch() int { return max(w.Batch, 1) }

// count scales a per-goroutine limit by the workers and the batch size.
func (w Workload) count(messages int) int {
	if w.EndToEnd {
		return messages * min(w.workers(), 8) // these trials have no time limit
	}
	return messages * w.workers() * w.batch()
}
