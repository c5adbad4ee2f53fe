//go:build unix

package transfer

import (
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/enginetest/everyfield"
)

// Every field of a message survives a copy into each engine and out again.
func TestEveryFieldIsCopied(t *testing.T) {
	forEngines(t, func(t *testing.T, create func() store) {
		for _, m := range everyfield.Messages(t, time.Now()) {
			now := time.Now().Truncate(time.Millisecond)
			options := &memory.Options{Now: func() time.Time { return now }}
			first, last := memory.New(options), memory.New(options)
			between := create()

			must(first.Enqueue(ctx, "mail", m))
			must(copyStore(ctx, side(first), side(between), small))
			must(copyStore(ctx, side(between), side(last), small))
			everyfield.Check(t, last, "mail", m, func(d time.Duration) { now = now.Add(d) })
		}
	})
}
