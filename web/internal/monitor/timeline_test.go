package monitor

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"example.com/holdfast/queue"
)

func TestRing(t *testing.T) {
	r := &Timeline{Step: 10 * time.Second}
	add := func(second int64, a, b uint64) {
		r.Add(time.Unix(second, 0), queue.Status{Queues: map[string]queue.QueueStatus{
			"a": {Ready: a, Counters: queue.Counters{Enqueued: a}},
			"b": {Ready: b, Counters: queue.Counters{Enqueued: b}},
		}})
	}
	add(0, 100, 100)
	add(5, 105, 100) // too soon
	add(10, 110, 120)
	add(30, 150, 20) // late, and b was deleted in between
	for name, want := range map[string]string{"": "[[200,230,170],[null,3,3]]", "b": "[[100,120,20],[null,2,1]]"} {
		s := r.Series(name)
		if got, err := json.Marshal([]any{s.Ready, s.EnqueuedRate}); string(got) != want {
			t.Errorf("%q: got %s, %v, want %s", name, got, err, want)
		}
	}
	for i := range int64(maxSamples) {
		add(100+10*i, 0, 0)
	}
	if got := r.Series("a").Time; len(got) != maxSamples || got[0] != 100 {
		t.Errorf("a full ring has %d samples from %d", len(got), got[0])
	}
	if add(50, 0, 0); !slices.Equal(r.Series("").Time, []int64{50}) {
		t.Error("the ring did not restart after the clock was set back")
	}
}

func TestRingKeepsTheLargestQueues(t *testing.T) {
	r, st := &Timeline{}, queue.Status{Queues: map[string]queue.QueueStatus{"a": {Ready: 1}}}
	for i := range maxQueues {
		st.Queues[fmt.Sprint("q", i)] = queue.QueueStatus{Ready: 2}
	}
	r.Add(time.Unix(0, 0), st)
	if got := fmt.Sprint(r.Series("a").Ready, r.Series("q99").Ready, r.Series("").Ready); got != "[] [2] [401]" {
		t.Errorf("got %s", got)
	}
}
