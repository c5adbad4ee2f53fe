//go:build unix

package storetest

import (
	"testing"

	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
)

// WaitFor blocks until n calls are queued.
func WaitFor(s *holdfast.Store, n int) {
	batcher := Inside(s).Batcher
	Until(func() bool { return batcher.State().Waiting >= n })
}

// InOneBatch runs calls in one batch, in order, by holding the lock until all
// are queued.
func InOneBatch(t *testing.T, d *simfs.Disk, s *holdfast.Store, calls ...func() error) []error {
	t.Helper()
	root, err := d.Process().OpenRoot(SimDir + "/" + disk.NamespaceDir)
	Must(t, err)
	lock, err := root.OpenWrite(disk.LockFile)
	Must(t, err)
	Must(t, lock.Lock(fsguard.Exclusive))
	errs := make([]error, len(calls))
	done := make(chan int)
	for i, call := range calls {
		go func() {
			errs[i] = call()
			done <- i
		}()
		WaitFor(s, i+1)
	}
	Must(t, lock.Unlock())
	for range calls {
		<-done
	}
	return errs
}

// WaitIdle returns when no goroutine is serving calls.
func WaitIdle(s *holdfast.Store) { Until(func() bool { return !Inside(s).Batcher.State().Running }) }
