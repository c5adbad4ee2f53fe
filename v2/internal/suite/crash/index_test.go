//go:build unix

package crash

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"

	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
	"example.com/holdfast/v2/internal/storetest/scenario"
)

// Removing a large queue takes several commits. After a crash, readers see all
// of its messages or none, and the next change to it finishes the removal.
func TestCrashDuringRemoval(t *testing.T) {
	t.Parallel()
	storetest.SkipUnderRace(t)
	const n = 510 // one step removes 500
	ctx := t.Context()
	var resumed atomic.Int64
	c := scenario.Scenario{Setup: func(t testing.TB, _ *simfs.Disk, s *holdfast.Store) {
		mustDo(t, filestore.Of(s).Set(ctx, filestore.Settings{OnDeadOwner: filestore.AutoRecover}), second(s.EnqueueBatch(ctx, "mail", storetest.Smalls(n))))
	}, Cold: true, Steps: []scenario.Step{
		func(ctx context.Context, s *holdfast.Store, _ scenario.Receipts) error {
			return second(s.Clear(ctx, "mail", queue.ClearOptions{}))
		},
	}}
	check := func(t testing.TB, fs fsguard.FS, j *explore.Journal) error {
		s, err := holdfast.Open(ctx, simDir, storetest.SimOptions(fs))
		mustDo(t, err)
		defer s.Close()
		mustDo(t, second(s.Recover(ctx)))
		page, err := s.List(ctx, "mail", queue.ListOptions{State: queue.Live, Limit: n})
		mustDo(t, err)
		left := len(page.Entries)
		if !slices.ContainsFunc(storetest.Allowed(j, 1), func(steps int) bool { return left == n-steps*n }) {
			return fmt.Errorf("%d of %d messages are listed", left, n)
		}
		added, err := s.Enqueue(ctx, "mail", small("new"))
		mustDo(t, err)
		if added.Revision > page.Revision+1 {
			resumed.Add(1)
		}
		status, err := s.Status(ctx, queue.StatusOptions{})
		if q := status.Queues["mail"]; err != nil || int(q.Pending) != left+1 || int(q.Counters.Cleared) != n-left {
			return fmt.Errorf("after an enqueue behind %d messages: %+v, %v", left, q, err)
		}
		if r, err := filestore.Of(s).Verify(ctx, filestore.VerifyOptions{}); err != nil || !r.OK {
			return fmt.Errorf("verify: %+v, %v", r, err)
		}
		return nil
	}
	explore.Explore(t, explore.Scenario{Name: "clear-in-steps", Setup: c.Create, Run: c.Run, Check: check},
		samplePoints(explore.Options{MaxImages: 2, AfterCheck: -1}))
	if resumed.Load() == 0 && !replaying() {
		t.Error("no crash left the removal unfinished")
	}
}

// A call that needs a damaged segment or manifest names it and changes nothing.
func TestDamagedIndexFailsClosed(t *testing.T) {
	s, good := storetest.New(t, storetest.Options(seam.Options{Index: storetest.AlwaysCompact}))
	storetest.WithSix(t, nil, s)
	files, err := filepath.Glob(filepath.Join(good, disk.NamespaceDir, disk.ObjectsDir, "*", disk.IndexFile))
	if err != nil || len(files) < 4 {
		t.Fatalf("got %d index objects, %v; want three segments and a manifest", len(files), err)
	}
	damages := maps.Clone(storetest.FileDamages)
	damages["flipped bit"] = func(b []byte) []byte { return slices.Concat(b[:20], []byte{b[20] ^ 1}, b[21:]) }
	for how, damage := range damages {
		t.Run(how, func(t *testing.T) {
			for _, file := range files {
				dir, at := storetest.CopyOf(t, good)
				name, intact := disk.IndexPath(filepath.Base(filepath.Dir(file))), storetest.MustRead(t, file)
				mustDo(t, os.Remove(at(name)))
				if data := damage(intact); data != nil {
					mustDo(t, os.WriteFile(at(name), data, 0o600))
				}
				s, err := holdfast.Open(t.Context(), dir, nil)
				mustDo(t, err)
				defer s.Close()
				all := queue.ClaimOptions{Max: 9, WithoutHolder: true}
				storetest.WantError(t, "claim", second(s.Claim(t.Context(), "mail", all)), queue.ErrCorrupt, name)
				if !bytes.Equal(storetest.StateTextOf(t, dir), storetest.StateTextOf(t, good)) {
					t.Error("the refused claim changed the state")
				}
				mustDo(t, os.WriteFile(at(name), intact, 0o600))
				if got := len(mustClaim(t, s, "mail", all)); got != 6 {
					t.Errorf("claimed %d messages after the repair, want 6", got)
				}
			}
		})
	}
}
