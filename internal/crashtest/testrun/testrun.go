package testrun

import (
	"os"
	"runtime/debug"
	"slices"
	"testing"
)

// Thorough reports whether HOLDFAST_REQUIRE_ALL=1 is set, as in CI. It turns
// Skip into a failure and enables the tests that mount filesystems or rebuild a
// package. Use Exhaustive to choose the size of a test.
func Thorough() bool { return os.Getenv("HOLDFAST_REQUIRE_ALL") == "1" }

// Skip skips a test that lacks a prerequisite, or fails it in a thorough run.
func Skip(t testing.TB, reason string) {
	t.Helper()
	if Thorough() {
		t.Fatalf("may not be skipped here: %s", reason)
	}
	t.Skip(reason)
}

// RaceDetector reports whether the binary was built with -race.
func RaceDetector() bool {
	info, _ := debug.ReadBuildInfo()
	return info != nil && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}

// Exhaustive reports whether HOLDFAST_EXHAUSTIVE=1 is set. Explorations then
// visit every crash point instead of a sample.
func Exhaustive() bool { return os.Getenv("HOLDFAST_EXHAUSTIVE") == "1" }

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
