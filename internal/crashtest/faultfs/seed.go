//go:build unix

package faultfs

import (
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
)

// Seed returns a reproducible random seed for a process on fs. It differs
// between calls and from the seeds of earlier processes that changed the disk.
// ok is false unless fs is a Wrapper around a simulated process.
func Seed(fs fsguard.FS) (moment [2]uint64, ok bool) {
	w, ok := fs.(*Wrapper)
	if !ok {
		return moment, false
	}
	p, ok := w.inner.(*simfs.Process)
	if !ok {
		return moment, false
	}
	w.mu.Lock()
	w.moments++
	moment[1] = w.moments
	w.mu.Unlock()
	moment[0] = p.Disk().Version()
	return moment, true
}
