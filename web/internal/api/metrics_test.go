//go:build unix

package api

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"example.com/holdfast/queue"
	"example.com/holdfast/web/internal/monitor"
)

// scrape returns the body of /metrics.
func (s *fixture) scrape() string {
	s.t.Helper()
	status, body := s.get("/metrics")
	if status != 200 {
		s.t.Fatalf("%d: %s", status, body)
	}
	return body
}

// metricNames lists the metrics of a store with one queue.
func metricNames(t *testing.T) (names []string) {
	s := newFixture(t)
	_, _ = s.post("/v1/enqueue", `{"queue":"mail","payload":1}`)
	for _, m := range regexp.MustCompile(`(?m)^# TYPE (\S+)`).FindAllStringSubmatch(s.scrape(), -1) {
		names = append(names, m[1])
	}
	return names
}

func TestMetrics(t *testing.T) {
	s := newFixture(t)
	_, _ = s.post("/v1/enqueue-batch", `{"queue":"chat/in","messages":[{"payload":1},{"payload":2},{"payload":3,"delay_ms":3600000}]}`)
	_, _ = s.post("/v1/claim", `{"queue":"chat/in","lease_ms":60000}`)
	_, _ = s.post("/v1/pause", `{"queue":"other"}`)
	text := s.scrape()
	for _, want := range []string{
		"holdfast_up 1", "holdfast_confirmed 1", "holdfast_queues 2", "holdfast_queues_hidden 0",
		`holdfast_queue_ready_messages{queue="chat/in"} 1`, `holdfast_queue_scheduled_messages{queue="chat/in"} 1`,
		`holdfast_queue_processing_messages{queue="chat/in"} 1`, `holdfast_queue_enqueued_total{queue="chat/in"} 3`,
		`holdfast_queue_claimed_total{queue="chat/in"} 1`, `holdfast_queue_paused{queue="chat/in"} 0`, `holdfast_queue_paused{queue="other"} 1`,
	} {
		if !strings.Contains(text, "\n"+want+"\n") {
			t.Errorf("%s is missing in\n%s", want, text)
		}
	}
	if problems, err := promlint.New(strings.NewReader(text)).Lint(); err != nil || len(problems) > 0 {
		t.Errorf("Prometheus lint: %v %v", problems, err)
	}
	// The only label is the queue.
	for _, m := range regexp.MustCompile(`\{([^}]*)\}`).FindAllStringSubmatch(text, -1) {
		if !regexp.MustCompile(`^queue="[^",]*"$`).MatchString(m[1]) {
			t.Errorf("a label other than the queue: %s", m[1])
		}
	}
}

// Queues over the limit are counted, and the selection is stable.
func TestMetricsAreBounded(t *testing.T) {
	s := newFixture(t)
	st := queue.Status{Confirmed: true, Queues: map[string]queue.QueueStatus{}}
	for i := range monitor.MaxQueues + 7 {
		st.Queues[fmt.Sprintf("q%04d", i)] = queue.QueueStatus{Ready: 1}
	}
	s.store.status = func(queue.StatusOptions) (queue.Status, error) { return st, nil }
	text := s.scrape()
	if n := strings.Count(text, "\nholdfast_queue_ready_messages{"); n != monitor.MaxQueues || !strings.Contains(text, "\nholdfast_queues_hidden 7\n") {
		t.Errorf("%d queues are shown, want %d and 7 hidden", n, monitor.MaxQueues)
	}
	if again := s.scrape(); again != text {
		t.Error("two scrapes of the same status differ")
	}
}

// If the store is unreadable, the scrape succeeds and reports no queue metrics.
func TestMetricsWhenTheStoreCannotBeRead(t *testing.T) {
	s := newFixture(t)
	s.store.status = func(queue.StatusOptions) (queue.Status, error) { return queue.Status{}, errors.New("no disk") }
	text := s.scrape()
	if !strings.Contains(text, "\nholdfast_up 0\n") || !strings.Contains(text, "\nholdfast_confirmed 0\n") ||
		strings.Contains(text, "holdfast_queue") || strings.Contains(text, "holdfast_revision") {
		t.Errorf("got\n%s", text)
	}
	if names := metricNames(t); !slices.Contains(names, "holdfast_queue_ready_messages") {
		t.Errorf("names: %v", names)
	}
}

func (s *fixture) wantMetrics(lines ...string) {
	s.t.Helper()
	text := s.scrape()
	for _, line := range lines {
		if !strings.Contains(text, "\n"+line+"\n") {
			s.t.Errorf("%s is missing in\n%s", line, text)
		}
	}
}

func TestOldestReadyAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFixture(t)
		const age = `holdfast_queue_oldest_ready_age_seconds{queue="q"} `
		s.post("/v1/enqueue", `{"queue":"q","id":"delayed","payload":1,"delay_ms":60000}`)
		time.Sleep(10 * time.Second)
		s.wantMetrics(age + "0")

		s.post("/v1/enqueue", `{"queue":"q","id":"low","payload":1}`)
		time.Sleep(55 * time.Second)
		s.post("/v1/enqueue", `{"queue":"q","payload":1,"priority":1}`)
		s.wantMetrics(age + "55")

		s.post("/v1/cancel", `{"queue":"q","id":"low"}`)
		s.wantMetrics(age + "5")
	})
}

func TestHandlerDurationOfHTTPWorkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFixture(t)
		s.post("/v1/enqueue", `{"queue":"q","payload":1}`)
		for _, action := range []string{"release", "ack"} {
			d := must[claimedLine](t, 200, second(s.post("/v1/claim", `{"queue":"q","lease_ms":60000}`))).Deliveries[0]
			time.Sleep(2 * time.Second)
			for range 2 { // the repetition does not count
				s.post("/v1/"+action, `{"receipt":"`+d.Receipt+`"}`)
			}
			labels := `{action="` + action + `",queue="q"`
			s.wantMetrics(
				"holdfast_handler_duration_seconds_bucket"+labels+`,le="1"} 0`,
				"holdfast_handler_duration_seconds_bucket"+labels+`,le="2.5"} 1`,
				"holdfast_handler_duration_seconds_sum"+labels+"} 2",
				"holdfast_handler_duration_seconds_count"+labels+"} 1")
		}
	})
}
