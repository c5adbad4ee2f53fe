//go:build unix && !linux

package status

import "testing"

// waitUntilWatching cannot look into another process here: it may be woken before it parks.
func waitUntilWatching(*testing.T, int) {}
