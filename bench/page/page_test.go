//go:build unix

package page

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/bench/load"
	"example.com/holdfast/bench/measure"
	"example.com/holdfast/bench/peer"
	"example.com/holdfast/internal/crashtest/testrun"
)

func TestMain(m *testing.M) { os.Exit(testrun.CheckLeaks(m)) }

func TestFigure(t *testing.T) {
	for x, want := range map[float64]string{
		0: "0.00", 0.0123: "0.012", 0.0996: "0.10", 1.234: "1.23", 9.996: "10.0", 12.34: "12.3",
		99.96: "100", 1234.5: "1,234", 1234567: "1,234,567", -1234: "-1,234",
	} {
		if got := figure(x); got != want {
			t.Errorf("%v: got %q, want %q", x, got, want)
		}
	}
}

func TestSize(t *testing.T) {
	for n, want := range map[float64]string{300: "300 B", 2048: "2.00 KiB", 150 << 20: "150 MiB"} {
		if got := size(n); got != want {
			t.Errorf("%v: got %q, want %q", n, got, want)
		}
	}
}

func TestTable(t *testing.T) {
	table := table{head: []string{"", "a", "b"}}
	table.add("x", "1", none)
	var out strings.Builder
	table.write(&out)
	const want = "|  | a | b |\n| --- | ---: | ---: |\n| x | 1 | – |\n\n"
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", out.String(), want)
	}
}

var (
	own   = peer.Peer{Key: "holdfast", Name: "own", Engine: "file"}
	other = peer.Peer{Key: "goqite", Name: "other"}
	gone  = peer.Peer{Key: "gone", Name: "gone", Missing: "not here"}
	floor = peer.Peer{Key: "floor-rename", Name: "floor", Floor: true}
)

// samplesOf returns a 100-message sample for each per-message time in ms.
func samplesOf(ms ...float64) (samples []measure.Sample) {
	for _, x := range ms {
		d := time.Duration(x * 100 * float64(time.Millisecond))
		samples = append(samples, measure.Sample{Messages: 100, Elapsed: d, CPU: d / 10, ServerCPU: d / 20, Written: 51200, Flushes: 300})
	}
	return samples
}

// report returns a fixture in which Holdfast takes 1, 2 and 4 ms per message
// and the other peer twice as long.
func report() Report {
	rows := func(own1, other1 []measure.Sample) []Row {
		return []Row{
			{Peer: own, Samples: own1, StateSize: 4096, ServerMemory: 1024},
			{Peer: other, Samples: other1},
			{Peer: gone, Skip: "not here"},
			{Peer: floor, Samples: samplesOf(0.9)},
		}
	}
	fast, slow := samplesOf(1, 2, 4), samplesOf(2, 4, 8)
	one := load.Workload{Key: "one", Title: "One"}
	many := load.Workload{Key: "64", Title: "Many", Workers: 64}
	return Report{
		Machine: "a machine", Reps: 3, Size: load.Size{Messages: 1000, Limit: time.Second}, Device: true,
		Peers: []peer.Peer{own, other, gone, floor},
		Results: []Result{
			{Workload: one, Rows: rows(fast, slow)},
			{Workload: load.Workload{Key: "worker", EndToEnd: true}, Rows: rows(fast, slow)},
			{Workload: many, Rows: rows(fast, slow)},
			{Workload: load.Workload{Key: "1k", Title: "Deep", Depth: 1000}, Rows: rows(samplesOf(3), samplesOf(4))},
			{Workload: load.Workload{Key: "open", Title: "Open", Depth: 1000, Reopen: true}, Rows: rows(fast, slow)},
			{Workload: load.Workload{Key: "cpu", Title: "CPU", Tmpfs: true}, Rows: rows(fast, slow)},
		},
		V1: []Result{{Rows: rows(fast, slow)}},
		Syncs: []Syncs{
			{Workload: one, PerMessage: map[string]float64{"holdfast": 9, "goqite": 1, "floor-rename": 3}},
			{Workload: many, PerMessage: map[string]float64{"holdfast": 0.5, "goqite": 1}},
		},
	}
}

func render(r Report) string {
	var out strings.Builder
	Write(&out, r)
	return out.String()
}

