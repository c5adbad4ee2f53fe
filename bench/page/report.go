//go:build unix

// Package page renders benchmark results as Markdown.
package page

import (
	"time"

	"example.com/holdfast/bench/load"
	"example.com/holdfast/bench/measure"
	"example.com/holdfast/bench/peer"
)

// A Report holds the results of one run.
type Report struct {
	Date    time.Time
	Machine string
	Server  string // name and version of the Redis server
	Reps    int
	Size    load.Size
	Device  bool // the device's counters could be read
	Peers   []peer.Peer
	Results []Result
	V1      []Result // the first row of each is the baseline
	Syncs   []Syncs
}

// A Result holds the measurements of one workload.
type Result struct {
	Workload load.Workload
	Rows     []Row // one for each peer
}

// A Row holds one peer's measurements for a workload.
type Row struct {
	Peer    peer.Peer
	Skip    string // reason for skipping, if any
	Samples []measure.Sample

	StateSize    int     // bytes of state.json before the first trial, or zero
	ServerMemory float64 // bytes per pending message, or zero
}

// Syncs holds a workload's syncs per message, by peer key.
type Syncs struct {
	Workload   load.Workload
	Skip       string // reason for skipping, if any
	PerMessage map[string]float64
}

// row returns a peer's row in a workload, or nil if it has no samples.
func (r Report) row(workload, key string) *Row { return r.result(workload).row(key) }

// result returns a workload's result, which is empty if it did not run.
func (r Report) result(workload string) Result {
	for _, result := range r.Results {
		if result.Workload.Key == workload {
			return result
		}
	}
	return Result{}
}

func (r Result) row(key string) *Row {
	for i := range r.Rows {
		if r.Rows[i].Peer.Key == key && len(r.Rows[i].Samples) > 0 {
			return &r.Rows[i]
		}
	}
	return nil
}

func (r *Row) median(pick func(measure.Sample) float64) float64 {
	return measure.Summarize(measure.Values(r.Samples, pick)).Median
}

// syncs returns a peer's syncs per message in a workload.
func (r Report) syncs(workload, key string) (float64, bool) {
	for _, s := range r.Syncs {
		if s.Workload.Key == workload {
			n, ok := s.PerMessage[key]
			return n, ok
		}
	}
	return 0, false
}
