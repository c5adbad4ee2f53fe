package suite

import (
	"testing"

	"example.com/holdfast/internal/crashtest/sandbox"
	"example.com/holdfast/internal/crashtest/testrun"
)

// The engine's tests pass under Android's seccomp filter with link calls trapped.
// They are built without cgo, as for a phone.
func TestUnderAndroidFilter(t *testing.T) {
	const engine = "../.."
	l := sandbox.NewLauncher(t)
	suite := sandbox.Suite{
		Dir:     engine,
		Skips:   []string{"run by make evidence", "HOLDFAST_FULL=1"},
		Exclude: map[string]string{"^TestFullDisk$": "mounts a filesystem"},
	}
	if !testrun.Exhaustive() {
		suite.Exclude["^TestConformance$"] = "is slow and makes no other system calls"
	}
	if err := suite.Run(t, l, sandbox.AsAppWithoutLinks, l.BuildTests(t, engine)); err != nil {
		t.Error(err)
	}
}
