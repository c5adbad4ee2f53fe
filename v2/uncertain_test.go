//go:build unix

package holdfast

import (
	"path/filepath"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/v2/internal/disk"
)

func isCommit(path string) bool { return filepath.Base(path) == disk.StateFile }

// The last fsync of each commit fails, with the rename durable or not. The
// process then resolves the commit, exits or is killed. Resolve and all later
// processes must agree on the outcome.
func TestUncertain(t *testing.T) {
	for _, ends := range []struct {
		name         string
		leave, quiet bool
	}{{"told, and goes on", false, false}, {"told, and ends", true, false}, {"told, and the next only looks", true, true}} {
		t.Run(ends.name, func(t *testing.T) {
			for _, c := range crashScenarios {
				if ends.quiet && !testrun.Exhaustive() || raceDetector() && c.name != "enqueue" && c.name != "update" {
					continue // left to exhaustive runs
				}
				if !testrun.Exhaustive() && !c.representative() {
					continue
				}
				c.leave, c.quiet = ends.leave, ends.quiet
				t.Run(c.name, func(t *testing.T) {
					t.Parallel()
					o := crashtest.Options{MaxImages: 16, AfterCheck: 4, Every: 1, Uneven: true, Errnos: []syscall.Errno{syscall.EIO}}
					if c.flushes() {
						o.Every = 5
					}
					stats := crashtest.ExploreUncertain(t, c.scenario(t), smaller(o), isCommit)
					if least := 1 + 2*len(c.steps); stats.Points < least && !replaying() && !raceDetector() {
						t.Errorf("%d points in %d steps, want %d at least: a commit was not met", stats.Points, len(c.steps), least)
					}
				})
			}
		})
	}
}
