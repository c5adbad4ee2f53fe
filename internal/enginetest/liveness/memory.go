package liveness

import (
	"math/rand/v2"
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/core"
)

// Memory is the [Engine] for engine/memory. All processes share one store, and
// a dead process is only cut off from it. Like a real clock, the simulated one
// never calls Recheck.
func Memory(_ *testing.T, now func() core.Instant, _ *rand.Rand) Backend {
	store := memory.New(&memory.Options{Now: func() time.Time { return now().Wall }})
	return Backend{Open: func(func()) (Handle, error) {
		return Handle{Store: store, Kill: func() {}, Close: func() {}}, nil
	}}
}
