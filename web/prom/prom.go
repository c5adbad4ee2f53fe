// Package prom reports a store and its workers to a Prometheus registry.
//
// Use it if your program already has a registry, or has no dashboard. Otherwise
// the metrics endpoint of package web serves the same metrics, without linking
// the Prometheus client. They are listed in docs/reference/http.md.
package prom

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"example.com/holdfast/queue"
	"example.com/holdfast/web/internal/monitor"
	"example.com/holdfast/worker"
)

// Options configures a [Collector]. The zero value works.
type Options struct {
	// MaxWait is how long due work may wait before the health metrics report it.
	// Zero: five minutes.
	MaxWait time.Duration
}

// A Collector is a [prometheus.Collector] of counts, health findings, the age of
// each queue's oldest ready message and handler durations. It reads the store
// during each scrape, for at most 8 seconds. If it cannot, holdfast_up is 0.
//
// To register the collectors of several stores, give each a label with
// [prometheus.WrapRegistererWith].
type Collector struct {
	monitor *monitor.Monitor
	descs   map[*monitor.Desc]*prometheus.Desc
}

// NewCollector returns a collector for store. It needs no closing. The error
// matches [queue.ErrInvalid] if store is nil or an option is out of range.
func NewCollector(store queue.Store, o Options) (*Collector, error) {
	if err := monitor.CheckArguments(store, o.MaxWait); err != nil {
		return nil, err
	}
	c := &Collector{monitor.New(store, store, o.MaxWait), map[*monitor.Desc]*prometheus.Desc{}}
	for _, d := range monitor.Descs() {
		c.descs[d] = prometheus.NewDesc(d.Name, d.Help, d.Labels, nil)
	}
	return c, nil
}

// Observe records handler durations. Set it as a worker's Observe option.
// Several workers may share it.
func (c *Collector) Observe(e worker.Event) { c.monitor.Observe(e) }

// Describe implements [prometheus.Collector].
func (c *Collector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range c.descs {
		out <- d
	}
}

// Collect implements [prometheus.Collector].
func (c *Collector) Collect(out chan<- prometheus.Metric) {
	for _, s := range c.monitor.Gather() {
		desc := c.descs[s.Desc]
		switch s.Desc.Type {
		case monitor.Gauge:
			out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, s.Value, s.Labels...)
		case monitor.Counter:
			out <- prometheus.MustNewConstMetric(desc, prometheus.CounterValue, s.Value, s.Labels...)
		case monitor.Histogram:
			buckets := map[float64]uint64{}
			for i, bound := range monitor.Bounds {
				buckets[bound] = s.Buckets[i]
			}
			out <- prometheus.MustNewConstHistogram(desc, s.Count, s.Value, buckets, s.Labels...)
		}
	}
}
