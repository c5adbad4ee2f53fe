package conn

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestSentinelsDisagree(t *testing.T) {
	for _, tc := range []struct {
		name     string
		replicas int
		reports  string // SENTINEL PRIMARY EPOCH REPLICAS, or only SENTINEL if it fails
		want     string
	}{
		{"the latest failover wins", 1, "0 a 1 2,1 a 1 2,2 b 2 2", "b"},
		{"without epochs the majority wins", 1, "0 a 0 -1,1 b 0 -1,2 b 0 -1", "b"},
		{"a tie", 1, "0 a 0 -1,1 b 0 -1", "a b"},
		{"only a stale Sentinel is left", 1, "0 a 1 2,1 b 2 2,1", ""},
		{"the same with all replicas required", 2, "0 a 1 2,1 b 2 2,1", "b"},
		{"one was set up anew", 1, "0 a 5 2,0 a 0 2", "a"},
		{"most were set up anew for another primary", 2, "0 a 5 2,0 b 0 2,1 b 0 2", "b"},
		{"one knew of a third replica", 2, "0 a 1 3,1 a 1 2,0,1", ""},
		{"a replica was removed", 2, "0 a 1 3,0 a 1 2,0", "a"},
		{"no replicas and no Sentinels", 0, "0 a 1 0,0", ""},
	} {
		w := &watcher{config: Config{Replicas: tc.replicas}, sources: []*source{{}, {}, {}}, changed: make(chan struct{})}
		for line := range strings.SplitSeq(tc.reports, ",") {
			var i int
			var r report
			_, err := fmt.Sscan(line, &i, &r.primary, &r.epoch, &r.replicas)
			w.record(w.sources[i], r, err)
		}
		addrs, err := w.usable()
		if got := strings.Join(addrs, " "); got != tc.want || (err != nil) != (got == "") {
			t.Errorf("%s: got %q, %v; want %q", tc.name, got, err, tc.want)
		}
	}
}

// A replaced primary accepts writes until the handle hears of the failover.
func TestSentinelsAreAskedEverySecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from := &source{}
		w := &watcher{sources: []*source{from}, changed: make(chan struct{})}
		go w.poll(t.Context(), "an address without a port", from)
		time.Sleep(time.Second)
		synctest.Wait()
		w.mu.Lock()
		defer w.mu.Unlock()
		if age := time.Since(from.finished); age >= time.Second {
			t.Errorf("the last attempt was %v ago", age)
		}
	})
}
