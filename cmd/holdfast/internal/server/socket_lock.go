//go:build unix

package server

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"
)

// lockSocket creates the lock file if needed and locks it. It retries if the
// file was removed in between.
func lockSocket(name string) (*os.File, error) {
	for {
		// O_NONBLOCK keeps a FIFO at this path from blocking the open.
		f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0o600)
		if err != nil {
			return nil, err
		}
		held, err := holdLock(f, name)
		if held {
			return f, nil
		}
		f.Close() // nothing was written
		if err != nil {
			return nil, err
		}
	}
}

// holdLock locks f and reports whether its name still refers to it.
func holdLock(f *os.File, name string) (bool, error) {
	info, err := f.Stat()
	switch {
	case err != nil:
		return false, err
	case !info.Mode().IsRegular() || info.Size() > 0:
		return false, fmt.Errorf("%s exists and is not a server's lock file: %w", name, ErrAddress)
	case !ownedBy(info, os.Geteuid()): // its owner could remove it and so undo the lock
		return false, fmt.Errorf("%s belongs to another user; choose a directory that only you can write to: %w", name, ErrAddress)
	}
	for err = syscall.EINTR; err == syscall.EINTR; {
		err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	}
	switch {
	case err == syscall.EWOULDBLOCK:
		return false, fmt.Errorf("%s: locked by another server: %w", name, syscall.EADDRINUSE)
	case err != nil:
		return false, &fs.PathError{Op: "flock", Path: name, Err: err}
	}
	if err := f.Chmod(0o600); err != nil { // override the umask
		return false, err
	}
	now, err := os.Lstat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil && os.SameFile(now, info), err
}

// unlockSocket removes the lock file and then unlocks it.
func unlockSocket(f *os.File) error { return errors.Join(os.Remove(f.Name()), f.Close()) }
