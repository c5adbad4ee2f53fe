//go:build unix

package holdfast_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/notify"
	"example.com/holdfast/v2/internal/storetest"
	"example.com/holdfast/worker"
)

// countingCollector counts the collections and reports of the collection loop.
type countingCollector struct {
	*holdfast.Store
	collections, reports atomic.Int64
}

func (c *countingCollector) CollectGarbage(ctx context.Context) (int64, error) {
	c.collections.Add(1)
	return c.Store.CollectGarbage(ctx)
}

// withCollectLoop runs play on a disk of 32 MiB, after the first collection of
// a loop whose interval is too long to matter.
func withCollectLoop(t *testing.T, play func(*testing.T, *wakeFixture, *countingCollector)) {
	withWakeFixture(t, holdfast.Options{}, func(t *testing.T, sc *wakeFixture) {
		sc.disk.SetFree(31 << 20)
		c := &countingCollector{Store: sc.Store}
		stop := worker.StartCollector(t.Context(), c, 100*time.Hour, func(int64, error) { c.reports.Add(1) })
		defer stop()
		synctest.Wait()
		play(t, sc, c)
	})
}

// The collecting process is idle, and notices the others by polling alone.
func TestCollectsBeforeEnqueuesAreRefused(t *testing.T) {
	withCollectLoop(t, func(t *testing.T, sc *wakeFixture, c *countingCollector) {
		sc.fs.refuseWith(syscall.ENOSPC)
		watch, _ := sc.fs.last()
		watch.lost.Store(true)
		watch.signal()
		other := sc.other(t)
		for i := range 150 {
			mustEnqueue(t, other, "mail", storetest.SizedMessage(fmt.Sprint(i), 500_000))
			finishOne(t, other, "mail")
			time.Sleep(100 * time.Millisecond)
		}
		if n, reports := c.collections.Load(), c.reports.Load(); n > 10 || reports != 1 {
			t.Errorf("%d collections and %d reports, want at most 10 and 1", n, reports)
		}
	})
}

func TestCollectsOldGarbageWhenAnotherProgramFillsTheDisk(t *testing.T) {
	withCollectLoop(t, func(t *testing.T, sc *wakeFixture, c *countingCollector) {
		mustEnqueue(t, sc.Store, "mail", storetest.SizedMessage("a", 5<<20))
		finishOne(t, sc.Store, "mail")
		sc.pass(t, time.Hour)
		sc.counted(t, "collections with ample space", &c.collections, 1)
		sc.disk.SetFree(filestore.DefaultMinFreeBytes - 1<<20)
		sc.pass(t, notify.PollWithEvents+time.Second)
		sc.wantHealth(t, sc.Store)
	})
}

// Draining a backlog makes garbage without changing the free space.
func TestCollectsAfterFullDiskIsDrained(t *testing.T) {
	withCollectLoop(t, func(t *testing.T, sc *wakeFixture, c *countingCollector) {
		n := 0
		for second(sc.Enqueue(t.Context(), "mail", storetest.SizedMessage(fmt.Sprint(n), 500_000))) == nil {
			n++
			synctest.Wait()
		}
		sc.pass(t, time.Hour)
		if got := c.collections.Load(); got > 12 {
			t.Errorf("%d collections while the backlog grew", got)
		}
		for range n {
			finishOne(t, sc.Store, "mail")
		}
		sc.pass(t, holdfast.MaxCollectPause)
		sc.wantHealth(t, sc.Store)
	})
}

// statfs does not show a quota.
func TestCollectsAfterRefusal(t *testing.T) {
	withCollectLoop(t, func(t *testing.T, sc *wakeFixture, c *countingCollector) {
		mustEnqueue(t, sc.Store, "mail", small("a"))
		sc.pass(t, time.Minute)
		sc.ops.Arm(faultfs.FailMatching(func(op fsguard.Op, _ string) bool { return op == fsguard.OpMkdir }, syscall.EDQUOT, 0))
		for range 10 {
			storetest.WantError(t, "enqueue", <-enqueueLater(t.Context(), sc.Store, "b"), queue.ErrFull, "")
			sc.pass(t, time.Second)
		}
		sc.counted(t, "collections", &c.collections, 2)
	})
}

func TestCollectionIsBoundedOnFullDisk(t *testing.T) {
	const seconds = 1200
	for name, c := range map[string]struct {
		begin, everySecond func(*testing.T, *wakeFixture, int)
		most               int64
	}{
		"idle": {most: 1},
		"refused enqueues": {most: 1, everySecond: func(t *testing.T, sc *wakeFixture, _ int) {
			storetest.WantError(t, "enqueue", <-enqueueLater(t.Context(), sc.Store, "a"), queue.ErrFull, "")
		}},
		"commits without garbage": {most: seconds/60 + 8, everySecond: func(t *testing.T, sc *wakeFixture, i int) {
			mustDo(t, sc.Configure(t.Context(), "mail", queue.ConfigureOptions{FailedNamespace: new(fmt.Sprint("n", i))}))
		}},
		"failing collections": {most: seconds/60 + 8, begin: func(t *testing.T, sc *wakeFixture, _ int) {
			mustDo(t, sc.Pause(t.Context(), "mail", queue.PauseOptions{}))
			storetest.SetDeadOwner(sc.disk)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			withCollectLoop(t, func(t *testing.T, sc *wakeFixture, loop *countingCollector) {
				if c.begin != nil {
					c.begin(t, sc, 0)
				}
				sc.disk.SetFree(1 << 20)
				for i := range seconds {
					if c.everySecond != nil {
						c.everySecond(t, sc, i)
					}
					sc.pass(t, time.Second)
				}
				if n, reports := loop.collections.Load(), loop.reports.Load(); n > c.most || reports > 1 {
					t.Errorf("%d collections and %d reports, want at most %d and 1", n, reports, c.most)
				}
			})
		})
	}
}

func TestIdleCollectLoopTakesNoLock(t *testing.T) {
	withCollectLoop(t, func(t *testing.T, sc *wakeFixture, c *countingCollector) {
		sc.ops.Arm(faultfs.Plan{Reads: true})
		mustEnqueue(t, sc.other(t), "mail", small("a"))
		sc.pass(t, time.Hour)
		slowChecks := int(time.Hour / notify.PollWithEvents)
		if locks, checks := sc.ops.Count(fsguard.OpLock), sc.ops.Count(fsguard.OpSpace); locks > 0 || checks > slowChecks {
			t.Errorf("%d locks and %d calls of statfs, want 0 and at most %d", locks, checks, slowChecks)
		}
	})
}
