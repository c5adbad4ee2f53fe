package monitor

import (
	"context"
	"maps"
	"slices"
	"sync"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
)

// MaxQueues limits label cardinality. Further queues, in name order, are only
// counted.
const MaxQueues = 500

// MaxFindings limits the findings of one scrape to the most severe.
const MaxFindings = 1000

// A metric extracts one value from a T.
type metric[T any] struct {
	desc  *Desc
	value func(T) uint64
}

// family returns a constructor for metrics with a common prefix and labels.
func family[T any](prefix string, labels ...string) func(name, help string, value func(T) uint64) metric[T] {
	return func(name, help string, value func(T) uint64) metric[T] {
		return metric[T]{NewDesc(prefix+name, help, labels...), value}
	}
}

func (m metric[T]) of(x T, labels ...string) Sample {
	return Sample{Desc: m.desc, Labels: labels, Value: float64(m.value(x))}
}

var (
	ofStore   = family[scrape]("holdfast_")
	ofFinding = family[queue.Finding]("holdfast_health_", "code", "queue", "severity")
	ofQueue   = family[queue.QueueStatus]("holdfast_queue_", "queue")
	ofHandle  = family[filestore.Stats]("holdfast_handle_")
)

// A scrape holds the reads of one scrape.
type scrape struct {
	Status queue.Status
	Err    error // of reading Status
	Health queue.Health
	Ages   []Sample
}

func (s scrape) up() bool { return s.Err == nil && s.Health.Severity() < queue.Outage }

// healthMetrics are reported even if the status cannot be read.
var healthMetrics = []metric[scrape]{
	ofStore("up", "1 if the store can serve calls; 0 during an outage.", func(s scrape) uint64 { return flag(s.up()) }),
	ofStore("confirmed", "1 if the store is up and its status is known to be durable.", func(s scrape) uint64 { return flag(s.up() && s.Status.Confirmed) }),
	ofStore("health_severity", "The worst finding: 0 healthy, 1 warning, 2 problem, 3 outage.", func(s scrape) uint64 { return uint64(s.Health.Severity()) }),
}

var findingMetric = ofFinding("finding", "1 for each finding of the health report. The queue is empty if it concerns the whole store.", func(queue.Finding) uint64 { return 1 })

var storeMetrics = []metric[scrape]{
	ofStore("revision", "Commits to the store by all processes.", func(s scrape) uint64 { return s.Status.Revision }),
	ofStore("queues", "Queues in the store.", func(s scrape) uint64 { return uint64(len(s.Status.Queues)) }),
	ofStore("queues_hidden", "Queues beyond the first 500, which have no metrics of their own.", func(s scrape) uint64 { return uint64(max(0, len(s.Status.Queues)-MaxQueues)) }),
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
	ofQueue("expired_total", "Messages that were not started in time.", func(q queue.QueueStatus) uint64 { return q.Counters.Expired }),
	ofQueue("cancelled_total", "Messages cancelled.", func(q queue.QueueStatus) uint64 { return q.Counters.Cancelled }),
	ofQueue("purged_total", "Failed messages purged.", func(q queue.QueueStatus) uint64 { return q.Counters.Purged }),
	ofQueue("damaged_total", "Messages that failed because of a damaged payload.", func(q queue.QueueStatus) uint64 { return q.Counters.Damaged }),
}

