//go:build unix

package holdfast

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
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

// BenchmarkCollect deletes 100,000 orphans of 1 KiB. Run it with -benchtime 1x.
func BenchmarkCollect(b *testing.B) {
	const orphans = 100_000
	var longest time.Duration
	var holds int64
	for range b.N {
		b.StopTimer()
		dir := filepath.Join(b.TempDir(), "store")
		s, err := Create(b.Context(), dir, &Options{holders: &liveness.Registry{}})
		mustDo(b, err)
		for _, m := range smalls(1000) {
			mustEnqueue(b, s, "mail", m)
		}
		payload := make([]byte, 1<<10)
		for i := range orphans {
			var t disk.Token
			binary.BigEndian.PutUint64(t[:], uint64(i+1)*0x9e3779b97f4a7c15)
			at := filepath.Join(dir, disk.NamespaceDir, disk.ObjectsDir, t.String())
			mustDo(b, os.Mkdir(at, 0o700), os.WriteFile(filepath.Join(at, disk.PayloadFile), payload, 0o600))
		}
		b.StartTimer()
		r, err := s.Collect(b.Context(), CollectOptions{})
		b.StopTimer()
		if err != nil || r.Objects < orphans {
			b.Fatalf("%+v, %v", r, err)
		}
		longest, holds = max(longest, r.LongestHold), r.Holds
		mustDo(b, s.Close())
		b.StartTimer()
	}
	b.ReportMetric(float64(orphans*b.N)/b.Elapsed().Seconds(), "objects/s")
	b.ReportMetric(float64(longest.Microseconds())/1000, "ms-longest-hold")
	b.ReportMetric(float64(holds), "holds")
}

// BenchmarkVerify verifies 256 cached objects of 1 MiB each.
func BenchmarkVerify(b *testing.B) {
	const messages = 256
	s, err := Create(b.Context(), filepath.Join(b.TempDir(), "store"), &Options{holders: &liveness.Registry{}})
	mustDo(b, err)
	defer s.Close()
	payload := bytes.Repeat([]byte(`{"to":"ann","text":"as a mail may be"},`), 1<<20/39)
	payload = append(append([]byte("["), payload...), "1]"...)
	for i := range messages {
		mustEnqueue(b, s, "mail", queue.Message{ID: fmt.Sprint("m", i), Payload: payload})
	}
	for _, workers := range []int{1, 2, 4} {
		b.Run(fmt.Sprintf("workers=%d", workers), func(b *testing.B) {
			b.SetBytes(int64(messages * len(payload)))
			for b.Loop() {
				r, err := s.Verify(b.Context(), VerifyOptions{Workers: workers})
				if err != nil || !r.OK || r.Messages != messages {
					b.Fatalf("%+v, %v", r, err)
				}
			}
		})
	}
}
