//go:build unix

package fulldisk

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/transfer"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/liveness"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
	"example.com/holdfast/v2/internal/storetest/scenario"
)

// padded returns n messages whose payloads have size bytes.
func padded(n, size int) []queue.Message {
	messages := storetest.Smalls(n)
	for i, m := range messages {
		messages[i].Payload = fmt.Appendf(nil, `"%*s"`, size-2, m.ID)
	}
	return messages
}

// du returns the allocated bytes of a store without its reserve.
func du(t *testing.T, dir string) (bytes int64) {
	t.Helper()
	mustDo(t, filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !disk.IsReserve(info.Name()) {
			bytes += info.Sys().(*syscall.Stat_t).Blocks * 512
		}
		return err
	}))
	return bytes
}

// After Collect a store takes at most twice its live data, the reserve and 4
// MiB.
func TestCollectBoundsDiskUse(t *testing.T) {
	t.Parallel()
	const recordBytes = 180 // at least, per message
	for _, c := range []struct {
		name                      string
		n, size, batch, failEvery int
	}{
		{"one percent failed", storetest.Sized(3000, 20_000), 4000, 1000, 100},
		{"enqueued one at a time", storetest.Sized(700, 1400), 100, 1, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			storetest.SkipUnderRace(t)
			if c.batch == 1 {
				testrun.NeedFull(t, "makes hundreds of commits on a real disk")
			}
			ctx := t.Context()
			s, dir := storetest.New(t, nil)
			for batch := range slices.Chunk(padded(c.n, c.size), c.batch) {
				mustEnqueue(t, s, "mail", batch...)
			}
			left := c.n
			for done := 0; c.failEvery > 0 && done < c.n; {
				var changes []queue.Change
				for _, d := range mustClaim(t, s, "mail", queue.ClaimOptions{Max: 1000}) {
					if done++; done%c.failEvery == 0 {
						changes = append(changes, queue.FailChange{Receipt: d.Receipt})
					} else {
						changes, left = append(changes, queue.AckChange{Receipt: d.Receipt}), left-1
					}
				}
				mustDo(t, second(s.Update(ctx, changes...)))
			}
			before := du(t, dir)
			dry, err := filestore.Of(s).Collect(ctx, filestore.CollectOptions{DryRun: true})
			mustDo(t, err)
			r, err := filestore.Of(s).Collect(ctx, filestore.CollectOptions{})
			mustDo(t, err)
			after, live := du(t, dir), int64(left*(c.size+recordBytes))
			t.Logf("%d bytes before, %d after, %d live: %+v", before, after, live, r)
			if after > 2*live+4<<20 {
				t.Errorf("%d bytes on disk for %d live", after, live)
			}
			for name, off := range map[string]int64{
				"LiveBytes": r.LiveBytes - after, "FreedBytes": r.FreedBytes - (before - after), "ReclaimableBytes": r.ReclaimableBytes,
				"dry run's LiveBytes": dry.LiveBytes - after, "dry run's ReclaimableBytes": dry.ReclaimableBytes - (before - after),
			} {
				if max(off, -off) > 512<<10 {
					t.Errorf("%s is off by %d", name, off)
				}
			}
			if again, err := filestore.Of(s).Collect(ctx, filestore.CollectOptions{}); err != nil || again.Revision != r.Revision || again.Objects > 0 {
				t.Errorf("second Collect = %+v, %v; want no change", again, err)
			}
			storetest.MustBeClean(t, s, 0, 0)
		})
	}
}

// withSparseObject leaves an object that is worth repacking and an index that is
// worth compacting. m000 is processing, m001 failed, m002 pending and m003 retained.
func withSparseObject(t testing.TB, _ *simfs.Disk, s *holdfast.Store) {
	ctx := t.Context()
	messages := padded(9, 600)
	messages[0].Retention = time.Hour
	messages[3].Retention = time.Hour
	mustEnqueue(t, s, "mail", messages...)
	claimed := mustClaim(t, s, "mail", queue.ClaimOptions{Max: 9, Lease: queue.NoDeadline})
	changes := []queue.Change{queue.FailChange{Receipt: claimed[1].Receipt}, queue.ReleaseChange{Receipt: claimed[2].Receipt}}
	for _, d := range claimed[3:] {
		changes = append(changes, queue.AckChange{Receipt: d.Receipt})
	}
	mustDo(t, second(s.Update(ctx, changes...)))
}

