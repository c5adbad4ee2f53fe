//go:build unix

package page

import (
	"fmt"
	"io"
	"strings"

	"example.com/holdfast/bench/measure"
)

// depth prints the time per message by backlog size.
func (r Report) depth(w io.Writer) {
	t := table{head: []string{""}}
	var columns []string
	for _, result := range r.Results {
		if l := result.Workload; !l.Reopen && (l.Depth > 0 || l.Key == "one") {
			t.head = append(t.head, fmt.Sprintf("%s pending", thousands(fmt.Sprint(l.Depth))))
			columns = append(columns, l.Key)
		}
	}
	if len(columns) < 2 {
		return
	}
	fmt.Fprint(w, "## Cost by backlog\n\nMilliseconds per message with one goroutine. The ratio to an empty queue is in parentheses.\n\n")
	for _, p := range r.Peers {
		cells := []string{p.Name}
		var empty float64
		for _, key := range columns {
			row := r.row(key, p.Key)
			if row == nil {
				cells = append(cells, none)
				continue
			}
			ms := row.median(measure.Sample.PerMessage) * 1e3
			cell := figure(ms)
			if key == "one" {
				empty = ms
			} else if empty > 0 {
				cell += " (" + figure(ms/empty) + ")"
			}
			cells = append(cells, cell)
		}
		if strings.Join(cells[1:], "") != strings.Repeat(none, len(columns)) && !p.Floor {
			t.add(cells...)
		}
	}
	t.write(w)
}

// device prints the bytes written and flushes per message.
func (r Report) device(w io.Writer) {
	var results []Result
	t := table{head: []string{""}}
	for _, result := range r.Results {
		if key := result.Workload.Key; key == "one" || key == "64" {
			results = append(results, result)
			t.head = append(t.head, result.Workload.Title+": written", "flushes")
		}
	}
	if len(results) == 0 {
		return
	}
	fmt.Fprint(w, "## Disk writes per message\n\n")
	if !r.Device {
		fmt.Fprint(w, "Not measured: no block device counters are available.\n\n")
		return
	}
	fmt.Fprint(w, "These come from the block device's counters, which include other programs. The idle rate,\nmeasured before each workload, is subtracted.\n\n")
	for _, p := range r.Peers {
		cells := []string{p.Name}
		some := false
		for _, result := range results {
			row := result.row(p.Key)
			if row == nil {
				cells = append(cells, none, none)
				continue
			}
			some = true
			cells = append(cells,
				size(row.median(func(s measure.Sample) float64 { return s.Written / float64(s.Messages) })),
				figure(row.median(flushesPerMessage)))
		}
		if some {
			t.add(cells...)
		}
	}
	t.write(w)
}

// state prints the size of state.json by backlog size.
func (r Report) state(w io.Writer) {
	t := table{head: []string{"pending", "state.json"}}
	for _, result := range r.Results {
		l := result.Workload
		row := result.row("holdfast")
		if row == nil || l.Reopen || l.Depth == 0 && l.Key != "one" {
			continue
		}
		t.add(thousands(fmt.Sprint(l.Depth)), size(float64(row.StateSize)))
	}
	if len(t.rows) > 0 {
		fmt.Fprint(w, "## Size of state.json\n\nThe file engine rewrites this file in every commit. It holds the write buffer of a log-structured index.\n"+
			"Older records are in immutable segments, which are not counted here.\n\n")
		t.write(w)
	}
}
