//go:build unix

package alerttest

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ncruces/go-sqlite3"

	"example.com/holdfast/internal/enginetest/redistest"
	"example.com/holdfast/queue"
)

var faults = []struct {
	name   string
	start  func(*fixture)
	inject func(*fixture)
	want   []string
}{
	{"healthy", onMemory, func(f *fixture) {
		f.moveClock(time.Hour)
		f.claimed(queue.Message{})
		f.enqueue(queue.Message{})
		f.enqueue(queue.Message{Delay: time.Hour})
	}, nil},
	{"paused queue", onMemory, func(f *fixture) {
		f.enqueue(queue.Message{})
		check(f.t, f.store.Pause(f.t.Context(), "q", queue.PauseOptions{}))
		f.moveClock(time.Hour)
	}, nil},
	{"unclaimed work", onMemory, func(f *fixture) {
		f.enqueue(queue.Message{})
		f.moveClock(time.Hour)
	}, []string{"HoldfastWarning unclaimed"}},
	{"group paused for years", onMemory, func(f *fixture) {
		f.enqueue(queue.Message{Group: "g"})
		check(f.t, f.store.Pause(f.t.Context(), "q", queue.PauseOptions{Group: "g", For: 50 * 365 * 24 * time.Hour}))
		f.moveClock(time.Hour)
	}, []string{"HoldfastWarning long_pause"}},
	{"hung key", onMemory, func(f *fixture) {
		f.enqueue(queue.Message{ID: "head", Key: "k"})
		f.enqueue(queue.Message{Key: "k"})
		_, err := f.store.Load(f.t.Context(), "q", "head", queue.LoadOptions{Lease: 24 * time.Hour})
		check(f.t, err)
		f.moveClock(time.Hour)
	}, []string{"HoldfastWarning no_progress"}},
	{"overdue lease", onMemory, func(f *fixture) {
		f.claimed(queue.Message{})
		f.moveClock(time.Hour)
	}, []string{"HoldfastProblem overdue_leases"}},
	{"overdue tick", onMemory, func(f *fixture) {
		_, err := f.store.SetPeriodic(f.t.Context(), queue.Periodic{Queue: "q", Name: "p", Every: time.Minute, Message: queue.Message{Payload: []byte("1")}})
		check(f.t, err)
		f.moveClock(time.Hour)
	}, []string{"HoldfastProblem overdue_ticks"}},
	{"suspect clock", onMemory, func(f *fixture) {
		f.moveClock(-365 * 24 * time.Hour)
	}, []string{"HoldfastProblem suspect_clock"}},
	{"unhandled kind", onMemory, func(f *fixture) {
		unhandled := queue.ReleaseOptions{Unhandled: true, Delay: time.Minute}
		check(f.t, f.store.Release(f.t.Context(), f.claimed(queue.Message{Kind: "resize"}), unhandled))
	}, []string{"HoldfastWarning unhandled_kind"}},
	{"failed message", onMemory, func(f *fixture) {
		_, err := f.store.Fail(f.t.Context(), f.claimed(queue.Message{}), queue.FailOptions{Error: "no"})
		check(f.t, err)
	}, []string{"HoldfastMessagesFailed"}},
	{"crashing workers", onMemory, func(f *fixture) {
		f.enqueue(queue.Message{})
		for range 6 {
			receipt := f.claim()
			_, err := f.store.Reap(f.t.Context(), queue.ReapOptions{Receipt: &receipt})
			check(f.t, err)
		}
	}, []string{"HoldfastWorkersCrashing"}},
	{"stopped server", onMemory, func(f *fixture) {
		f.server.Close()
	}, []string{"HoldfastNotScraped"}},

	{"stuck lock holder", onFile, func(f *fixture) {
		check(f.t, syscall.Flock(int(f.openLock().Fd()), syscall.LOCK_EX))
	}, []string{"HoldfastOutage", "HoldfastProblem stuck_lock"}},
	{"recovery needed", onFile, func(f *fixture) {
		_, err := f.openLock().WriteString("{half a record")
		check(f.t, err)
	}, []string{"HoldfastOutage", "HoldfastProblem needs_recovery"}},
	{"stuck SQLite writer", onSQLite, func(f *fixture) {
		db, err := sqlite3.Open(f.path)
		check(f.t, err)
		f.t.Cleanup(func() { db.Close() })
		check(f.t, db.Exec("BEGIN IMMEDIATE"))
		// A recent write would make the writer look merely slow.
		past := time.Now().Add(-time.Hour)
		check(f.t, os.Chtimes(f.path, past, past))
		check(f.t, os.Chtimes(f.path+"-wal", past, past))
	}, []string{"HoldfastOutage", "HoldfastProblem stuck_lock"}},
	{"low space", onRedis, func(f *fixture) {
		f.primary.Must(f.t, "CONFIG", "SET", "maxmemory", "1")
	}, []string{"HoldfastProblem low_space"}},
	{"too few replicas", onReplicatedRedis, func(f *fixture) {
		f.replica.Kill()
		redistest.Await(f.t, "the replica's disconnection", func() bool { return f.primary.Info("connected_slaves") == "0" })
	}, []string{"HoldfastOutage", "HoldfastProblem too_few_replicas"}},
	{"dead Redis server", onRedis, func(f *fixture) {
		f.primary.Kill()
	}, []string{"HoldfastOutage", "HoldfastProblem unavailable"}},
}

func TestDocumentedAlerts(t *testing.T) {
	rules := documentedRules(t)
	for _, fault := range faults {
		t.Run(fault.name, func(t *testing.T) {
			t.Parallel()
			f := &fixture{t: t}
			fault.start(f)
			before := f.scrape()
			fault.inject(f)
			check(t, evaluate(t, rules, before, f.scrape(), fault.want))
		})
	}
}

func TestEveryAlertHasAFault(t *testing.T) {
	var fired []string
	for _, fault := range faults {
		for _, alert := range fault.want {
			fired = append(fired, strings.Fields(alert)[0])
		}
	}
	for _, m := range regexp.MustCompile(`alert: (\w+)`).FindAllStringSubmatch(documentedRules(t), -1) {
		if !slices.Contains(fired, m[1]) {
			t.Errorf("no fault fires %s", m[1])
		}
	}
}
