package monitor

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
)

// The types of metrics.
const (
	Gauge     = "gauge"
	Counter   = "counter"
	Histogram = "histogram"
)

// A Desc describes a metric. Help is one line without backslashes.
type Desc struct {
	Name, Help, Type string
	Labels           []string
}

// NewDesc describes a counter if name ends in _total, and otherwise a gauge.
func NewDesc(name, help string, labels ...string) *Desc {
	d := &Desc{Name: name, Help: help, Type: Gauge, Labels: labels}
	if strings.HasSuffix(name, "_total") {
		d.Type = Counter
	}
	return d
}

// A Sample is the current value of one series.
type Sample struct {
	Desc   *Desc
	Labels []string // values for Desc.Labels
	Value  float64  // in a histogram, the sum of the observations

	// Set in a histogram.
	Count   uint64
	Buckets []uint64 // observations up to each of Bounds
}

// ContentType is the media type of [Text].
const ContentType = "text/plain; version=0.0.4; charset=utf-8"

var escapeLabel = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

// Text encodes samples in Prometheus's text format.
func Text(samples []Sample) []byte {
	var text bytes.Buffer
	for i, s := range samples {
		d := s.Desc
		if i == 0 || d != samples[i-1].Desc {
			fmt.Fprintf(&text, "# HELP %s %s\n# TYPE %s %s\n", d.Name, d.Help, d.Name, d.Type)
		}
		var labels []string
		for j, name := range d.Labels {
			labels = append(labels, name+`="`+escapeLabel.Replace(s.Labels[j])+`"`)
		}
		if d.Type != Histogram {
			writeLine(&text, d.Name, labels, s.Value)
			continue
		}
		for j, bound := range Bounds {
			writeLine(&text, d.Name+"_bucket", append(labels, `le="`+formatFloat(bound)+`"`), float64(s.Buckets[j]))
		}
		writeLine(&text, d.Name+"_bucket", append(labels, `le="+Inf"`), float64(s.Count))
		writeLine(&text, d.Name+"_sum", labels, s.Value)
		writeLine(&text, d.Name+"_count", labels, float64(s.Count))
	}
	return text.Bytes()
}

func writeLine(text *bytes.Buffer, name string, labels []string, value float64) {
	if len(labels) > 0 {
		name += "{" + strings.Join(labels, ",") + "}"
	}
	fmt.Fprintln(text, name, formatFloat(value))
}

func formatFloat(f float64) string { return strconv.FormatFloat(f, 'g', -1, 64) }
