//go:build unix

package load

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/bench/measure"
	"example.com/holdfast/bench/peer"
)

// A relay is a queue whose Enqueue passes each message to a test's function,
// which may deliver it.
type relay struct {
	peer.Queue
	enqueue func(n uint64, deliver func())
	handle  func([]byte)
}

func (r *relay) Enqueue(_ context.Context, payloads ...[]byte) error {
	n, err := numberOf(payloads[0])
	r.enqueue(n, func() { r.handle(payloads[0]) })
	return err
}

func (r *relay) Listen(_ context.Context, _ int, handle func([]byte)) (func() error, error) {
	r.handle = handle
	return func() error { return nil }, nil
}

func (r *relay) Unacked(context.Context) (int, error) { return 0, nil }

// relayTrial sends messages 1 to 1,000 in ten simulated seconds.
func relayTrial(t *testing.T, enqueue func(n uint64, deliver func())) (sample measure.Sample, err error) {
	synctest.Test(t, func(t *testing.T) {
		f := &Fixture{w: Workload{Rate: 100}, q: &relay{enqueue: enqueue}, ledger: newLedger(0, false), sleep: time.Sleep}
		sample, err = f.Trial(t.Context(), Size{Limit: 10 * time.Second}, nil, measure.Traffic{})
	})
	return sample, err
}

func TestLatencyShowsDelays(t *testing.T) {
	const delay = 70 * time.Millisecond
	for name, c := range map[string]struct {
		every    uint64 // delays one message in so many
		p50, p99 time.Duration
	}{
		"all":  {1, delay, delay},
		"2%":   {50, 0, delay},
		"0.5%": {200, 0, 0},
	} {
		s, err := relayTrial(t, func(n uint64, deliver func()) {
			if n%c.every == 0 {
				time.Sleep(delay)
			}
			deliver()
		})
		if err != nil || len(s.Latencies) != 1000 {
			t.Fatalf("%s: got %d latencies, %v", name, len(s.Latencies), err)
		}
		p50, p99 := measure.Percentile(s.Latencies, 50), measure.Percentile(s.Latencies, 99)
		if p50 != c.p50 || p99 != c.p99 {
			t.Errorf("%s: got %v and %v, want %v and %v", name, p50, p99, c.p50, c.p99)
		}
	}
}

// TestLatencyShowsAStall blocks every enqueue for one second. A producer that
// waited for each call would record one slow message and miss it in the p99.
func TestLatencyShowsAStall(t *testing.T) {
	var mu sync.Mutex
	var end time.Time
	blocked := 0
	s, err := relayTrial(t, func(n uint64, deliver func()) {
		mu.Lock()
		if n == 500 {
			end = time.Now().Add(time.Second)
		}
		wait := time.Until(end)
		if wait > 0 {
			blocked++
		}
		mu.Unlock()
		time.Sleep(wait)
		deliver()
	})
	if err != nil {
		t.Fatal(err)
	}
	if p99 := measure.Percentile(s.Latencies, 99); p99 < 800*time.Millisecond || blocked < 70 {
		t.Errorf("got a p99 of %v and %d blocked calls, want about 900ms and 100", p99, blocked)
	}
}

func TestLatencyDetectsFaults(t *testing.T) {
	for _, c := range []struct {
		message    uint64
		deliveries int
		want       string
	}{
		{500, 0, "1 of 1000 messages never started"},
		{500, 2, "delivered twice"},
		{1000, 2, "delivered twice"},
	} {
		_, err := relayTrial(t, func(n uint64, deliver func()) {
			deliveries := 1
			if n == c.message {
				deliveries = c.deliveries
			}
			for range deliveries {
				deliver()
			}
		})
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%d deliveries of message %d: got %v, want %q", c.deliveries, c.message, err, c.want)
		}
	}
}
