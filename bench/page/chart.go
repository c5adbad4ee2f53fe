//go:build unix

package page

import (
	"fmt"
	"html"
	"io"
	"math"
	"strings"

	"example.com/holdfast/bench/measure"
)

// charted lists the chart's comparisons. Each gets a bar for one caller and a
// bar for 64, so the chart cannot show a peer only where Holdfast wins.
var charted = []struct {
	engine, other string
	workloads     [2]string
}{
	{"holdfast", "goqite", [2]string{"one", "64"}},
	{"holdfast", "redis", [2]string{"one", "64"}},
	{"holdfast-sqlite", "goqite", [2]string{"one", "64"}},
	{"holdfast-sqlite", "river", [2]string{"worker", "worker-64"}},
	{"holdfast-redis", "asynq", [2]string{"worker", "worker-64"}},
	{"holdfast-redis", "bullmq", [2]string{"worker", "worker-64"}},
}

// The chart's layout in pixels.
const (
	firstRow    = 76
	rowHeight   = 26
	perDoubling = 28 // bar length for a ratio of 2
)

// axes holds the x coordinate of ratio 1 for each column.
var axes = [2]float64{375, 590}

const chartFrame = `<svg xmlns="http://www.w3.org/2000/svg" width="760" viewBox="0 0 760 %[1]d"
 font-family="Helvetica, Arial, sans-serif" font-size="13" fill="#1f2933">
<style>.faster { fill: #2563eb } .slower { fill: #d9650b }</style>
<rect width="760" height="%[1]d" rx="8" fill="#fff"/>
<text x="16" y="26"><tspan font-weight="bold">Throughput relative to other queues</tspan>
 at equal durability, log scale. Holdfast is <tspan class="slower" font-weight="bold">slower</tspan>
 or <tspan class="faster" font-weight="bold">faster</tspan>.</text>
<text x="%[2]g" y="52" text-anchor="middle" font-weight="bold">1 caller</text>
<text x="%[3]g" y="52" text-anchor="middle" font-weight="bold">64 callers</text>
%[4]s<path d="M%[2]g 59V%[5]dM%[3]g 59V%[5]d" stroke="#52606d"/>
</svg>
`

// writeChart draws the median throughput ratios as an SVG bar chart. It omits
// comparisons that were not measured.
func writeChart(w io.Writer, r Report) {
	var body strings.Builder
	y := firstRow
	for _, c := range charted {
		label := ""
		for i, workload := range c.workloads {
			own, other := r.row(workload, c.engine), r.row(workload, c.other)
			if own != nil && other != nil {
				label = own.Peer.Name + " vs " + other.Peer.Name
				writeBar(&body, axes[i], y, ratio(own, other, measure.Sample.Rate).Median)
			}
		}
		if label != "" {
			fmt.Fprintf(&body, `<text x="16" y="%d">%s</text>`+"\n", y, html.EscapeString(label))
			y += rowHeight
		}
	}
	fmt.Fprintf(w, chartFrame, y, axes[0], axes[1], body.String(), y-rowHeight*2/3)
}

// writeBar draws a win to the right of the axis and a loss to the left.
func writeBar(w io.Writer, axis float64, y int, ratio float64) {
	length := math.Abs(math.Log2(ratio)) * perDoubling
	class := "faster"
	left := axis
	anchor := "start"
	labelX := axis + length + 5
	if ratio < 1 {
		class = "slower"
		left = axis - length
		anchor = "end"
		labelX = axis - length - 5
	}
	fmt.Fprintf(w, `<rect class="%s" x="%.0f" width="%.0f" y="%d" height="16"/>`, class, left, length, y-13)
	fmt.Fprintf(w, `<text x="%.0f" y="%d" text-anchor="%s">%s×</text>`+"\n", labelX, y, anchor, figure(ratio))
}
