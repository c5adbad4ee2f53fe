//go:build unix

package scenario

import (
	"context"
	"testing"

	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/storetest"
)

var indexScenarios = []Scenario{
	{Name: "index-flush", Index: storetest.AlwaysFlush, Cold: true, Setup: storetest.WithThree, Steps: []Step{take(queue.ClaimOptions{})}},
	{Name: "index-compact", Index: storetest.AlwaysCompact, Cold: true, Setup: storetest.WithSix, Steps: []Step{put(storetest.Small("new"))}},
	{Name: "index-delete", Index: storetest.AlwaysCompact, Setup: func(t testing.TB, d *simfs.Disk, s *holdfast.Store) {
		storetest.WithSix(t, d, s)
		storetest.Must(t, storetest.Second(s.Claim(t.Context(), "mail", queue.ClaimOptions{Max: 2})))
	}, Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			return storetest.Second(s.Update(ctx, queue.AckChange{Receipt: r["m000"]}, queue.FailChange{Receipt: r["m001"]}))
		},
	}},
	{Name: "index-recover", Index: storetest.AlwaysFlush, Cold: true, Setup: func(t testing.TB, d *simfs.Disk, s *holdfast.Store) {
		storetest.Inside(s).Session.Index = index.DefaultConfig // leave the flush to the recovery
		withAutoRecover(t, d, s)
		if len(storetest.StoredIndexOf(t, d.ReadRaw(storetest.InSim(disk.StateFile))).Records) == 0 {
			t.Fatal("the recovery has nothing to flush")
		}
	}, Steps: []Step{put(storetest.Small("new"))}},
}
