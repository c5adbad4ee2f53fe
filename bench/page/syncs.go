//go:build unix

package page

import (
	"fmt"
	"io"

	"example.com/holdfast/bench/measure"
)

// syncTable prints each peer's syncs per message and CPU utilization.
func (r Report) syncTable(w io.Writer) {
	if len(r.Syncs) == 0 {
		return
	}
	fmt.Fprint(w, "## Syncs and CPU\n\n")
	if why := r.Syncs[0].Skip; why != "" {
		fmt.Fprintf(w, "Not measured: %s.\n\n", why)
		return
	}
	fmt.Fprint(w, "Sync calls per message are counted with strace. CPU utilization is CPU time divided by elapsed\n"+
		"time. Both include all of a queue's processes.\n\n")
	t := table{head: []string{"", "syncs, one goroutine", "syncs, 64 goroutines", "CPU utilization, one goroutine"}}
	for _, p := range r.Peers {
		one, ok := r.syncs("one", p.Key)
		many, okMany := r.syncs("64", p.Key)
		if !ok && !okMany {
			continue
		}
		cells := []string{p.Name, none, none, none}
		if ok {
			cells[1] = figure(one)
		}
		if okMany {
			cells[2] = figure(many)
		}
		if row := r.row("one", p.Key); row != nil {
			cells[3] = figure(row.busy()*100) + "%"
		}
		t.add(cells...)
	}
	t.write(w)
}

// busy returns CPU time divided by elapsed time.
func (r *Row) busy() float64 {
	return r.median(func(s measure.Sample) float64 { return s.CPU.Seconds() / s.Elapsed.Seconds() })
}
