package sqlite

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
)

// startReader begins a read on another pool, and returns a function that ends it.
func startReader(t *testing.T, s *Store) (end func()) {
	t.Helper()
	tx := begin(t, s.db.path)
	must(t, tx.QueryRow("SELECT revision FROM holdfast_store").Scan(new(int64)))
	return func() { must(t, tx.Rollback()) }
}

// commitUntilShrunk fails unless a few commits give the log's space back.
func commitUntilShrunk(t *testing.T, s *Store) {
	t.Helper()
	for i := range shrinkEvery {
		must(t, s.add(fmt.Sprint("after", i)))
	}
	if size := s.db.log.bytes(); size > 1<<20 {
		t.Fatalf("the log still has %d bytes", size)
	}
}

func TestLogShrinksAfterLongReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f fault
		s := f.newStore(t)
		must(t, s.add("a"))
		end := startReader(t, s)
		wantHealth(t, s)
		must(t, errOf(s.Enqueue(t.Context(), "large", sized(maxLogBytes))))
		if text := wantHealth(t, s, "warning long_reader"); !strings.Contains(text, "long reader") {
			t.Errorf("got %q", text)
		}

		// The same reader is not waited for again, and costs no sync.
		const commits = 4 * shrinkEvery
		f = fault{}
		for i := range commits {
			must(t, s.add(fmt.Sprint(i)))
		}
		if waits := waitsPerGrowth - s.db.writer.shrinker.waits; f.syncs != commits || waits != 1 {
			t.Errorf("%d commits took %d syncs, and %d checkpoints have waited", commits, f.syncs, waits)
		}
		end()
		commitUntilShrunk(t, s)
		wantHealth(t, s)
	})
}

// The second reader sees the whole log, so a checkpoint can copy all of it.
func TestHealthTellsAReaderFromALeftoverLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openStore(t, newPath(t), nil)
		endFirst := startReader(t, s)
		must(t, errOf(s.Enqueue(t.Context(), "large", sized(maxLogBytes))))
		endSecond := startReader(t, s)
		endFirst()
		wantHealth(t, s, "warning long_reader")
		endSecond()
		wantHealth(t, s)
	})
}
