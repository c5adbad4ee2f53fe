//go:build unix

package doctor

import (
	"os"
	"path/filepath"
	"time"

	"github.com/moby/sys/mountinfo"

	"example.com/holdfast/internal/bootclock"
	"example.com/holdfast/internal/fsguard"
)

// System returns a Machine for the real system. The caller sets TestStore, MinFree
// and Skip.
func System() Machine {
	return Machine{
		FS: fsguard.OS(), UID: uint32(os.Geteuid()), After: time.After, Boot: SystemBoot,
		Resolve: filepath.EvalSymlinks,
		Mounts:  func() ([]*mountinfo.Info, error) { return mountinfo.GetMounts(nil) },
	}
}

// SystemBoot reads the boot ID and clock that v2 uses for leases.
func SystemBoot() Boot {
	_, clock := bootclock.Now()
	return Boot{ID: bootclock.ID(), Clock: clock}
}
