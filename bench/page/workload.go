//go:build unix

package page

import (
	"fmt"
	"io"

	"example.com/holdfast/bench/measure"
)

// cost returns the workload's unit, a function that extracts its metric, and
// whether the metric is a time (lower is better).
func (r Result) cost() (unit string, pick func(measure.Sample) float64, time bool) {
	switch {
	case r.Workload.Reopen:
		return "ms", func(s measure.Sample) float64 { return s.Elapsed.Seconds() * 1e3 }, true
	case r.Workload.Tmpfs:
		return "µs of CPU per message", cpuPerMessage, true
	}
	return "messages/s", measure.Sample.Rate, false
}

// write prints each peer's median and range, and each engine's speedup.
func (r Result) write(w io.Writer) {
	unit, pick, time := r.cost()
	fmt.Fprintf(w, "### %s\n\n", r.Workload.Title)
	t := table{head: []string{"", unit, "min–max"}}
	var engines []*Row
	for i, row := range r.Rows {
		if row.Peer.Engine != "" && row.Skip == "" {
			engines = append(engines, &r.Rows[i])
			t.head = append(t.head, row.Peer.Engine+" engine speedup")
		}
	}
	for i := range r.Rows {
		row := &r.Rows[i]
		if row.Skip != "" {
			t.add(row.Peer.Name, row.Skip)
			continue
		}
		values := measure.Values(row.Samples, pick)
		s := measure.Summarize(values)
		cells := []string{row.Peer.Name, figure(s.Median), figure(s.Min) + "–" + figure(s.Max)}
		for _, engine := range engines {
			cells = append(cells, speedup(engine, row, pick, time))
		}
		t.add(cells...)
	}
	t.write(w)
}

// speedup formats the median and range of base's per-round speedup over row.
func speedup(base, row *Row, pick func(measure.Sample) float64, time bool) string {
	if base == row {
		return none
	}
	if time {
		base, row = row, base
	}
	s := ratio(base, row, pick)
	return fmt.Sprintf("%s (%s–%s)", figure(s.Median), figure(s.Min), figure(s.Max))
}

// ratio summarizes a's metric divided by b's, round by round.
func ratio(a, b *Row, pick func(measure.Sample) float64) measure.Summary {
	return measure.Summarize(measure.Ratios(measure.Values(a.Samples, pick), measure.Values(b.Samples, pick)))
}
