//go:build unix

package fsguard

import (
	"io/fs"

	"golang.org/x/sys/unix"
)

// Lock blocks an OS thread in flock(2). Changing the mode of a held lock is not
// atomic: another waiter may acquire it in between.
//
// Other calls can proceed during the wait. Close does not interrupt it, but
// makes Lock release the lock and return fs.ErrClosed when it wakes.
// Filesystems without flock return ENOSYS, ENOTSUP, EINVAL or ENOLCK.
func (d *descriptor) Lock(mode LockMode) error {
	return wrap(OpLock, d.name, d.flock(how(mode)))
}

func (d *descriptor) TryLock(mode LockMode) (bool, error) {
	err := d.flock(how(mode) | unix.LOCK_NB)
	if err == unix.EWOULDBLOCK {
		return false, nil
	}
	return err == nil, wrap(OpLock, d.name, err)
}

// Unlock releases the lock, if held.
func (d *descriptor) Unlock() error {
	return wrap(OpUnlock, d.name, d.flock(unix.LOCK_UN))
}

func (d *descriptor) flock(how int) error {
	return d.control(func(fd int) error {
		err := retry(func() error { return unix.Flock(fd, how) })
		if err == nil && d.closed.Load() {
			// Close was called during the wait, so the lock will be released as
			// soon as control returns.
			return fs.ErrClosed
		}
		return err
	})
}

func how(mode LockMode) int {
	if mode == Exclusive {
		return unix.LOCK_EX
	}
	return unix.LOCK_SH
}