// sparseEntries describes the messages of withSparseObject, with their payloads
// but not their locations.
func sparseEntries(s *holdfast.Store) (string, error) {
	ctx := context.Background()
	processing, err1 := s.Show(ctx, queue.Ref{Queue: "mail", ID: "m000"})
	failed, err2 := s.Show(ctx, queue.Ref{Queue: "mail", ID: "m001"})
	pending, err3 := s.Show(ctx, queue.Ref{Queue: "mail", ID: "m002"})
	retained, err4 := s.Show(ctx, queue.Ref{Queue: "mail", ID: "m003"})
	text := storetest.JSONOf([]any{processing, failed, pending, retained})
	return regexp.MustCompile(`"Location":"\w*"`).ReplaceAllString(text, ""), errors.Join(err1, err2, err3, err4)
}

func TestCrashWhileRepackingAndCompacting(t *testing.T) {
	testrun.NeedFull(t, "explores many crash points")
	t.Parallel()
	storetest.SkipUnderRace(t)
	ctx := context.Background()
	open := func(fsys fsguard.FS) (*holdfast.Store, error) {
		o := storetest.SimOptions(fsys)
		storetest.Seams(o).Index = index.TinyConfig
		o.OnDeadOwner, o.MinFreeBytes = holdfast.AutoRecover, 1<<62 // low space lowers the thresholds
		return holdfast.Open(ctx, simDir, o)
	}
	c := scenario.Scenario{Setup: withSparseObject, Index: index.TinyConfig}
	d := simfs.NewDisk()
	c.Create(t, d)
	s, err := open(d.Process())
	mustDo(t, err)
	defer s.Close()
	want := storetest.MustDump(t, s)
	before, err := sparseEntries(s)
	mustDo(t, err)
	if r, err := filestore.Of(s).Collect(ctx, filestore.CollectOptions{}); err != nil || r.Repacked != 4 || r.Compactions == 0 {
		t.Fatalf("Collect = %+v, %v; want it to repack and compact", r, err)
	}
	if after, err := sparseEntries(s); err != nil || after != before {
		t.Fatalf("messages after Collect: %s, %v; want %s", after, err, before)
	}
	o := explore.Options{MaxImages: 4, AfterCheck: -1}
	if !testrun.Exhaustive() {
		o.Every = 19
	}
	explore.Explore(t, explore.Scenario{
		Name: "repack", Setup: c.Create,
		Run: func(fsys fsguard.FS, j *explore.Journal) {
			if s, err := open(fsys); err == nil {
				defer s.Close()
				if _, err := filestore.Of(s).Collect(ctx, filestore.CollectOptions{}); err == nil {
					j.Ack("collect", nil)
				}
			}
		},
		Check: func(_ testing.TB, fsys fsguard.FS, _ *explore.Journal) error {
			s, err := open(fsys)
			if err != nil {
				return err
			}
			defer s.Close()
			if r, err := filestore.Of(s).Verify(ctx, filestore.VerifyOptions{}); err != nil || !r.OK {
				return fmt.Errorf("Verify = %+v, %w", r, err)
			}
			if got, err := storetest.DumpStore(s); err != nil || got != want {
				return fmt.Errorf("found %s, %w; want %s", got, err, want)
			}
			return nil
		},
	}, o)
}

