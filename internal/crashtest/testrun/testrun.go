package testrun

import (
	"os"
	"runtime/debug"
	"slices"
	"testing"
)

// Skip skips a test that lacks a prerequisite. With HOLDFAST_REQUIRE_ALL=1, as in
// CI, it fails the test instead.
func Skip(t testing.TB, reason string) {
	t.Helper()
	if os.Getenv("HOLDFAST_REQUIRE_ALL") == "1" {
		t.Fatalf("may not be skipped here: %s", reason)
	}
	t.Skip(reason)
}

// RaceDetector reports whether the binary was built with -race.
func RaceDetector() bool {
	info, _ := debug.ReadBuildInfo()
	return info != nil && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}

// ConfinedEnv is the environment variable that names the seccomp filter that
// this process was started under. See package sandbox.
const ConfinedEnv = "HOLDFAST_TEST_CONFINED"

// StartsProcessReason is the skip message of StartsProcess.
const StartsProcessReason = "starts a process, which the seccomp filter does not support"

// StartsProcess skips the test under a seccomp filter. Package os/exec makes
// calls that Android forbids, and the library itself starts no processes.
func StartsProcess(t testing.TB) {
	t.Helper()
	if os.Getenv(ConfinedEnv) != "" {
		t.Skip(StartsProcessReason)
	}
}
