// Package backoff chooses the delay of a retry that names none, for the command
// line and the HTTP API.
package backoff

import (
	"context"
	"math/rand/v2"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// Default returns the delay that a worker with the default RetryPolicy would
// choose if the attempt r failed.
func Default(ctx context.Context, s queue.Store, r queue.Receipt) time.Duration {
	// If the message cannot be read, count every earlier attempt as a failure
	// and let the retry itself report what is wrong.
	failures := max(r.Attempt, 1) - 1
	entries, _ := s.Show(ctx, r.Queue, r.ID)
	for _, e := range entries {
		if e.Generation == r.Generation {
			failures -= min(failures, e.Uncounted+e.Expiries)
		}
	}
	longest := min(rules.DefaultBase<<min(failures, 20), rules.DefaultMaxDelay)
	return max(time.Millisecond, rand.N(longest+1))
}
