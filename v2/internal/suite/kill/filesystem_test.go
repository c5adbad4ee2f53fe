//go:build linux

package kill

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/mount"
	"example.com/holdfast/internal/crashtest/reexec"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/v2/internal/storetest"
)

// These tests mount real filesystems and need root. Without
// HOLDFAST_REQUIRE_ALL=1 they are skipped or use only their first filesystem.

func init() {
	roles["live on a filesystem"] = func(args []string) error { return storetest.ExerciseAPI(context.Background(), args[0]) }
}

// firstOf returns all cases in a thorough run, and otherwise the first.
func firstOf[T any](all ...T) []T {
	if !testrun.Thorough() {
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

// placeStore copies an idle store to a new path.
func placeStore(t testing.TB, from, to string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), "cp", "-a", from, to).CombinedOutput(); err != nil {
		t.Fatalf("cp: %v\n%s", err, out)
	}
}

// TestFilesystems runs the API and the kill test on each filesystem, including a
// case-insensitive one.
func TestFilesystems(t *testing.T) {
	kinds := firstOf(mount.Ext4, mount.Writeback, mount.XFS, mount.Btrfs, mount.F2FS, mount.Overlay, mount.Tmpfs, mount.CaseFold)
	storetest.OnFilesystems(t, kinds, func(t *testing.T, k mount.Kind) {
		m := mount.NewWorkspace(t).Mount(k)
		t.Run("exercise API", func(t *testing.T) {
			dir := filepath.Join(m.Dir, "life")
			if lines, err := reexec.Start(t, "live on a filesystem", dir).Rest(); err != nil {
				t.Fatalf("%v %q", err, lines)
			}
			storetest.MustVerify(t, dir)
		})
		for _, f := range storetest.SampleOf(killCasesNamed("ack", "enqueue", "claim")) {
			t.Run(f.name, func(t *testing.T) { killedOn(t, m.Dir, f) })
		}
	})
}

// killedOn kills a process after each operation of f, using stores under dir.
func killedOn(t *testing.T, dir string, f killCase) {
	template, base, next := prepared(t, f)
	for k := 1; ; k++ {
		at := filepath.Join(dir, fmt.Sprintf("%s-%d", f.name, k))
		placeStore(t, template, at)
		p := reexec.Start(t, "die at", at, "after", fmt.Sprint(k), storetest.JsonOf(next))
		lines, err := p.Rest()
		died := reexec.KilledBy(err) == syscall.SIGKILL && len(lines) == 0
		if !died && (err != nil || k < 8 || !slices.Equal(lines, []string{"answered"})) {
			t.Fatalf("operation %d: %v, %q", k, err, lines)
		}
		if happened := checkAfterKill(t, base.Clone(), at, p.Cmd.Process.Pid, next); !died && !happened {
			t.Error("an acknowledged call was lost")
		}
		if !died {
			t.Logf("%d deaths", k-1)
			return
		}
		mustDo(t, os.RemoveAll(at)) // the reserves would fill a small filesystem
	}
}
