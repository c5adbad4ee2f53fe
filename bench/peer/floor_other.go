//go:build unix && !linux

package peer

import "os"

// datasync is a whole sync where the system has no other.
func datasync(f *os.File) error { return f.Sync() }
