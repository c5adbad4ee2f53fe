package index

import (
	"fmt"
	"testing"
)

func numberedKey(i int) string { return fmt.Sprintf("k%04d", i) }

// newFlushedFixture returns a tree with n keys in segments.
func newFlushedFixture(t *testing.T, n int) *fixture {
	f := newFixture(TinyConfig)
	for i := range n {
		f.Set(numberedKey(i), "v", false)
	}
	f.compact(t)
	return f
}

func TestUndoRestoresTheBuffer(t *testing.T) {
	f := newFlushedFixture(t, 3)
	f.Set(numberedKey(0), nil, true)
	f.Set(numberedKey(0), "again", false)
	f.Set(numberedKey(1), "changed", true)
	f.Set(numberedKey(1), nil, true)
	f.Set("new", "v", false)
	f.Undo(1)
	f.Undo(3)
	got, err := f.AppendBuffer(nil)
	check(t, err)
	if want := "[\"k0000\",-1,null]\n"; string(got) != want {
		t.Errorf("got buffer %q, want %q", got, want)
	}
}

func TestScanSkipsBufferedTombstones(t *testing.T) {
	const n = 8 * maxTombstones
	f := newFlushedFixture(t, n+1)
	wantFirst := func(i int) (reads int) {
		t.Helper()
		f.version.r, f.reads = f.reader(), 0 // empty the cache
		got, err := f.list("k", "l", 1)
		check(t, err)
		if len(got) != 1 || got[0] != numberedKey(i)+"=v" {
			t.Fatalf("got %q, want key %d", got, i)
		}
		return f.reads
	}
	for i := range n {
		f.Set(numberedKey(i), nil, true)
	}
	if first, second := wantFirst(n), wantFirst(n); second > first/4 {
		t.Errorf("the second scan made %d reads, the first %d", second, first)
	}

	// Keys that return to the skipped range are found.
	f.Undo(n / 2)
	wantFirst(n / 2)
	f.Set(numberedKey(1), "v", false)
	_, err := f.list("k", "l", n) // passes tombstones after a live key
	check(t, err)
	wantFirst(1)
}
