//go:build unix

package holdfast_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

func wantMentions(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing from:\n%s", part, text)
		}
	}
}

// slowSyncs is a filesystem that calls pause before the fsyncs of a commit.
type slowSyncs struct {
	fsguard.FS
	pause func()
}

func (f slowSyncs) SyncAll(targets ...fsguard.Syncer) error {
	f.pause()
	return f.FS.SyncAll(targets...)
}

func enqueueLater(ctx context.Context, s *holdfast.Store, id string) <-chan error {
	return wakeGo(func() error { return second(s.Enqueue(ctx, "mail", small(id))) })
}

func TestHealthNamesStoppedWriter(t *testing.T) {
	for name, step := range map[string]time.Duration{"right clock": 0, "clock set back": -time.Hour} {
		t.Run(name, func(t *testing.T) {
			withWakeFixture(t, holdfast.Options{}, func(t *testing.T, sc *wakeFixture) {
				reader := sc.readOnly(t)
				sc.wantHealth(t, sc.Store)
				resume := make(chan struct{})
				stopped := enqueueLater(t.Context(), sc.slowWriter(t, func() { <-resume }), "a")
				sc.parked(t, stopped)
				blocked := enqueueLater(t.Context(), sc.Store, "b")
				sc.pass(t, core.SlowCommit, stopped, blocked)
				sc.clock.set.Store(int64(step))
				for _, s := range []*holdfast.Store{sc.Store, reader} {
					h, err := s.Health(t.Context(), queue.HealthOptions{})
					mustDo(t, err)
					if f := h.Findings[0]; f.Code != queue.FindingStuckLock || f.Since.IsZero() {
						t.Errorf("got %+v", f)
					}
				}
				sc.clock.set.Store(0)
				wantMentions(t, sc.wantHealth(t, sc.Store, "outage stuck_lock"), fmt.Sprint("pid ", syscall.Getpid()))
				close(resume)
				sc.over(t, stopped, blocked)
				sc.wantHealth(t, sc.Store)
			})
		})
	}
}

func TestHealthFindsHoldersWithoutRecord(t *testing.T) {
	for _, c := range []struct {
		mention string
		hold    func(*disk.Handles) error
	}{
		{"a writer", func(h *disk.Handles) error { return h.Lock.Lock(fsguard.Exclusive) }},
		{"a reader", func(h *disk.Handles) error { return h.Lock.Lock(fsguard.Shared) }},
		{disk.FormatFile, func(h *disk.Handles) error { return h.Format.Lock(fsguard.Exclusive) }},
	} {
		t.Run(c.mention, func(t *testing.T) {
			withWakeFixture(t, holdfast.Options{}, func(t *testing.T, sc *wakeFixture) {
				reader, holder := sc.readOnly(t), sc.other(t)
				mustDo(t, c.hold(storetest.Inside(holder).Session.Handles))
				wantMentions(t, sc.wantHealth(t, reader, "outage stuck_lock"), c.mention)
				blocked := enqueueLater(t.Context(), sc.Store, "a")
				wantMentions(t, sc.wantHealth(t, sc.Store, "outage stuck_lock"), c.mention)

				ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
				defer cancel()
				storetest.WantError(t, "Health", second(sc.Health(ctx, queue.HealthOptions{})), context.DeadlineExceeded, "")
				holder.Close()
				sc.over(t, blocked)
				sc.wantHealth(t, reader)
			})
		})
	}
}

// The lock is never free in these cases, but nothing is stuck.
func TestHealthOfBusyStore(t *testing.T) {
	writer := func(fsync time.Duration) func(*testing.T, *wakeFixture) func(int) {
		return func(t *testing.T, sc *wakeFixture) func(int) {
			s := sc.slowWriter(t, func() { time.Sleep(fsync) })
			return func(i int) { <-enqueueLater(t.Context(), s, fmt.Sprint(i)) }
		}
	}
	reader := func(t *testing.T, sc *wakeFixture) func(int) {
		h := storetest.Inside(sc.other(t)).Session.Handles
		return func(int) {
			if l, err := disk.Acquire(h, fsguard.Shared); err == nil {
				time.Sleep(100 * time.Millisecond)
				l.Release()
			}
		}
	}
	for name, client := range map[string]func(*testing.T, *wakeFixture) func(int){
		"many writers": writer(50 * time.Millisecond), "slow fsync": writer(4 * time.Second), "overlapping readers": reader,
	} {
		t.Run(name, func(t *testing.T) {
			withWakeFixture(t, holdfast.Options{}, func(t *testing.T, sc *wakeFixture) {
				var clients sync.WaitGroup
				defer clients.Wait()
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				for range 3 {
					call := client(t, sc)
					clients.Go(func() {
						for i := 0; ctx.Err() == nil; i++ {
							call(i)
						}
					})
					time.Sleep(30 * time.Millisecond)
				}
				allowed := queue.Healthy
				if name == "slow fsync" {
					allowed = queue.Warning
				}
				for range 10 {
					if h, err := sc.Health(ctx, queue.HealthOptions{}); err != nil || h.Severity() > allowed {
						t.Errorf("got %+v, %v", h, err)
					}
					time.Sleep(70 * time.Millisecond)
				}
			})
		})
	}
}

