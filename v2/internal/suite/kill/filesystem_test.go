//go:build linux

package kill

import (
	"context"
	"path/filepath"
	"slices"
	"testing"

	"example.com/holdfast/internal/crashtest/mount"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/v2/internal/storetest"
)

// These tests mount real filesystems and need root. Without
// HOLDFAST_FULL=1 they are skipped or use only their first filesystem.

func init() {
	roles["live on a filesystem"] = func(args []string) error { return storetest.ExerciseAPI(context.Background(), args[0]) }
}

// firstOf returns all cases in a full run, and otherwise the first.
func firstOf[T any](all ...T) []T {
	if !testrun.Full() {
		return all[:1]
	}
	return all
}

// killCasesNamed selects from killCases by name.
func killCasesNamed(names ...string) (steps []killCase) {
	for _, name := range names {
		at := slices.IndexFunc(killCases, func(f killCase) bool { return f.name == name })
		steps = append(steps, killCases[at])
	}
	return steps
}

// TestFilesystems runs the API and the kill test on each filesystem, including a
// case-insensitive one.
func TestFilesystems(t *testing.T) {
	kinds := firstOf(mount.Ext4, mount.Writeback, mount.XFS, mount.Btrfs, mount.F2FS, mount.Overlay, mount.Tmpfs, mount.CaseFold)
	storetest.OnFilesystems(t, kinds, func(t *testing.T, k mount.Kind) {
		m := mount.NewWorkspace(t).Mount(k)
		t.Run("exercise API", func(t *testing.T) {
			dir := filepath.Join(m.Dir, "life")
			if lines, err := testrun.StartRole(t, "live on a filesystem", dir).Rest(); err != nil {
				t.Fatalf("%v %q", err, lines)
			}
			storetest.MustVerify(t, dir)
		})
		for _, f := range storetest.SampleOf(killCasesNamed("ack", "enqueue", "claim")) {
			t.Run(f.name, func(t *testing.T) { killAtEveryOperation(t, f, m.Dir) })
		}
	})
}
