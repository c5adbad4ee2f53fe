//go:build unix

package holdfast

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync/atomic"
	"testing"

	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
)

// Thresholds at which every commit flushes the write buffer. With alwaysCompact
// it also compacts, and five messages need a manifest.
var (
	alwaysFlush   = index.Config{BufferBytes: 1, MaxBufferBytes: 1, BlockBytes: 300, SegmentBytes: 1 << 20, Fanout: 8, StepSegments: 12}
	alwaysCompact = index.Config{BufferBytes: 1, MaxBufferBytes: 1, BlockBytes: 300, SegmentBytes: 600, Fanout: 16, StepSegments: 12}
)

// storedIndex is the part of state.json that describes the index.
type storedIndex struct {
	Levels  []index.Level
	Records []any
}

func storedIndexOf(t testing.TB, state []byte) (x storedIndex) {
	mustDo(t, json.Unmarshal(state, &x))
	return x
}

func stateTextOf(t testing.TB, dir string) []byte { return mustRead(t, filepath.Join(dir, statePath)) }

// wantIndexWork checks that a step did what the scenario's thresholds are meant
// to cause, given state.json before and after it.
func (c crashScenario) wantIndexWork(t testing.TB, before, after []byte) {
	t.Helper()
	was, is := storedIndexOf(t, before), storedIndexOf(t, after)
	if c.flushes() && (len(is.Records) > 0 || reflect.DeepEqual(was.Levels, is.Levels)) {
		t.Fatalf("the step did not flush:\n%s", after)
	}
	if c.index == alwaysCompact && !slices.ContainsFunc(is.Levels[1:], func(l index.Level) bool {
		return l.Manifest != nil && !bytes.Contains(before, []byte(l.Manifest.Object))
	}) {
		t.Fatalf("the step did not compact into a new manifest:\n%s", after)
	}
}

func withSix(t testing.TB, _ *simfs.Disk, s *Store) {
	mustDo(t, second(s.EnqueueBatch(t.Context(), "mail", smalls(6))))
}

var indexScenarios = []crashScenario{
	{name: "index-flush", index: alwaysFlush, cold: true, setup: withThree, steps: []crashStep{take(queue.ClaimOptions{})}},
	{name: "index-compact", index: alwaysCompact, cold: true, setup: withSix, steps: []crashStep{put(small("new"))}},
	{name: "index-delete", index: alwaysCompact, setup: func(t testing.TB, d *simfs.Disk, s *Store) {
		withSix(t, d, s)
		mustDo(t, second(s.Claim(t.Context(), "mail", queue.ClaimOptions{Max: 2})))
	}, steps: []crashStep{
		func(ctx context.Context, s *Store, r receipts) error {
			return second(s.Update(ctx, queue.AckChange{Receipt: r["m000"]}, queue.FailChange{Receipt: r["m001"]}))
		},
	}},
	{name: "index-recover", index: alwaysFlush, cold: true, setup: func(t testing.TB, d *simfs.Disk, s *Store) {
		s.session.Index = index.DefaultConfig // leave the flush to the recovery
		withAutoRecover(t, d, s)
		if len(storedIndexOf(t, d.ReadRaw(inSim(disk.StateFile))).Records) == 0 {
			t.Fatal("the recovery has nothing to flush")
		}
	}, steps: []crashStep{put(small("new"))}},
}

// Removing a large queue takes several commits. After a crash, readers see all
// of its messages or none, and the next change to it finishes the removal.
func TestCrashDuringRemoval(t *testing.T) {
	t.Parallel()
	skipUnderRace(t)
	const n = 510 // one step removes 500
	ctx := t.Context()
	var resumed atomic.Int64
	c := crashScenario{setup: func(t testing.TB, _ *simfs.Disk, s *Store) {
		mustDo(t, s.Set(ctx, Settings{OnDeadOwner: AutoRecover}), second(s.EnqueueBatch(ctx, "mail", smalls(n))))
	}, cold: true, steps: []crashStep{
		func(ctx context.Context, s *Store, _ receipts) error {
			return second(s.Clear(ctx, "mail", queue.ClearOptions{}))
		},
	}}
	check := func(t testing.TB, fs fsguard.FS, j *explore.Journal) error {
		s, err := Open(ctx, simDir, crashOptions(fs))
		mustDo(t, err)
		defer s.Close()
		mustDo(t, second(s.Recover(ctx)))
		page, err := s.List(ctx, "mail", queue.ListOptions{Limit: n})
		mustDo(t, err)
		left := len(page.Entries)
		if !slices.ContainsFunc(allowed(j, 1), func(steps int) bool { return left == n-steps*n }) {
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
		if r, err := s.Verify(ctx, VerifyOptions{}); err != nil || !r.OK {
			return fmt.Errorf("verify: %+v, %v", r, err)
		}
		return nil
	}
	explore.Explore(t, explore.Scenario{Name: "clear-in-steps", Setup: c.make, Run: c.run, Check: check},
		samplePoints(explore.Options{MaxImages: 2, AfterCheck: -1}))
	if resumed.Load() == 0 && !replaying() {
		t.Error("no crash left the removal unfinished")
	}
}

// A call that needs a damaged segment or manifest names it and changes nothing.
func TestDamagedIndexFailsClosed(t *testing.T) {
	s, good := newTestStore(t, &Options{index: alwaysCompact})
	withSix(t, nil, s)
	files, err := filepath.Glob(filepath.Join(good, disk.NamespaceDir, disk.ObjectsDir, "*", disk.IndexFile))
	if err != nil || len(files) < 4 {
		t.Fatalf("got %d index objects, %v; want three segments and a manifest", len(files), err)
	}
	damages := maps.Clone(fileDamages)
	damages["flipped bit"] = func(b []byte) []byte { return slices.Concat(b[:20], []byte{b[20] ^ 1}, b[21:]) }
	for how, damage := range damages {
		t.Run(how, func(t *testing.T) {
			for _, file := range files {
				dir, at := copyOf(t, good)
				name, intact := disk.IndexPath(filepath.Base(filepath.Dir(file))), mustRead(t, file)
				mustDo(t, os.Remove(at(name)))
				if data := damage(intact); data != nil {
					mustDo(t, os.WriteFile(at(name), data, 0o600))
				}
				s, err := Open(t.Context(), dir, nil)
				mustDo(t, err)
				defer s.Close()
				all := queue.ClaimOptions{Max: 9, WithoutHolder: true}
				wantError(t, "claim", second(s.Claim(t.Context(), "mail", all)), ErrCorrupt, name)
				if !bytes.Equal(stateTextOf(t, dir), stateTextOf(t, good)) {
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
