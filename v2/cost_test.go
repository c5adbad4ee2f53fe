//go:build unix

package holdfast

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest"
	"example.com/holdfast/queue"
)

// The bytes written to enqueue, claim and ack one message stay far below the
// size of the backlog's records (over 500 KiB here), whatever its shape.
func TestWriteCostIsFlat(t *testing.T) {
	alone(t)
	const backlog, messages, limit = 2000, 100, 64 << 10
	type enqueue = queue.EnqueueChange
	for name, shape := range map[string]struct {
		edit   func(i int, c *enqueue)
		settle func(queue.Receipt) queue.Change // applied to the claimed backlog
	}{
		"plain":         {},
		"100 keys":      {edit: func(i int, c *enqueue) { c.Message.Key = fmt.Sprint(i % 100) }},
		"one key each":  {edit: func(i int, c *enqueue) { c.Message.Key = fmt.Sprint(i) }},
		"random IDs":    {edit: func(i int, c *enqueue) { c.Message.ID = namedToken(fmt.Sprint(i)).String() }},
		"ten per queue": {edit: func(i int, c *enqueue) { c.Queue = fmt.Sprint("q", i%(backlog/10)) }},
		"scheduled":     {edit: func(i int, c *enqueue) { c.Message.Delay = time.Duration(max(0, backlog-i)) * time.Minute }},
		"processing":    {settle: func(r queue.Receipt) queue.Change { return queue.ExtendChange{Receipt: r} }},
		"failed":        {settle: func(r queue.Receipt) queue.Change { return queue.FailChange{Receipt: r} }},
		"retried": {settle: func(r queue.Receipt) queue.Change {
			return queue.RetryChange{Receipt: r, Options: queue.RetryOptions{Delay: time.Hour, Cause: "offline"}}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, d := t.Context(), crashtest.NewDisk()
			d.MkdirAll("/data")
			s, err := Create(ctx, crashDir, crashOptions(d.Process()))
			mustDo(t, err)
			defer s.Close()
			message := func(i int) enqueue {
				c := enqueue{Queue: "mail", Message: queue.Message{Payload: bytes.Repeat([]byte("1"), 512)}}
				if shape.edit != nil {
					shape.edit(i, &c)
				}
				return c
			}
			batch := make([]queue.Change, 500)
			for first := 0; first < backlog; first += len(batch) {
				for i := range batch {
					batch[i] = message(first + i)
				}
				mustDo(t, second(s.Update(ctx, batch...)))
				if shape.settle != nil {
					for i, d := range mustClaim(t, s, "mail", queue.ClaimOptions{Max: len(batch)}) {
						batch[i] = shape.settle(d.Receipt)
					}
					mustDo(t, second(s.Update(ctx, batch...)))
				}
			}
			before := s.Stats().BytesWritten
			for i := range messages {
				c := message(backlog + i)
				mustEnqueue(t, s, c.Queue, c.Message)
				mustDo(t, s.Ack(ctx, mustClaim(t, s, c.Queue, queue.ClaimOptions{})[0].Receipt))
			}
			got := (s.Stats().BytesWritten - before) / messages
			t.Logf("%d bytes per message", got)
			if got > limit {
				t.Errorf("want at most %d", limit)
			}
		})
	}
}