// Health never recovers the store, whatever consent there is.
func TestHealthAfterInterruptedCommit(t *testing.T) {
	withWakeFixture(t, holdfast.Options{}, func(t *testing.T, sc *wakeFixture) {
		reader := sc.readOnly(t)
		consenting, err := holdfast.Open(t.Context(), simDir, storetest.WithSeams(holdfast.Options{OnDeadOwner: holdfast.AutoRecover}, seam.Options{FS: sc.fs, Clock: sc.clock}))
		mustDo(t, err)
		defer consenting.Close()
		storetest.SetDeadOwner(sc.disk)
		wantMentions(t, sc.wantHealth(t, sc.Store, "outage needs_recovery"), "holdfast recover")
		sc.wantHealth(t, reader, "outage needs_recovery")
		sc.wantHealth(t, consenting, "warning needs_recovery")

		// A stopped reader is not confused with the dead writer.
		held, err := disk.Acquire(storetest.Inside(sc.other(t)).Session.Handles, fsguard.Shared)
		mustDo(t, err)
		wantMentions(t, sc.wantHealth(t, reader, "outage needs_recovery", "outage stuck_lock"), "a reader")
		held.Release()
		mustDo(t, second(sc.Recover(t.Context())))
		sc.wantHealth(t, reader)

		// A handle resolves its own uncertain commit without consent.
		sc.ops.Arm(faultfs.FailMatching(func(op fsguard.Op, _ string) bool { return op == fsguard.OpSyncDir }, syscall.EIO, 1))
		storetest.WantError(t, "Pause", sc.Pause(t.Context(), "mail", queue.PauseOptions{}), queue.ErrUncertain, "")
		sc.wantHealth(t, sc.Store, "warning needs_recovery")
		sc.wantHealth(t, reader, "outage needs_recovery")

		mustDo(t, filestore.Of(sc).Set(t.Context(), filestore.Settings{OnDeadOwner: filestore.AutoRecover}))
		storetest.SetDeadOwner(sc.disk)
		sc.wantHealth(t, sc.Store, "warning needs_recovery")
		sc.wantHealth(t, reader, "warning needs_recovery")
	})
}

func TestHealthOfUnusableStore(t *testing.T) {
	withWakeFixture(t, holdfast.Options{}, func(t *testing.T, sc *wakeFixture) {
		reader := sc.readOnly(t)
		sc.disk.SetReadOnly(true)
		sc.wantHealth(t, sc.Store, "outage unavailable")
		sc.wantHealth(t, reader)
		sc.disk.SetReadOnly(false)
		sc.disk.WriteRaw(storetest.InSim(disk.StateFile), []byte("{}"))
		sc.wantHealth(t, reader, "outage unavailable")
		reader.Close()
		storetest.WantError(t, "Health", second(reader.Health(t.Context(), queue.HealthOptions{})), queue.ErrClosed, "")
	})
}

// finishOne claims and acks the next message of a queue.
func finishOne(t *testing.T, s *holdfast.Store, name string) {
	t.Helper()
	mustDo(t, s.Ack(t.Context(), mustClaim(t, s, name, queue.ClaimOptions{})[0].Receipt))
}

