package sqlite

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// wantHealth checks for findings such as "outage stuck_lock", and returns their
// details.
func wantHealth(t *testing.T, s *Store, want ...string) (text string) {
	t.Helper()
	h, err := s.Health(t.Context(), queue.HealthOptions{MaxWait: rules.MaxLease})
	must(t, err)
	var got []string
	for _, f := range h.Findings {
		if f.Code != queue.FindingClock { // the tests move the clock to the files' times
			got = append(got, fmt.Sprint(f.Severity, " ", f.Code))
			text += f.Detail + "\n"
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got findings %q, want %q\n%s", got, want, text)
	}
	return text
}

// steppedClock is the synctest clock plus an offset.
type steppedClock struct{ offset atomic.Int64 }

func (c *steppedClock) now() time.Time  { return time.Now().Add(time.Duration(c.offset.Load())) }
func (c *steppedClock) set(t time.Time) { c.offset.Store(int64(time.Until(t))) }

func TestHealthOfLockedDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var clock steppedClock
		s := newStore(t, &Options{Now: clock.now})
		must(t, s.add("a"))
		before := filesBeside(t, s.db.path)
		wantHealth(t, s)
		tx := begin(t, s.db.path)
		must(t, errOf(tx.Exec("CREATE TABLE mine (x)")))
		blocked := background(func() error { return s.add("b") })

		clock.set(s.db.lastWrite())
		wantHealth(t, s, "warning stuck_lock") // it may be a slow fsync
		time.Sleep(core.SlowCommit)
		start := time.Now()
		wantHealth(t, s, "outage stuck_lock")
		if took := time.Since(start); took > 2*time.Second {
			t.Errorf("Health took %v", took)
		}
		clock.set(s.db.lastWrite().Add(-time.Hour))
		wantHealth(t, s, "outage stuck_lock")
		if !maps.Equal(before, filesBeside(t, s.db.path)) {
			t.Error("Health changed a file")
		}
		must(t, tx.Rollback())
		must(t, <-blocked)
		wantHealth(t, s)
		must(t, s.Close())
		wantError(t, errOf(s.Health(t.Context(), queue.HealthOptions{})), queue.ErrClosed)
	})
}

// A long transaction that keeps writing to the log is not stuck.
func TestHealthOfBusyDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore(t, nil)
		long := time.Now().Add(-time.Hour)
		must(t, os.Chtimes(s.db.path, long, long))
		must(t, os.Chtimes(s.db.path+"-wal", long, long))
		tx := begin(t, s.db.path)
		defer tx.Rollback()
		must(t, errOf(tx.Exec("CREATE TABLE mine (x)")))
		spilled := background(func() error {
			time.Sleep(time.Second)
			return errOf(tx.Exec("INSERT INTO mine VALUES (zeroblob(8000000))"))
		})
		wantHealth(t, s)
		must(t, <-spilled)
	})
}

func TestWaiterChecksAgainAfterClockIsSet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var clock steppedClock
		s := newStore(t, &Options{Now: clock.now, PollInterval: time.Second})
		checks := 0
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		time.AfterFunc(30*time.Second, func() { clock.offset.Store(-int64(time.Hour)) })
		wantError(t, s.db.Await(ctx, func(tx *core.Tx) (bool, int64) {
			checks++
			return false, tx.Now.Wall.Add(5 * time.Minute).UnixMilli()
		}), context.DeadlineExceeded)
		if checks != 2 {
			t.Errorf("%d checks, want 2", checks)
		}
	})
}