// Another process changes a message after each step of a collection in turn.
func TestRepackRaces(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	for name, act := range map[string]func(*holdfast.Store, queue.Receipt) error{
		"ack":  func(s *holdfast.Store, r queue.Receipt) error { return s.Ack(ctx, r) },
		"fail": func(s *holdfast.Store, r queue.Receipt) error { return second(s.Fail(ctx, r, queue.FailOptions{})) },
		"reprocess": func(s *holdfast.Store, _ queue.Receipt) error {
			return s.Reprocess(ctx, queue.Ref{Queue: "mail", ID: "m001"})
		},
		"migrate": func(s *holdfast.Store, r queue.Receipt) error { return s.Migrate(ctx, r, storetest.MigrateTo(`"new"`)) },
		"collect": func(s *holdfast.Store, _ queue.Receipt) error {
			if _, err := filestore.Of(s).Collect(ctx, filestore.CollectOptions{}); !errors.Is(err, holdfast.ErrDeferred) {
				return fmt.Errorf("second Collect: %w, want ErrDeferred", err)
			}
			return nil
		},
		"supersede": func(s *holdfast.Store, _ queue.Receipt) error {
			return second(s.Enqueue(ctx, "mail", queue.Message{ID: "m002", Payload: []byte(`"new"`), IfExists: queue.Replace}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			for at, step := 1, 1; at <= step; at++ {
				d, s, _ := storetest.SimFixture(t, withSparseObject, index.TinyConfig)
				other := storetest.OpenSecond(t, d)
				shown, err := s.Show(ctx, queue.Ref{Queue: "mail", ID: "m000"})
				mustDo(t, err)
				var want string
				step = 0
				mustDo(t, second(filestore.Of(s).Collect(ctx, filestore.CollectOptions{Progress: func(filestore.CollectReport) {
					if step++; step == at {
						mustDo(t, act(other, shown.Receipt))
						want = storetest.MustDump(t, other)
					}
				}})))
				if at == 1 && step < 3 {
					t.Fatal("Collect did not rewrite anything")
				}
				if step >= at {
					mustDo(t, storetest.CollectAll(other, want))
				}
			}
		})
	}
}

// A backup that starts just before a repack keeps Collect from deleting the old object.
func TestRepackDuringBackup(t *testing.T) {
	ctx := t.Context()
	d, s, _ := storetest.SimFixture(t, withSparseObject, index.TinyConfig)
	other := storetest.OpenSecond(t, d)
	var backup strings.Builder
	var once sync.Once
	started, resume := make(chan struct{}), make(chan struct{})
	stall := func(transfer.Phase, int64, int64) {
		once.Do(func() { close(started) })
		<-resume
	}
	done := make(chan error)
	r, err := filestore.Of(s).Collect(ctx, filestore.CollectOptions{Progress: func(filestore.CollectReport) {
		go func() { done <- second(transfer.Backup(ctx, other, &backup, transfer.Options{Progress: stall})) }()
		<-started
	}})
	if !errors.Is(err, holdfast.ErrDeferred) || r.Repacked != 4 {
		t.Errorf("Collect = %+v, %v; want a repack and then ErrDeferred", r, err)
	}
	close(resume)
	mustDo(t, <-done)
	mustDo(t, storetest.Restore(ctx, strings.NewReader(backup.String()), "/data/restored", storetest.SimOptions(d.Process())))
	mustDo(t, storetest.CollectAll(s, storetest.MustDump(t, s)))
}

// objectFilePaths returns the paths of all object files with the given name.
func objectFilePaths(t *testing.T, d *simfs.Disk, file string) (paths []string) {
	for _, name := range storetest.ObjectNames(t, d.Process(), simDir) {
		if path := storetest.InSim(filepath.Join(disk.ObjectsDir, name, file)); d.Exists(path) {
			paths = append(paths, path)
		}
	}
	return paths
}

func TestRepackKeepsDamagedObject(t *testing.T) {
	d, s, _ := storetest.SimFixture(t, withSparseObject, index.TinyConfig)
	path := objectFilePaths(t, d, disk.PayloadFile)[0]
	d.WriteRaw(path, []byte(strings.Replace(string(d.ReadRaw(path)), "m002", "oops", 1)))
	r, err := filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{})
	if err != nil || r.Repacked != 0 || storetest.KeptFor(r, filestore.KeptDamaged) != 1 || !slices.Equal(objectFilePaths(t, d, disk.PayloadFile), []string{path}) {
		t.Errorf("Collect = %+v, %v; want the object kept and not copied", r, err)
	}
}

func TestCollectStopsAtDamagedSegment(t *testing.T) {
	d, s, w := storetest.SimFixture(t, storetest.WithGarbage, index.TinyConfig)
	mustEnqueue(t, s, "other", storetest.Smalls(20)...)
	for _, path := range objectFilePaths(t, d, disk.IndexFile) {
		d.WriteRaw(path, []byte("damaged"))
	}
	w.Arm(faultfs.Plan{})
	if r, err := filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{}); !errors.Is(err, queue.ErrCorrupt) || len(storetest.Removals(w)) > 0 {
		t.Errorf("Collect = %+v, %v; want ErrCorrupt and nothing deleted", r, err)
	}
}

