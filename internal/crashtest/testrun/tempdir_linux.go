package testrun

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// A quick run keeps its temporary files in memory if there is room, which saves a
// sixth of its CPU time. A test that needs a disk mounts one or calls UseDisk.
// A full run uses the usual directory, and so does any run with TMPDIR set.
func init() {
	const dir, needed = "/dev/shm", 2 << 30
	if !testing.Testing() || Full() || os.Getenv("TMPDIR") != "" {
		return
	}
	var fs unix.Statfs_t
	if unix.Statfs(dir, &fs) != nil || unix.Access(dir, unix.W_OK) != nil {
		return
	}
	runsPrograms := fs.Flags&unix.ST_NOEXEC == 0
	if runsPrograms && uint64(fs.Bavail)*uint64(fs.Bsize) >= needed {
		os.Setenv("TMPDIR", dir)
		tempInMemory = true
	}
}
