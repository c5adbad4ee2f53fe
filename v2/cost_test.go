//go:build unix

package holdfast_test

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

// The bytes written to enqueue, claim and ack one message stay far below the
// size of the backlog's records (over 500 KiB here), whatever its shape.
func TestWriteCostIsFlat(t *testing.T) {
	storetest.SkipUnderRace(t)
	const backlog, messages, limit = 2000, 100, 64 << 10
	type enqueue = queue.EnqueueChange
	for name, shape := range map[string]struct {
		edit   func(i int, c *enqueue)
		settle func(queue.Receipt) queue.Change // applied to the claimed backlog
	}{
		"plain":         {},
		"100 keys":      {edit: func(i int, c *enqueue) { c.Message.Key = fmt.Sprint(i % 100) }},
		"one key each":  {edit: func(i int, c *enqueue) { c.Message.Key = fmt.Sprint(i) }},
		"many groups":   {edit: func(i int, c *enqueue) { c.Message.Group = fmt.Sprint(i) }},
		"random IDs":    {edit: func(i int, c *enqueue) { c.Message.ID = storetest.NamedToken(fmt.Sprint(i)).String() }},
		"ten per queue": {edit: func(i int, c *enqueue) { c.Queue = fmt.Sprint("q", i%(backlog/10)) }},
		"scheduled":     {edit: func(i int, c *enqueue) { c.Message.Delay = time.Duration(max(0, backlog-i)) * time.Minute }},
		"processing":    {settle: func(r queue.Receipt) queue.Change { return queue.ExtendChange{Receipt: r} }},
		"failed":        {settle: func(r queue.Receipt) queue.Change { return queue.FailChange{Receipt: r} }},
		"retained": {
			edit:   func(i int, c *enqueue) { c.Message.Retention = time.Hour },
			settle: func(r queue.Receipt) queue.Change { return queue.AckChange{Receipt: r} },
		},
		"retried": {settle: func(r queue.Receipt) queue.Change {
			return queue.RetryChange{Receipt: r, Options: queue.RetryOptions{Delay: time.Hour, Error: "offline"}}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			testrun.Sample(t, 4)
			t.Parallel()
			ctx, d := t.Context(), storetest.NewDisk()
			s, err := holdfast.Create(ctx, simDir, storetest.SimOptions(d.Process()))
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
			before := filestore.Of(s).Stats().BytesWritten
			for i := range messages {
				c := message(backlog + i)
				mustEnqueue(t, s, c.Queue, c.Message)
				mustDo(t, s.Ack(ctx, mustClaim(t, s, c.Queue, queue.ClaimOptions{})[0].Receipt))
			}
			got := (filestore.Of(s).Stats().BytesWritten - before) / messages
			t.Logf("%d bytes per message", got)
			if got > limit {
				t.Errorf("want at most %d", limit)
			}
		})
	}
}

// TestOperationsOfACommit pins the number of filesystem operations per call.
func TestOperationsOfACommit(t *testing.T) {
	s, w := storetest.Counted(t)
	ctx := t.Context()
	var d []queue.Delivery
	claim := func() error {
		c, err := s.Claim(ctx, "mail", queue.ClaimOptions{WithoutHolder: true})
		d = c.Deliveries
		return err
	}
	enqueue := func() error { return second(s.Enqueue(ctx, "mail", queue.Message{Payload: []byte(`1`)})) }
	for _, step := range []struct {
		name string
		do   func() error
		want int
	}{
		{"enqueue", enqueue, 41},
		{"claim", claim, 36},
		{"ack", func() error { return s.Ack(ctx, d[0].Receipt) }, 31},
		{"empty claim", func() error { return second(s.Claim(ctx, "other", queue.ClaimOptions{WithoutHolder: true})) }, 15},
		{"status", func() error { return second(s.Status(ctx, queue.StatusOptions{})) }, 15},
	} {
		w.Arm(faultfs.Plan{})
		mustDo(t, step.do())
		if got := w.Count(); got != step.want {
			t.Errorf("%s: %d operations, want %d\n%s", step.name, got, step.want, w.Trace())
		}
	}
}

