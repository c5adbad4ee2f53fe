//go:build unix && !linux

package status

import "testing"

// waitUntilWatching does nothing on this system, so the change may precede the
// wait.
func waitUntilWatching(*testing.T, int) {}
