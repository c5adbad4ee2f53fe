//go:build unix

// Package metrics reports a store's status and health to Prometheus.
package metrics

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
)

// MaxQueues limits label cardinality. Further queues, in name order, are only
// counted.
const MaxQueues = 500

// MaxFindings limits the findings of one scrape to the most severe.
const MaxFindings = 1000

// A metric extracts one Prometheus value from a T.
type metric[T any] struct {
	desc  *prometheus.Desc
	kind  prometheus.ValueType
	value func(T) uint64
}

// family returns a constructor for metrics with a common prefix. Names that end
// in _total are counters.
func family[T any](prefix string, labels ...string) func(name, help string, value func(T) uint64) metric[T] {
	return func(name, help string, value func(T) uint64) metric[T] {
		kind := prometheus.GaugeValue
		if strings.HasSuffix(name, "_total") {
			kind = prometheus.CounterValue
		}
		return metric[T]{prometheus.NewDesc(prefix+name, help, labels, nil), kind, value}
	}
}

func (m metric[T]) of(x T, labels ...string) prometheus.Metric {
	return prometheus.MustNewConstMetric(m.desc, m.kind, float64(m.value(x)), labels...)
}

var (
	ofStore   = family[Sample]("holdfast_")
	ofFinding = family[queue.Finding]("holdfast_health_", "code", "severity", "queue")
	ofQueue   = family[queue.QueueStatus]("holdfast_queue_", "queue")
	ofHandle  = family[filestore.Stats]("holdfast_handle_")
)

// A Sample holds the reads of one scrape.
type Sample struct {
	Status queue.Status
	Err    error // of reading Status
	Health queue.Health
}

func (s Sample) up() bool { return s.Err == nil && s.Health.Severity() < queue.Outage }

// healthMetrics are reported even if the status cannot be read.
var healthMetrics = []metric[Sample]{
	ofStore("up", "1 if the store can serve calls; 0 during an outage.", func(s Sample) uint64 { return flag(s.up()) }),
	ofStore("confirmed", "1 if the store is up and its status is known to be durable.", func(s Sample) uint64 { return flag(s.up() && s.Status.Confirmed) }),
	ofStore("health_severity", "The worst finding: 0 healthy, 1 warning, 2 problem, 3 outage.", func(s Sample) uint64 { return uint64(s.Health.Severity()) }),
}

var findingMetric = ofFinding("finding", "1 for each finding of the health report. The queue is empty if it concerns the whole store.", func(queue.Finding) uint64 { return 1 })

var storeMetrics = []metric[Sample]{
	ofStore("revision", "Commits to the store by all processes.", func(s Sample) uint64 { return s.Status.Revision }),
	ofStore("queues", "Queues in the store.", func(s Sample) uint64 { return uint64(len(s.Status.Queues)) }),
	ofStore("queues_hidden", "Queues beyond the first 500, which have no metrics of their own.", func(s Sample) uint64 { return uint64(max(0, len(s.Status.Queues)-MaxQueues)) }),
}

var queueMetrics = []metric[queue.QueueStatus]{
	ofQueue("ready_messages", "Messages that are due.", func(q queue.QueueStatus) uint64 { return q.Ready }),
	ofQueue("scheduled_messages", "Messages that are due later.", func(q queue.QueueStatus) uint64 { return q.Scheduled }),
	ofQueue("blocked_messages", "Messages waiting for an earlier message or for their children.", func(q queue.QueueStatus) uint64 { return q.Blocked }),
	ofQueue("waiting_messages", "Blocked parents with live children.", func(q queue.QueueStatus) uint64 { return q.Waiting }),
	ofQueue("processing_messages", "Messages leased to a worker.", func(q queue.QueueStatus) uint64 { return q.Processing }),
	ofQueue("overdue_messages", "Processing messages whose lease has expired.", func(q queue.QueueStatus) uint64 { return q.Overdue }),
	ofQueue("failed_messages", "Failed messages that have not been reprocessed or purged.", func(q queue.QueueStatus) uint64 { return q.Failed }),
	ofQueue("paused", "1 if the queue is paused.", func(q queue.QueueStatus) uint64 { return flag(q.Paused) }),

	ofQueue("enqueued_total", "Messages enqueued.", func(q queue.QueueStatus) uint64 { return q.Counters.Enqueued }),
	ofQueue("superseded_total", "Pending messages replaced by a newer one with the same ID.", func(q queue.QueueStatus) uint64 { return q.Counters.Superseded }),
	ofQueue("claimed_total", "Messages claimed or loaded.", func(q queue.QueueStatus) uint64 { return q.Counters.Claimed }),
	ofQueue("completed_total", "Messages completed.", func(q queue.QueueStatus) uint64 { return q.Counters.Completed }),
	ofQueue("retried_total", "Attempts that ended in a retry.", func(q queue.QueueStatus) uint64 { return q.Counters.Retried }),
	ofQueue("released_total", "Attempts that ended in a release.", func(q queue.QueueStatus) uint64 { return q.Counters.Released }),
	ofQueue("reaped_total", "Attempts whose lease was reaped.", func(q queue.QueueStatus) uint64 { return q.Counters.Reaped }),
	ofQueue("failed_total", "Messages that failed, for any reason.", func(q queue.QueueStatus) uint64 { return q.Counters.Failed }),
	ofQueue("reprocessed_total", "Failed messages that were returned to the queue.", func(q queue.QueueStatus) uint64 { return q.Counters.Reprocessed }),
	ofQueue("cleared_total", "Messages removed by clearing the queue.", func(q queue.QueueStatus) uint64 { return q.Counters.Cleared }),
	ofQueue("cancelled_total", "Messages cancelled.", func(q queue.QueueStatus) uint64 { return q.Counters.Cancelled }),
	ofQueue("purged_total", "Failed messages purged.", func(q queue.QueueStatus) uint64 { return q.Counters.Purged }),
	ofQueue("damaged_total", "Messages that failed because of a damaged payload.", func(q queue.QueueStatus) uint64 { return q.Counters.Damaged }),
}

