//go:build unix

package work

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
)

func TestWorkUntilIdleReportsTheNextWork(t *testing.T) {
	s := clitest.NewStore(t)
	due := time.Now().Add(24 * time.Hour).Truncate(time.Second)
	s.Must("enqueue", "chat", "1")
	s.Must("enqueue", "chat", "2", "--at", due.Format(time.RFC3339))
	got := s.Run("work", "chat", "--until-idle", "--", "/bin/cat")
	if got.Code != 0 || got.Out != "1" || !strings.Contains(got.Err, "due at "+display.Time(due)) {
		t.Errorf("%+v", got)
	}
	lines := clitest.Lines(s.Run("work", "chat", "--until-idle", "--json", "--", "/bin/cat").Err)
	last := clitest.Decode[map[string]any](t, lines[len(lines)-1])
	if last["next_due"] != due.Format(time.RFC3339) {
		t.Errorf("got %v, want next_due %v", last, due)
	}
}

func TestWorkUntilIdleCollectsWhatItFinished(t *testing.T) {
	s := clitest.NewStore(t)
	s.MustFeed(`"`+strings.Repeat("x", 1<<20)+`"`, "enqueue", "chat", "--file", "-")
	payloads := func() (found []string) {
		filepath.WalkDir(s.Dir, func(path string, _ os.DirEntry, _ error) error {
			if filepath.Base(path) == "payload.json" {
				found = append(found, path)
			}
			return nil
		})
		return found
	}
	before := payloads()
	if got := s.Run("work", "chat", "--until-idle", "--collect-every", "1h", "--", "/bin/sh", "-c", ":"); got.Code != 0 {
		t.Fatalf("%+v", got)
	}
	if after := payloads(); len(before) != 1 || len(after) != 0 {
		t.Errorf("payloads before: %q; after: %q", before, after)
	}
}

func TestWorkBudgetEndsACommandThatDoesNot(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1")
	// A budget also covers opening the store, which a slow machine may not manage.
	for budget := 100 * time.Millisecond; ; budget *= 2 {
		got := s.Run("work", "chat", "--until-idle", "--budget", budget.String(), "--drain", "0s", "--max-failures", "1", "--", "/bin/sleep", "100000")
		if strings.Contains(got.Err, "did not answer within --budget") {
			continue
		}
		if got.Code != 0 || !strings.Contains(got.Err, "--budget; more work is ready now; 1 pending, 0 failed") {
			t.Errorf("%+v", got)
		}
		return
	}
}
