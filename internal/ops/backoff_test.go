package ops

import (
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/queue"
)

func TestDefaultDoublesWithFailuresOnly(t *testing.T) {
	ctx, s := t.Context(), memory.New(nil)
	if _, err := s.Enqueue(ctx, "q", queue.Message{Payload: []byte("1")}); err != nil {
		t.Fatal(err)
	}
	// Attempts are retried and released in turn. The seventh saves a checkpoint.
	for i, limit := range []time.Duration{2, 4, 4, 8, 8, 16, 2, 4} {
		c, err := s.Claim(ctx, "q", queue.ClaimOptions{})
		if err != nil {
			t.Fatal(err)
		}
		r := c.Deliveries[0].Receipt
		if r.Attempt == 7 {
			if err := s.SaveCheckpoint(ctx, r, []byte("1")); err != nil {
				t.Fatal(err)
			}
		}
		var longest time.Duration
		for range 100 {
			longest = max(longest, DefaultRetryDelay(ctx, s, r))
		}
		if limit *= time.Second; longest <= limit/2 || longest > limit {
			t.Errorf("attempt %d: longest delay %s, want just under %s", r.Attempt, longest, limit)
		}
		if i%2 == 0 {
			_, err = s.Retry(ctx, r, queue.RetryOptions{})
		} else {
			err = s.Release(ctx, r, queue.ReleaseOptions{})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
