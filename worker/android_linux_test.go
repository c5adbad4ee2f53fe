package worker

import (
	"testing"

	"example.com/holdfast/internal/crashtest/sandbox"
)

// Run this package's tests under Android's seccomp filter.
func TestSuiteUnderAndroidFilter(t *testing.T) {
	l := sandbox.NewLauncher(t)
	s := sandbox.Suite{Skips: []string{"HOLDFAST_REQUIRE_ALL=1"}}
	if err := s.Run(t, l, sandbox.AsApp, l.BuildTests(t)); err != nil {
		t.Error(err)
	}
}
