//go:build unix

package fsguard

import (
	"os"

	"golang.org/x/sys/unix"
)

// Dup duplicates the descriptor. Duplicates share the flock, which lasts until
// all are closed or any is unlocked (flock(2)). F_DUPFD_CLOEXEC sets
// close-on-exec atomically (fcntl(2)), so a child started concurrently cannot
// inherit the lock by accident.
func (f *osFile) Dup() (*os.File, error) {
	var dup int
	err := f.control(func(fd int) (err error) {
		dup, err = retryFD(func() (int, error) {
			return unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
		})
		return err
	})
	if err != nil {
		return nil, wrap(OpDup, f.name, err)
	}
	return os.NewFile(uintptr(dup), f.name), nil
}
