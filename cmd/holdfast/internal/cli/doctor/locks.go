//go:build unix

package doctor

import (
	"errors"

	"example.com/holdfast/internal/fsguard"
)

// lockTests checks flock on files and directories.
var lockTests = []test{
	{checkResult: checkResult{
		Name: "file_lock", Required: true,
		Description: "lock a file with flock",
		Purpose:     "excluding other writers and detecting dead workers",
	}, needsScratch: true, run: (*checker).fileLock},
	{checkResult: checkResult{
		Name: "directory_lock", Required: true,
		Description: "lock a directory with flock",
		Purpose:     "creating a store safely",
	}, needsScratch: true, run: (*checker).directoryLock},
}

func (e *checker) fileLock() finding {
	first, err := e.scratch.Create("locked")
	if err != nil {
		return failed(err)
	}
	defer first.Close()
	second, err := e.scratch.OpenWrite("locked")
	if err != nil {
		return failed(err)
	}
	defer second.Close()
	return exclude(first, second, first.Close)
}

func (e *checker) directoryLock() finding {
	first, err := e.scratch.OpenDir(".")
	if err != nil {
		return failed(err)
	}
	defer first.Close()
	second, err := e.scratch.OpenDir(".")
	if err != nil {
		return failed(err)
	}
	defer second.Close()
	return exclude(first, second, first.Close)
}

// exclude checks that a lock excludes another open file description until it is
// unlocked or closed.
func exclude(first, second fsguard.Locker, closeFirst func() error) finding {
	try := func(l fsguard.Locker, mode fsguard.LockMode, want bool, wrong string) error {
		got, err := l.TryLock(mode)
		if err != nil {
			return err
		}
		if got != want {
			return lockError(wrong)
		}
		return nil
	}
	for _, step := range []func() error{
		func() error { return first.Lock(fsguard.Exclusive) },
		func() error { return try(second, fsguard.Exclusive, false, "an exclusive lock was granted twice") },
		func() error {
			return try(second, fsguard.Shared, false, "a shared lock was granted during an exclusive lock")
		},
		first.Unlock,
		func() error { return try(second, fsguard.Shared, true, "unlocking did not release the lock") },
		func() error { return try(first, fsguard.Shared, true, "a second shared lock was refused") },
		second.Unlock,
		closeFirst,
		func() error { return try(second, fsguard.Exclusive, true, "closing the file did not release the lock") },
	} {
		err := step()
		var wrong lockError
		switch {
		case errors.As(err, &wrong):
			return incorrect(string(wrong))
		case err != nil:
			return failed(err)
		}
	}
	return passed()
}

// A lockError describes incorrect lock behavior.
type lockError string

func (w lockError) Error() string { return string(w) }
