//go:build linux

package holdfast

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
	"example.com/holdfast/internal/crashtest/testrun"
)

// These tests mount real filesystems and need root. Without
// HOLDFAST_REQUIRE_ALL=1 they are skipped or use only their first filesystem.

func init() {
	roles["live on a filesystem"] = func(args []string) error { return exerciseAPI(context.Background(), args[0]) }
}

// onFilesystems runs a test once per filesystem, in a private mount namespace.
func onFilesystems(t *testing.T, kinds []mount.Kind, run func(t *testing.T, k mount.Kind)) {
	if raceDetector() {
		t.Skip("filesystem test: runs without the race detector")
	}
	mount.Need(t)
	for _, k := range kinds {
		t.Run(k.Name, func(t *testing.T) {
			t.Parallel()
			mount.NeedKind(t, k)
			if mount.Isolate(t) {
				run(t, k)
			}
		})
	}
}

// needThorough skips the test unless HOLDFAST_REQUIRE_ALL=1.
func needThorough(t *testing.T) {
	t.Helper()
	if !testrun.Thorough() {
		skip(t, "takes seconds, and root to mount: runs under HOLDFAST_REQUIRE_ALL=1")
	}
}

// firstOf returns all cases in a thorough run, and otherwise the first.
func firstOf[T any](all ...T) []T {
	if !testrun.Thorough() {
		return all[:1]
	}
	return all
}

// sampleOf returns all cases in an exhaustive run, and otherwise the first.
func sampleOf[T any](all []T) []T { return sized(all[:1], all) }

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
	onFilesystems(t, kinds, func(t *testing.T, k mount.Kind) {
		m := mount.NewWorkspace(t).Mount(k)
		t.Run("exercise API", func(t *testing.T) {
			dir := filepath.Join(m.Dir, "life")
			if lines, err := start(t, "live on a filesystem", dir).Rest(); err != nil {
				t.Fatalf("%v %q", err, lines)
			}
			mustVerify(t, dir)
		})
		for _, f := range sampleOf(killCasesNamed("ack", "enqueue", "claim")) {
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
		p := start(t, "die at", at, "after", fmt.Sprint(k), jsonOf(next))
		lines, err := p.Rest()
		died := killedBy(err) == syscall.SIGKILL && len(lines) == 0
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