var handleMetrics = []metric[filestore.Stats]{
	ofHandle("calls_total", "Calls that this server's writing handle ran under the store's lock.", func(s filestore.Stats) uint64 { return s.Calls }),
	ofHandle("batches_total", "Batches in which those calls ran.", func(s filestore.Stats) uint64 { return s.Rounds }),
	ofHandle("largest_batch_calls", "Calls in the largest batch.", func(s filestore.Stats) uint64 { return s.LargestRound }),
	ofHandle("commits_total", "Commits by this server.", func(s filestore.Stats) uint64 { return s.Commits }),
	ofHandle("retries_total", "Commits retried because disk space ran out.", func(s filestore.Stats) uint64 { return s.Retries }),
	ofHandle("uncertain_total", "Commits whose outcome was uncertain.", func(s filestore.Stats) uint64 { return s.Uncertain }),
	ofHandle("lock_waits_total", "Times that a lone call had to wait for the lock.", func(s filestore.Stats) uint64 { return s.LockWaits }),
	ofHandle("parses_total", "Times that the state was reloaded after another writer's commit.", func(s filestore.Stats) uint64 { return s.Parses }),
	ofHandle("syncs_total", "Calls to fsync during commits.", func(s filestore.Stats) uint64 { return s.Syncs }),
	ofHandle("written_bytes_total", "Bytes written by commits.", func(s filestore.Stats) uint64 { return s.BytesWritten }),
	ofHandle("objects_created_total", "Payload objects created.", func(s filestore.Stats) uint64 { return s.ObjectsMade }),
	ofHandle("index_objects_total", "Index segments and manifests written.", func(s filestore.Stats) uint64 { return s.IndexObjects }),
	ofHandle("index_reads_total", "Index reads that missed the cache.", func(s filestore.Stats) uint64 { return s.IndexReads }),
	ofHandle("last_revision", "The revision of this server's newest commit; 0 before the first.", func(s filestore.Stats) uint64 { return s.LastRevision }),
}

// A collector reads the store once per scrape and caches nothing.
type collector struct {
	sample func() Sample
	stats  func() filestore.Stats
}

func (c collector) Describe(out chan<- *prometheus.Desc) {
	out <- findingMetric.desc
	for _, m := range slices.Concat(healthMetrics, storeMetrics) {
		out <- m.desc
	}
	for _, m := range queueMetrics {
		out <- m.desc
	}
	for _, m := range handleMetrics {
		out <- m.desc
	}
}

func (c collector) Collect(out chan<- prometheus.Metric) {
	s := c.sample()
	for _, m := range healthMetrics {
		out <- m.of(s)
	}
	for _, f := range s.Health.Findings[:min(len(s.Health.Findings), MaxFindings)] {
		out <- findingMetric.of(f, string(f.Code), f.Severity.String(), f.Queue)
	}
	if s.Err == nil {
		for _, m := range storeMetrics {
			out <- m.of(s)
		}
	}
	names := slices.Sorted(maps.Keys(s.Status.Queues))
	for _, name := range names[:min(len(names), MaxQueues)] {
		for _, m := range queueMetrics {
			out <- m.of(s.Status.Queues[name], name)
		}
	}
	if c.stats != nil {
		stats := c.stats()
		for _, m := range handleMetrics {
			out <- m.of(stats)
		}
	}
}

func flag(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}

// Handler returns the handler of /metrics. It uses a private registry. stats is nil
// except on the file engine.
func Handler(sample func() Sample, stats func() filestore.Stats) http.Handler {
	r := prometheus.NewPedanticRegistry()
	r.MustRegister(collector{sample, stats})
	return promhttp.HandlerFor(r, promhttp.HandlerOpts{MaxRequestsInFlight: 4})
}
