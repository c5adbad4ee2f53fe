package ops

import (
	"context"
	"math/rand/v2"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// DefaultRetryDelay returns the delay that a worker with the default
// RetryPolicy would choose if the attempt r failed.
func DefaultRetryDelay(ctx context.Context, s queue.Store, r queue.Receipt) time.Duration {
	// If the message cannot be read, count every earlier attempt as a failure
	// and let the retry itself report what is wrong.
	failures := max(r.Attempt, 1) - 1
	if e, err := s.Show(ctx, r.Ref()); err == nil {
		failures -= min(failures, e.Uncounted+e.Expiries+e.EarlierFailures)
	}
	longest := rules.Doubled(rules.DefaultBase, rules.DefaultMaxDelay, failures)
	return max(time.Millisecond, rand.N(longest+1))
}
