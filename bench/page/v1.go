//go:build unix

package page

import (
	"fmt"
	"io"

	"example.com/holdfast/bench/measure"
)

// v1 prints the throughput of each v1 variant relative to the first.
func (r Report) v1(w io.Writer) {
	if len(r.V1) == 0 {
		return
	}
	fmt.Fprint(w, "## v1: `off` against `require`\n\n"+
		"With `Mechanism` set to `off`, v1 accesses files by path. With `require`, it uses system calls\n"+
		"relative to an open directory. One goroutine enqueues, loads and acks messages, and the variants\n"+
		"take turns. A ratio above 1 means faster than `off`. The A/A control runs `off` a second time:\n"+
		"treat a ratio within its range as noise. On tmpfs an fsync is free, which exposes the other costs.\n\n")
	for _, result := range r.V1 {
		fmt.Fprintf(w, "### %s\n\n", result.Workload.Title)
		t := table{head: []string{"", "rounds", "messages/s", "ratio to `off` (min–max)"}}
		for i, row := range result.Rows {
			if row.Skip != "" {
				t.add(row.Peer.Name, none, row.Skip, none)
				continue
			}
			t.add(row.Peer.Name, fmt.Sprint(len(row.Samples)), figure(row.median(measure.Sample.Rate)),
				speedup(&result.Rows[i], &result.Rows[0], measure.Sample.Rate, false))
		}
		t.write(w)
	}
}
