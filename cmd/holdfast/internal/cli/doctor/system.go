//go:build unix

package doctor

import (
	"os"
	"path/filepath"
	"time"

	"github.com/moby/sys/mountinfo"

	"example.com/holdfast/internal/clock"
	"example.com/holdfast/internal/fsguard"
)

// systemMachine returns a machine for the real system. The caller sets
// TestStore, MinFree and Skip.
func systemMachine() machine {
	return machine{
		FS: fsguard.OS(), UID: uint32(os.Geteuid()), After: time.After, Boot: systemBoot,
		Resolve: filepath.EvalSymlinks,
		Mounts:  func() ([]*mountinfo.Info, error) { return mountinfo.GetMounts(nil) },
	}
}

// systemBoot reads the boot ID and clock that v2 uses for leases.
func systemBoot() bootInfo {
	_, hasClock := clock.SinceBoot()
	return bootInfo{ID: clock.BootID(), Clock: hasClock}
}