func TestCollectFinishesRemoval(t *testing.T) {
	f := storetest.NewFullStore(t, holdfast.Options{})
	mustEnqueue(t, f.Store, "bulk", storetest.Smalls(1200)...)
	commits := 0
	f.W.Arm(faultfs.FailMatching(func(op fsguard.Op, _ string) bool {
		if op == fsguard.OpRename {
			commits++
		}
		return op == fsguard.OpRename && commits > 1
	}, syscall.EIO, 0))
	_, _ = f.DeleteQueue(t.Context(), "bulk") // commits only its first step
	f.W.Arm(faultfs.Plan{})
	f.Disk.SetFree(0)
	if r, err := filestore.Of(f).Collect(t.Context(), filestore.CollectOptions{}); err != nil || commits < 2 || r.LiveBytes > 16<<10 {
		t.Errorf("Collect = %+v, %v after %d commits; want the queue's space freed", r, err, commits)
	}
}

func TestDrainAndCollectOnAFullDisk(t *testing.T) {
	testrun.NeedFull(t, "fills and drains a disk")
	t.Parallel()
	storetest.SkipUnderRace(t)
	d := storetest.NewDisk()
	s, err := holdfast.Create(t.Context(), simDir, storetest.Options(seam.Options{FS: d.Process(), Holders: &liveness.Registry{}}))
	mustDo(t, err)
	defer s.Close()
	// The whole reserve would hold the tombstones of so few messages.
	shrink := true
	drainInRandomOrder(t, s, 3000, 100, func() {
		for _, name := range disk.ReserveNames {
			if shrink {
				d.WriteRaw(storetest.InSim(name), make([]byte, 200<<10))
			}
		}
		shrink = false
		d.SetFree(0)
	})
}

// drainInRandomOrder enqueues n keyed messages and acks them in random order,
// collecting whenever a call returns ErrFull. Before each call, exhaust takes
// all free space, including what Collect has freed.
func drainInRandomOrder(t *testing.T, s *holdfast.Store, n, batch int, exhaust func()) {
	ctx, random := t.Context(), rand.New(rand.NewPCG(1, 2))
	messages := padded(n, 200)
	for i := range messages {
		messages[i].Key = fmt.Sprintf("%x", random.Uint64())
	}
	for chunk := range slices.Chunk(messages, 1000) {
		mustEnqueue(t, s, "mail", chunk...)
	}
	var acks []queue.Change
	claim := func() error {
		c, err := s.Claim(ctx, "mail", queue.ClaimOptions{Max: batch, Lease: queue.NoDeadline})
		for _, d := range c.Deliveries {
			acks = append(acks, queue.AckChange{Receipt: d.Receipt})
		}
		return err
	}
	collect := func() filestore.CollectReport {
		r, err := filestore.Of(s).Collect(ctx, filestore.CollectOptions{})
		mustDo(t, err)
		t.Logf("%d bytes live, %d freed, %d repacked, %d compactions, out of space %v, longest hold %v",
			r.LiveBytes, r.FreedBytes, r.Repacked, r.Compactions, r.OutOfSpace, r.LongestHold)
		return r
	}
	for len(acks) < n*4/5 { // the rest is claimed on the full disk
		mustDo(t, claim())
	}
	collect() // leave no garbage that would be free to delete
	refusals := 0
	do := func(call func() error) {
		exhaust()
		err := call()
		if errors.Is(err, queue.ErrFull) {
			refusals++
			collect()
			exhaust()
			err = call()
		}
		mustDo(t, err)
	}
	for do(claim); len(acks) > 0; do(claim) {
		random.Shuffle(len(acks), func(i, j int) { acks[i], acks[j] = acks[j], acks[i] })
		do(func() error { return second(s.Update(ctx, acks[:batch]...)) })
		acks = acks[batch:]
	}
	r := collect()
	status, err := s.Status(ctx, queue.StatusOptions{})
	if err != nil || status.Queues["mail"].Counters.Completed != uint64(n) || r.LiveBytes+r.ReclaimableBytes > 1<<20 || refusals == 0 {
		t.Errorf("after %d refusals: %+v, %+v, %v; want an empty store", refusals, r, status, err)
	}
	storetest.MustBeClean(t, s, 0, 0)
}