// TestAllocationsOfAMessage bounds the allocations of one enqueue, claim and
// ack.
func TestAllocationsOfAMessage(t *testing.T) {
	if testrun.RaceDetector() {
		t.Skip("the race detector allocates too")
	}
	const most = 505
	for _, pending := range []int{0, 200} {
		t.Run(fmt.Sprint(pending, " pending"), func(t *testing.T) {
			s, _ := storetest.New(t, nil)
			ctx := t.Context()
			if pending > 0 {
				mustEnqueue(t, s, "mail", storetest.Smalls(pending)...)
			}
			payload := []byte(`{"to":"ann","n":1}`)
			got := testing.AllocsPerRun(100, func() {
				mustDo(t, second(s.Enqueue(ctx, "mail", queue.Message{Payload: payload})))
				c, err := s.Claim(ctx, "mail", queue.ClaimOptions{})
				if err != nil || len(c.Deliveries) != 1 {
					t.Fatal(c, err)
				}
				mustDo(t, s.Ack(ctx, c.Deliveries[0].Receipt))
			})
			t.Logf("%.0f allocations a message", got)
			if got > most {
				t.Errorf("%.0f allocations a message, want at most %d", got, most)
			}
		})
	}
}

// TestAllocationsOfABatch bounds what a message allocates when 64 callers share
// each commit. Allocation and collection take about a fifth of its CPU time.
func TestAllocationsOfABatch(t *testing.T) {
	storetest.SkipUnderRace(t)
	const callers, rounds = 64, 5
	const mostObjects, mostBytes = 129, 15_500 // the simulated disk allocates about 7,000 of these bytes
	ctx, d := t.Context(), storetest.NewDisk()
	s, err := holdfast.Create(ctx, simDir, storetest.SimOptions(d.Process()))
	mustDo(t, err)
	defer s.Close()
	m := queue.Message{Payload: bytes.Repeat([]byte("1"), 512)}
	receipts := make(chan queue.Receipt, callers)
	enqueue := func() error { return second(s.Enqueue(ctx, "mail", m)) }
	claim := func() error {
		c, err := s.Claim(ctx, "mail", queue.ClaimOptions{})
		for _, d := range c.Deliveries {
			receipts <- d.Receipt
		}
		return err
	}
	ack := func() error { return s.Ack(ctx, <-receipts) }
	round := func() {
		for _, call := range []func() error{enqueue, claim, ack} {
			mustDo(t, storetest.InOneBatch(t, d, s, slices.Repeat([]func() error{call}, callers)...)...)
		}
	}
	round()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range rounds {
		round()
	}
	runtime.ReadMemStats(&after)
	objects := (after.Mallocs - before.Mallocs) / (callers * rounds)
	size := (after.TotalAlloc - before.TotalAlloc) / (callers * rounds)
	t.Logf("%d allocations and %d bytes a message", objects, size)
	if objects > mostObjects || size > mostBytes {
		t.Errorf("want at most %d and %d", mostObjects, mostBytes)
	}
}

// A handle does not read back the records that it has flushed. Only compactions
// read, once for each segment that they replace.
func TestFlushedRecordsAreNotReadBack(t *testing.T) {
	const messages = 50
	s, _ := storetest.New(t, storetest.Options(seam.Options{Index: storetest.AlwaysFlush}))
	mustEnqueue(t, s, "mail", storetest.Smalls(messages)...)
	mustClaim(t, s, "mail", queue.ClaimOptions{Max: messages})
	stats := filestore.Of(s).Stats()
	if stats.IndexObjects < 2 || stats.IndexReads >= stats.IndexObjects {
		t.Errorf("%d reads for %d segments written, want fewer reads", stats.IndexReads, stats.IndexObjects)
	}
}