func TestHealthSaysWhatUsesSpace(t *testing.T) {
	withWakeFixture(t, holdfast.Options{}, func(t *testing.T, sc *wakeFixture) {
		mustEnqueue(t, sc.Store, "done", storetest.SizedMessage("a", 4<<20))
		finishOne(t, sc.Store, "done")
		mustEnqueue(t, sc.Store, "mail", storetest.SizedMessage("a", 2<<20))
		mustEnqueue(t, sc.Store, "photos", storetest.SizedMessage("a", 3<<20))
		mustDo(t, second(sc.Fail(t.Context(), mustClaim(t, sc.Store, "photos", queue.ClaimOptions{})[0].Receipt, queue.FailOptions{Error: "broken"})))
		sc.disk.WriteRaw("/data/video", make([]byte, 5<<20))

		sc.disk.SetFree(filestore.DefaultMinFreeBytes + 4<<20)
		sc.wantHealth(t, sc.Store)
		sc.disk.SetFree(filestore.DefaultMinFreeBytes)
		sc.wantHealth(t, sc.Store, "warning low_space")
		mustEnqueue(t, sc.Store, "tiny", small("last"))
		storetest.WantError(t, "enqueue", <-enqueueLater(t.Context(), sc.Store, "b"), queue.ErrFull, "")
		wantMentions(t, sc.wantHealth(t, sc.Store, "problem low_space"),
			"5.0 MiB of other files", "4.0 MiB of garbage", "3.0 MiB in queue photos", "2.0 MiB in queue mail",
			"holdfast collect", "holdfast purge")

		// The payloads of queues that are not selected are not garbage.
		h, err := sc.Health(t.Context(), queue.HealthOptions{Queues: []string{"tiny"}})
		mustDo(t, err)
		wantMentions(t, h.Findings[0].Detail, "4.0 MiB of garbage")

		sc.disk.SetFree(0)
		sc.wantHealth(t, sc.Store, "problem low_space")
		for _, name := range disk.ReserveNames {
			sc.disk.Remove(storetest.InSim(name))
		}
		sc.disk.SetFree(0)
		sc.wantHealth(t, sc.Store, "outage low_space")
	})
}

func TestHealthCountsRetainedPayloadsOfAnEmptyQueue(t *testing.T) {
	withWakeFixture(t, holdfast.Options{}, func(t *testing.T, sc *wakeFixture) {
		m := storetest.SizedMessage("a", 64<<10)
		m.Retention = time.Hour
		mustEnqueue(t, sc.Store, "done", m)
		finishOne(t, sc.Store, "done")
		sc.disk.SetFree(filestore.DefaultMinFreeBytes)
		wantMentions(t, sc.wantHealth(t, sc.Store, "warning low_space"), "64 KiB of retained messages", "holdfast forget done")
	})
}

func TestHealthCountsInodes(t *testing.T) {
	withWakeFixture(t, holdfast.Options{}, func(t *testing.T, sc *wakeFixture) {
		sc.disk.SetSpace(fsguard.Space{Type: "btrfs"})
		sc.wantHealth(t, sc.Store)
		sc.disk.SetSpace(fsguard.Space{Inodes: 1000, FreeInodes: 50})
		wantMentions(t, sc.wantHealth(t, sc.Store, "warning low_space"), "50 of 1000 inodes")
		sc.disk.SetSpace(fsguard.Space{Inodes: 1000, FreeInodes: 2})
		sc.wantHealth(t, sc.Store, "problem low_space")
	})
}

func TestHealthDoesNotScan(t *testing.T) {
	withWakeFixture(t, holdfast.Options{}, func(t *testing.T, sc *wakeFixture) {
		for range 10 {
			messages := storetest.Smalls(2000)
			for i := range messages {
				messages[i].ID = ""
			}
			mustEnqueue(t, sc.Store, "mail", messages...)
		}
		sc.disk.SetFree(1 << 20)
		sc.ops.Arm(faultfs.Plan{Reads: true})
		sc.wantHealth(t, sc.Store, "problem low_space")
		health := sc.ops.Count(fsguard.OpRead)
		sc.ops.Arm(faultfs.Plan{Reads: true})
		mustDo(t, second(filestore.Of(sc).Inspect(t.Context(), filestore.InspectOptions{Orphans: true})))
		if scan := sc.ops.Count(fsguard.OpRead); health > 40 || scan < 200 {
			t.Errorf("Health made %d reads, and a scan %d", health, scan)
		}
	})
}

// Health does not make a collection give up, and survives one that deletes the
// index under it.
func TestHealthDuringCollect(t *testing.T) {
	d, s, _ := storetest.SimFixture(t, storetest.WithGarbage)
	mustEnqueue(t, s, "old", storetest.Smalls(5000)...)
	mustDo(t, second(s.Clear(t.Context(), "old", queue.ClearOptions{})))
	collector := storetest.OpenSecond(t, d)
	w := faultfs.Wrap(d.Process(), faultfs.Plan{})
	reader, err := holdfast.OpenReadOnly(t.Context(), simDir, storetest.SimOptions(w))
	mustDo(t, err)
	defer reader.Close()
	var report filestore.CollectReport
	w.Arm(storetest.Watch(func(op fsguard.Op, path string) {
		if op == fsguard.OpOpen && strings.HasSuffix(path, disk.IndexFile) && !report.Done {
			report, err = filestore.Of(collector).Collect(t.Context(), filestore.CollectOptions{})
			mustDo(t, err)
		}
	}))
	h, err := reader.Health(t.Context(), queue.HealthOptions{})
	if err != nil || h.Severity() == queue.Outage || report.Compactions == 0 {
		t.Errorf("got %+v, %v after %d compactions", h, err, report.Compactions)
	}
}
