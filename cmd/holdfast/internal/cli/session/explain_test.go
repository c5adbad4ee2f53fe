//go:build unix && !holdfast_lite

package session

import (
	"strings"
	"testing"

	"example.com/holdfast/queue"
)

func TestSalvageAdviceMentionsTablesOnlyForSQLite(t *testing.T) {
	t.Chdir(t.TempDir())
	for url, want := range map[string]bool{"jobs": false, "redis://localhost": false, "sqlite:jobs.db": true} {
		var stderr strings.Builder
		sess := New(strings.NewReader(""), &stderr, &stderr)
		sess.StoreFlag = url
		if err := sess.Locate(); err != nil {
			t.Fatal(err)
		}
		sess.Report(queue.ErrCorrupt)
		if got := stderr.String(); !strings.Contains(got, "holdfast salvage") || strings.Contains(got, "--tables-from") != want {
			t.Errorf("%s: got %q, want --tables-from: %v", url, got, want)
		}
	}
}