func TestWrite(t *testing.T) {
	page := render(report())
	for name, want := range map[string]string{
		"the machine":       "0001-01-01: a machine.",
		"target met":        "| floor | 0.90 (0.90–0.90) | 0.7 | met |",
		"target missed":     "| other | 2.00 (2.00–2.00) | 10 | **missed** |",
		"end to end":        "| own | bare | 1 | 100 | 500 | 200 | 100 | 3.00 |",
		"skipped":           "| gone | not here | – | – |",
		"rates, and ratios": "| other | 250 | 125–500 | 2.00 (2.00–2.00) |",
		"times, and ratios": "| other | 400 | 200–800 | 2.00 (2.00–2.00) |",
		"depth":             "| other | 4.00 | 4.00 (1.00) |",
		"depth of ours":     "| own | 2.00 | 3.00 (1.50) |",
		"the device":        "| own | 512 B | 3.00 | 512 B | 3.00 |",
		"the state":         "| 1,000 | 4.00 KiB |",
		"grouped syncs":     "| own | 9.00 | 0.50 | 10.0% |",
		"ungrouped syncs":   "| other | 1.00 | 1.00 | 10.0% |",
		"v1 ratios":         "| other | 3 | 250 | 0.50 (0.50–0.50) |",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("%s: %q is missing", name, want)
		}
	}
	if t.Failed() {
		t.Log(page)
	}
}

func TestLatency(t *testing.T) {
	samples := samplesOf(10, 10)
	for i := range 200 {
		s := &samples[i/100]
		s.Latencies = append(s.Latencies, time.Duration(1+i)*time.Millisecond)
	}
	tuned := peer.Peer{Name: "other", Tuned: "polls"}
	page := render(Report{Results: []Result{{
		Workload: load.Workload{Key: "latency", Rate: 100},
		Rows:     []Row{{Peer: tuned, Samples: samples}},
	}}})
	if want := "| other | polls | 100 | 198 | 99.0–199 | 1,000 |"; !strings.Contains(page, want) {
		t.Errorf("%q is missing:\n%s", want, page)
	}
}

func TestCapacity(t *testing.T) {
	page := render(Report{Results: []Result{{
		Workload: load.Workload{Key: "worker-64"},
		Rows: []Row{
			{Peer: own, Samples: samplesOf(0.125)},
			{Peer: peer.Peer{Key: "holdfast-redis", Name: "alone"}, Samples: samplesOf(2), ServerMemory: 1024},
			{Peer: peer.Peer{Key: "holdfast-replicated"}, Samples: samplesOf(2.44)},
		},
	}}})
	for _, want := range []string{
		"| 0 | 100 | 10,000 | 500 | 5,000 | 20 | 20 |",
		"| 2 | 122 | 8,197 | 410 | 4,098 | 25 | 75 |",
		"| alone | 1,024 | 1,048,576 | 5.72 |",
		"| own | 8,000 | 4,000 | 25 |",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("%q is missing:\n%s", want, page)
		}
	}
}

func TestChartShowsWinsAndLosses(t *testing.T) {
	r := report()
	r.row("one", "holdfast").Samples = samplesOf(8, 16, 32)
	var svg strings.Builder
	writeChart(&svg, r)
	for _, want := range []string{
		fmt.Sprintf(`class="slower" x="%g" width="%d"`, axes[0]-2*perDoubling, 2*perDoubling), "0.25×",
		fmt.Sprintf(`class="faster" x="%g" width="%d"`, axes[1], perDoubling), "2.00×",
	} {
		if !strings.Contains(svg.String(), want) {
			t.Errorf("%s is missing:\n%s", want, svg.String())
		}
	}
}

func TestWriteWithout(t *testing.T) {
	r := report()
	r.Device = false
	r.Syncs = []Syncs{{Skip: "strace is not installed"}}
	page := render(r)
	if !strings.Contains(page, r.Syncs[0].Skip) || strings.Contains(page, "512 B") {
		t.Errorf("without strace and device counters:\n%s", page)
	}
	// Ratios are omitted without the baseline.
	r = report()
	for i := range r.Results {
		r.Results[i].Rows = r.Results[i].Rows[1:]
	}
	if page := render(r); !strings.Contains(page, "| other | 250 | 125–500 |\n") || strings.Contains(page, "NaN") {
		t.Errorf("without the first peer:\n%s", page)
	}
	if page := render(Report{}); strings.Contains(page, "|") || strings.Contains(page, "%!") {
		t.Errorf("empty report:\n%s", page)
	}
}
