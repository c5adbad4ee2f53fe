//go:build unix

package holdfast_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/liveness"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

// BenchmarkCollect deletes 100,000 orphans of 1 KiB. Run it with -benchtime 1x.
func BenchmarkCollect(b *testing.B) {
	const orphans = 100_000
	var longest time.Duration
	var holds int64
	for range b.N {
		b.StopTimer()
		dir := filepath.Join(b.TempDir(), "store")
		s, err := holdfast.Create(b.Context(), dir, storetest.Options(seam.Options{Holders: &liveness.Registry{}}))
		mustDo(b, err)
		for _, m := range storetest.Smalls(1000) {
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
		r, err := filestore.Of(s).Collect(b.Context(), filestore.CollectOptions{})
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
	s, err := holdfast.Create(b.Context(), filepath.Join(b.TempDir(), "store"), storetest.Options(seam.Options{Holders: &liveness.Registry{}}))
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
				r, err := filestore.Of(s).Verify(b.Context(), filestore.VerifyOptions{Workers: workers})
				if err != nil || !r.OK || r.Messages != messages {
					b.Fatalf("%+v, %v", r, err)
				}
			}
		})
	}
}
