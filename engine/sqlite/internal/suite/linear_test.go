package suite

import (
	"context"
	"net/url"
	"path/filepath"
	"testing"

	"github.com/ncruces/go-sqlite3/driver"

	"example.com/holdfast/engine/sqlite"
	"example.com/holdfast/internal/enginetest"
	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/internal/enginetest/linearize"
	"example.com/holdfast/queue"
)

// A write reads the clock when its transaction begins. Until it commits, a
// reader can see a later time together with the earlier state.
func TestLinearizable(t *testing.T) {
	enginetest.Linearizable(t, twoHandles, enginetest.BetweenCalls, linearize.Search)
}

func twoHandles(t *testing.T, clock *history.Clock, _ uint64) (a, b queue.Store) {
	dsn := url.URL{Scheme: "file", Path: filepath.Join(t.TempDir(), "queue.db"), RawQuery: "_pragma=synchronous(full)"}
	open := func() queue.Store {
		db, err := driver.Open(dsn.String())
		if err != nil {
			t.Fatal(err)
		}
		s, err := sqlite.OpenOrCreate(t.Context(), db, &sqlite.Options{Now: clock.Now, BusyTimeout: -1, CloseDB: true})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := s.Verify(context.Background()); err != nil {
				t.Error(err)
			}
			s.Close()
		})
		return s
	}
	return open(), open()
}
