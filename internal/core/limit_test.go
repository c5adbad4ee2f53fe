package core

import (
	"math/rand/v2"
	"testing"
	"time"

	"example.com/holdfast/queue"
)

// A consumer that sleeps until the time that due returns gets a message when it
// wakes, and neither too early nor too late.
func TestRateLimitNeedsNoPolling(t *testing.T) {
	const rate, per = 40, 1000
	f, random := newFixture(t), rand.New(rand.NewPCG(1, 0))
	f.is(f.Configure(ctx, "q", queue.ConfigureOptions{Rate: &queue.Rate{Count: rate, Per: duration(per)}}), nil)
	var times []int64
	for i := range 20 * rate {
		f.put(i, "", 0)
		f.advance(time.Duration(random.IntN(45)) * time.Millisecond)
		tx := f.tx
		due, next := tx.due(nil)
		if !due {
			f.advance(duration(next - tx.Now.Millis()))
		}
		f.equal(len(must(f.Claim(ctx, "q", queue.ClaimOptions{})).Deliveries), 1)
		if times = append(times, f.tx.Now.Millis()); i >= rate {
			if span := times[i] - times[i-rate]; span < per || !due && span > per+per/16 {
				t.Fatalf("%d claims in %d ms", rate+1, span)
			}
		}
		if n := len(*must(f.tables.Get("queue q")).(Queue).Window); n > windowSlices+1 {
			t.Fatalf("the window has %d entries", n)
		}
	}
}