var handleMetrics = []metric[filestore.Stats]{
	ofHandle("calls_total", "Calls that this process's handle ran under the store's lock.", func(s filestore.Stats) uint64 { return s.Calls }),
	ofHandle("batches_total", "Batches in which those calls ran.", func(s filestore.Stats) uint64 { return s.Rounds }),
	ofHandle("largest_batch_calls", "Calls in the largest batch.", func(s filestore.Stats) uint64 { return s.LargestRound }),
	ofHandle("commits_total", "Commits by this process.", func(s filestore.Stats) uint64 { return s.Commits }),
	ofHandle("retries_total", "Commits retried because disk space ran out.", func(s filestore.Stats) uint64 { return s.Retries }),
	ofHandle("uncertain_total", "Commits whose outcome was uncertain.", func(s filestore.Stats) uint64 { return s.Uncertain }),
	ofHandle("lock_waits_total", "Times that a lone call had to wait for the lock.", func(s filestore.Stats) uint64 { return s.LockWaits }),
	ofHandle("parses_total", "Times that the state was reloaded after another writer's commit.", func(s filestore.Stats) uint64 { return s.Parses }),
	ofHandle("syncs_total", "Calls to fsync during commits.", func(s filestore.Stats) uint64 { return s.Syncs }),
	ofHandle("written_bytes_total", "Bytes written by commits.", func(s filestore.Stats) uint64 { return s.BytesWritten }),
	ofHandle("objects_created_total", "Payload objects created.", func(s filestore.Stats) uint64 { return s.ObjectsMade }),
	ofHandle("index_objects_total", "Index segments and manifests written.", func(s filestore.Stats) uint64 { return s.IndexObjects }),
	ofHandle("index_reads_total", "Index reads that missed the cache.", func(s filestore.Stats) uint64 { return s.IndexReads }),
	ofHandle("last_revision", "The revision of this process's newest commit; 0 before the first.", func(s filestore.Stats) uint64 { return s.LastRevision }),
}

// Descs lists the metrics that Gather can return.
func Descs() []*Desc {
	all := []*Desc{findingMetric.desc, readyAgeDesc, durationDesc}
	for _, m := range slices.Concat(healthMetrics, storeMetrics) {
		all = append(all, m.desc)
	}
	for _, m := range queueMetrics {
		all = append(all, m.desc)
	}
	for _, m := range handleMetrics {
		all = append(all, m.desc)
	}
	return all
}

// Gather reads the store and returns all metrics. The samples of one metric are
// adjacent.
func (m *Monitor) Gather() []Sample {
	s := m.read()
	var all []Sample
	for _, metric := range healthMetrics {
		all = append(all, metric.of(s))
	}
	for _, f := range s.Health.Findings[:min(len(s.Health.Findings), MaxFindings)] {
		sample := findingMetric.of(f, string(f.Code), f.Queue, f.Severity.String())
		// Findings can differ in their text alone, but series must differ in a label.
		if !slices.ContainsFunc(all, func(old Sample) bool { return slices.Equal(old.Labels, sample.Labels) }) {
			all = append(all, sample)
		}
	}
	if s.Err == nil {
		for _, metric := range storeMetrics {
			all = append(all, metric.of(s))
		}
	}
	names := reportedQueues(s.Status)
	for _, metric := range queueMetrics {
		for _, name := range names {
			all = append(all, metric.of(s.Status.Queues[name], name))
		}
	}
	all = append(all, s.Ages...)
	all = append(all, m.durations.samples()...)
	if file, ok := filestore.As(m.store); ok {
		stats := file.Stats()
		for _, metric := range handleMetrics {
			all = append(all, metric.of(stats))
		}
	}
	return all
}

// read checks the health while it reads the rest, so that a scrape of a store
// that does not answer takes no longer than checkWithin.
func (m *Monitor) read() scrape {
	ctx, cancel := context.WithTimeout(context.Background(), checkWithin)
	defer cancel()
	var s scrape
	var reads sync.WaitGroup
	reads.Go(func() {
		s.Status, s.Err = m.reader.Status(ctx, queue.StatusOptions{})
		s.Ages = m.readyAges(ctx, s.Status)
	})
	s.Health = m.Health(0)
	reads.Wait()
	return s
}

func reportedQueues(st queue.Status) []string {
	names := slices.Sorted(maps.Keys(st.Queues))
	return names[:min(len(names), MaxQueues)]
}

func flag(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}
