package mount

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"testing"

	"example.com/holdfast/internal/crashtest/testrun"
)

// A Kind describes how to create a filesystem and mount it with minimal
// background writeback.
type Kind struct {
	Name    string   // for a subtest
	Type    string   // as mount(2) and /proc/filesystems call it
	Size    int64    // of the image
	Make    []string // mkfs command without the image path; empty if no device is needed
	Options string

	// CopyOptions holds extra options for mounting a copy with the same UUID.
	CopyOptions string

	// Needs is a path that exists if the kernel has the required feature.
	Needs string

	// Optional allows a skip for lack of kernel support even in thorough runs.
	Optional bool

	// CaseFold makes names case-insensitive.
	CaseFold bool
}

const mib = 1 << 20

// makeExt4 disables background inode table writes and root's reserved blocks.
var makeExt4 = []string{"mkfs.ext4", "-q", "-F", "-m0", "-E", "lazy_itable_init=0,packed_meta_blocks=1"}

// Ext4Aligned has blocks of 4 KiB, where Ext4 has blocks of 1 KiB.
var Ext4Aligned = Kind{
	Name: "ext4-aligned", Type: Ext4.Type, Size: Ext4.Size, Options: Ext4.Options,
	Make: slices.Concat(makeExt4, []string{"-b", "4096"}),
}

// The supported filesystems. Commit intervals are longer than any test.
var (
	Ext4      = Kind{Name: "ext4", Type: "ext4", Size: 64 * mib, Make: makeExt4, Options: "data=ordered,commit=300"}
	Writeback = Kind{Name: "ext4-writeback", Type: "ext4", Size: 64 * mib, Make: makeExt4, Options: "data=writeback,commit=300"}
	XFS       = Kind{Name: "xfs", Type: "xfs", Size: 300 * mib, Make: []string{"mkfs.xfs", "-q", "-f"}, CopyOptions: "nouuid"}
	Btrfs     = Kind{Name: "btrfs", Type: "btrfs", Size: 128 * mib, Make: []string{"mkfs.btrfs", "-q", "-f"}, Options: "commit=300"}
	F2FS      = Kind{Name: "f2fs", Type: "f2fs", Size: 64 * mib, Make: []string{"mkfs.f2fs", "-q", "-f"}, Optional: true}
	Tmpfs     = Kind{Name: "tmpfs", Type: "tmpfs", Options: "size=64m,mode=755"}
	CaseFold  = Kind{Name: "ext4-casefold", Type: "ext4", Size: 64 * mib, Make: slices.Concat(makeExt4, []string{"-O", "casefold"}),
		Needs: "/sys/fs/ext4/features/casefold", Optional: true, CaseFold: true}

	// Overlay has its upper directory on an ext4.
	Overlay = Kind{Name: "overlay", Type: "overlay"}
)

// Sized returns k with an image of size bytes.
func (k Kind) Sized(size int64) Kind {
	k.Size = size
	return k
}

// Need calls testrun.Skip unless the process can mount loop devices.
func Need(t testing.TB) {
	t.Helper()
	testrun.StartsProcess(t)
	if os.Geteuid() != 0 {
		testrun.Skip(t, "mounts filesystems: needs root and loop devices")
	}
	if _, err := os.Stat("/dev/loop-control"); err != nil {
		testrun.Skip(t, "no loop devices here: "+err.Error())
	}
}

// NeedKind calls testrun.Skip if k or its mkfs tool is unavailable. See
// Kind.Optional.
func NeedKind(t testing.TB, k Kind) {
	t.Helper()
	if missing := lacks(t, k); missing != "" {
		skip := testrun.Skip
		if k.Optional {
			skip = func(t testing.TB, reason string) { t.Skip(reason) }
		}
		skip(t, missing)
	}
	if len(k.Make) > 0 {
		NeedTool(t, k.Make[0])
	}
}

// lacks tries to load the module for k and describes any missing support.
func lacks(t testing.TB, k Kind) string {
	t.Helper()
	if !known(t, k.Type) {
		if modprobe, err := exec.LookPath("modprobe"); err == nil {
			_ = exec.CommandContext(t.Context(), modprobe, k.Type).Run() // checked below
		}
		if !known(t, k.Type) {
			return "this kernel has no " + k.Type
		}
	}
	if k.Needs != "" {
		if _, err := os.Stat(k.Needs); err != nil {
			return fmt.Sprintf("this kernel's %s cannot do it: %v", k.Type, err)
		}
	}
	return ""
}

// known reports whether kind is in /proc/filesystems.
func known(t testing.TB, kind string) bool {
	t.Helper()
	text, err := os.ReadFile("/proc/filesystems")
	if err != nil {
		t.Fatal(err)
	}
	return slices.Contains(lastWords(text), kind)
}

// NeedTool calls testrun.Skip if the command is not installed.
func NeedTool(t testing.TB, name string) {
	t.Helper()
	if _, err := exec.LookPath(name); err != nil {
		testrun.Skip(t, "no "+name+" here")
	}
}

func lastWords(text []byte) (words []string) {
	for line := range bytes.Lines(text) {
		if fields := bytes.Fields(line); len(fields) > 0 {
			words = append(words, string(fields[len(fields)-1]))
		}
	}
	return words
}
