//go:build unix

package storetest

import (
	"testing"

	"example.com/holdfast/internal/crashtest/mount"
	"example.com/holdfast/internal/crashtest/testrun"
)

// OnFilesystems runs a test once per filesystem, in a private mount namespace.
func OnFilesystems(t *testing.T, kinds []mount.Kind, run func(t *testing.T, k mount.Kind)) {
	if testrun.RaceDetector() {
		t.Skip("filesystem test: runs without the race detector")
	}
	mount.Need(t)
	for _, k := range kinds {
		t.Run(k.Name, func(t *testing.T) {
			t.Parallel()
			mount.NeedKind(t, k)
			if mount.Isolate(t) {
				run(t, k)
			}
		})
	}
}

// SampleOf returns all cases in an exhaustive run, and otherwise the first.
func SampleOf[T any](all []T) []T { return Sized(all[:1], all) }
