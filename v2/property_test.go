//go:build unix

package holdfast

import (
	"testing"
	"time"

	"example.com/holdfast/internal/history"
	"example.com/holdfast/v2/internal/index"
)

type modelClock struct{ *history.Clock }

func (c modelClock) Now() instant { return instant{Wall: c.Clock.Now()} }

// The tiny index flushes and compacts every few calls. The store's cleanup
// verifies it.
func TestStoreMatchesModel(t *testing.T) {
	t.Parallel()
	clock := history.NewClock()
	s, _ := newTestStore(t, &Options{clock: modelClock{clock}, index: index.TinyConfig})
	c := history.Caller{Mix: history.Standard.With(time.Minute), Make: history.On(s, clock)}
	c.Mix.Holder = "self"
	mustDo(t, history.CheckSequence(t.Context(), c, newSeed(t), 600, nil))
}
