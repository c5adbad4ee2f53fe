//go:build unix

package holdfast

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/liveness"
)

// BenchmarkMessage measures one enqueue, claim and ack. TMPDIR selects the
// filesystem. See bench/ for comparisons with other queues.
func BenchmarkMessage(b *testing.B) {
	for _, callers := range []int{1, 8, 64, 256} {
		b.Run(fmt.Sprintf("goroutines=%d", callers), func(b *testing.B) { benchMessages(b, callers, 0) })
	}
	b.Run("goroutines=64/pending=500", func(b *testing.B) { benchMessages(b, 64, 500) })
}

func benchMessages(b *testing.B, callers, pending int) {
	ctx := b.Context()
	dir, err := os.MkdirTemp("", "holdfast-bench-")
	mustDo(b, err)
	defer os.RemoveAll(dir)
	s, err := Create(ctx, dir+"/store", &Options{holders: &liveness.Registry{}})
	mustDo(b, err)
	defer s.Close()
	payload := []byte(`"` + strings.Repeat("x", 510) + `"`)
	for i := range pending {
		if _, err := s.Enqueue(ctx, "mail", queue.Message{ID: fmt.Sprint("pending-", i), Payload: payload}); err != nil {
			b.Fatal(err)
		}
	}
	commits := s.session.Stats.Commits.Load()
	var left atomic.Int64
	left.Store(int64(b.N))
	b.ReportAllocs()
	began := usage(b)
	b.ResetTimer()
	var wg sync.WaitGroup
	for range callers {
		wg.Go(func() {
			for left.Add(-1) >= 0 {
				if _, err := s.Enqueue(ctx, "mail", queue.Message{Payload: payload}); err != nil {
					b.Error(err)
					return
				}
				c, err := s.Claim(ctx, "mail", queue.ClaimOptions{})
				if err != nil || len(c.Deliveries) != 1 {
					b.Error(len(c.Deliveries), err)
					return
				}
				if err := s.Ack(ctx, c.Deliveries[0].Receipt); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
	b.StopTimer()
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "messages/s")
	b.ReportMetric((usage(b)-began)/float64(b.N), "cpu-µs/message")
	b.ReportMetric(float64(s.session.Stats.Commits.Load()-commits)/float64(b.N), "commits/message")
}

// usage returns the CPU time of this process in microseconds.
func usage(b *testing.B) float64 {
	var u unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return float64(u.Utime.Nano()+u.Stime.Nano()) / 1000
}
