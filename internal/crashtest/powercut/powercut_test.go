//go:build linux

package powercut

import (
	"encoding/json"
	"flag"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"example.com/holdfast/internal/crashtest/mount"
	"example.com/holdfast/internal/crashtest/testrun"
)

var (
	onF2FS = flag.Bool("f2fs", false, "test f2fs instead of ext4, xfs and btrfs; see .ci/guest")
	full   = flag.Bool("full", false, "run the long workload instead of a sample")
)

func TestMain(m *testing.M) {
	testrun.Main(m, map[string]func([]string) error{"device": serveDevice, "crash": enqueueAndDie, "crash-sqlite": commitAndDie})
}

func TestHoldfast(t *testing.T) {
	onEach(t, filesystems(), func(t *testing.T, k mount.Kind) {
		total := 0
		for phase, r := range cutWorkload(t, k, holdfastWith(nil)) {
			wantIntact(t, r)
			if r.interrupted == 0 {
				t.Errorf("no cut interrupted %s", phase)
			}
			total += r.cuts
		}
		if want := 1000/len(filesystems()) + 1; *full && total < want {
			t.Errorf("got %d cuts, want at least %d", total, want)
		}
	})
}

func TestIndexCompaction(t *testing.T) {
	kinds, perStep := filesystems()[:1], 3
	if *full {
		kinds, perStep = filesystems(), 12
	}
	ops := []op{do("create"), do("enqueue", "a", "b", "c", "d", "e"), do("claim", "a", "b"), do("ack", "a"), do("fail", "b"), do("collect")}
	onEach(t, kinds, func(t *testing.T, k mount.Kind) {
		manifests := map[string]bool{}
		results := cutPower(t, k, func(t *testing.T, dir string) engine {
			return manifestRecorder{holdfastWith(tinyIndex())(t, dir).(*holdfastEngine), manifests}
		}, ops, perStep)
		for _, r := range results {
			wantIntact(t, r)
		}
		if n := results[transition].interrupted; len(manifests) < 4 || n == 0 {
			t.Errorf("%d manifests and %d interrupted commits: each of the four transitions must compact", len(manifests), n)
		}
	})
}

// manifestRecorder collects the manifests below the top level of the index.
// Only a compaction writes those.
type manifestRecorder struct {
	*holdfastEngine
	seen map[string]bool
}

func (e manifestRecorder) apply(o op) error {
	if err := e.holdfastEngine.apply(o); err != nil {
		return err
	}
	text, err := os.ReadFile(filepath.Join(e.dir, ".fs-safe-queue-v2", "state.json"))
	must(e.t, err)
	var state struct {
		Levels []struct{ Manifest struct{ Object string } }
	}
	must(e.t, json.Unmarshal(text, &state))
	for depth, l := range state.Levels {
		if depth > 0 && l.Manifest.Object != "" {
			e.seen[l.Manifest.Object] = true
		}
	}
	return nil
}

// SQLite is both a comparison and a control: its transactions must survive
// where a file fsync flushes the device's cache, and be lost where it does not.
// The other phases are only reported; see docs/internals/power-cuts.md.
func TestSQLite(t *testing.T) {
	testrun.NeedFull(t, "tests plain SQLite, for comparison")
	onEach(t, filesystems(), func(t *testing.T, k mount.Kind) {
		mount.NeedTool(t, "sqlite3")
		want := wantIntact
		if k.Name == "f2fs,fsync_mode=nobarrier" {
			want = wantLoss
		}
		want(t, cutWorkload(t, k, newSQLite)[transition])
	})
}

func TestDroppedDirectorySyncIsCaught(t *testing.T) {
	onEach(t, filesystems(), func(t *testing.T, k mount.Kind) {
		dropped := replaceCommitSync(func() error { return nil })
		wantLoss(t, cutPower(t, k, holdfastWith(dropped), oneMessage, ackOnly)[transition])
	})
}

// The nobarrier mount option, unlike fsync_mode=nobarrier, suppresses every
// flush. The loss shows that the harness discards unflushed writes.
func TestMissingFlushIsCaught(t *testing.T) {
	k := mount.Ext4
	k.Options += ",nobarrier"
	if *onF2FS {
		k = f2fs("nobarrier")
	}
	onEach(t, []mount.Kind{k}, func(t *testing.T, k mount.Kind) {
		wantLoss(t, cutPower(t, k, holdfastWith(nil), oneMessage, ackOnly)[transition])
	})
}

var oneMessage = []op{do("create"), do("enqueue", "a"), do("claim", "a"), do("fail", "a")}

func filesystems() []mount.Kind {
	if *onF2FS && !*full {
		return []mount.Kind{f2fs("fsync_mode=nobarrier")} // the weakest mode, and common on phones
	}
	if *onF2FS {
		return []mount.Kind{f2fs("fsync_mode=posix"), f2fs("fsync_mode=strict"), f2fs("fsync_mode=nobarrier")}
	}
	if !*full && !testrun.Full() {
		return []mount.Kind{mount.Ext4}
	}
	return []mount.Kind{mount.Ext4, mount.Writeback, mount.XFS, mount.Btrfs}
}

func f2fs(option string) mount.Kind {
	k := mount.F2FS.Sized(128 << 20)
	k.Name, k.Options, k.Optional = "f2fs,"+option, "nodiscard,"+option, false
	return k
}

// onEach runs test on each filesystem, in a private mount namespace.
func onEach(t *testing.T, kinds []mount.Kind, test func(*testing.T, mount.Kind)) {
	mount.Need(t)
	if _, err := os.Stat("/dev/fuse"); err != nil {
		testrun.Skip(t, "needs FUSE: "+err.Error())
	}
	if !mount.Isolate(t) {
		return
	}
	for _, k := range kinds {
		t.Run(k.Name, func(t *testing.T) {
			mount.NeedKind(t, k)
			test(t, k)
		})
	}
}

func cutWorkload(t *testing.T, k mount.Kind, open func(*testing.T, string) engine) map[string]*result {
	if *full {
		return cutPower(t, k, open, append(workload(4), backlog()...), everyCut)
	}
	return cutPower(t, k, open, workload(1), sample)
}

func cutPower(t *testing.T, k mount.Kind, open func(*testing.T, string) engine, ops []op, perStep int) map[string]*result {
	h := &harness{t: t, open: open, rng: rand.New(rand.NewPCG(testrun.Seed(t), 0)), perStep: perStep}
	h.run(k, ops)
	for _, phase := range phases {
		if r := h.results[phase]; r.cuts > 0 {
			t.Logf("%-11s %4d cuts %4d lost %4d damaged", phase, r.cuts, len(r.lost), len(r.damaged))
		}
	}
	return h.results
}

func wantIntact(t *testing.T, r *result) {
	t.Helper()
	for _, failure := range slices.Concat(r.lost, r.damaged) {
		t.Error(failure)
	}
}

func wantLoss(t *testing.T, r *result) {
	t.Helper()
	if len(r.lost) == 0 {
		t.Error("no cut lost an acknowledged operation")
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
