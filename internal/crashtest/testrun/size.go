package testrun

import (
	"flag"
	"hash/crc32"
	"os"
	"runtime/debug"
	"testing"
)

// A run has one of three sizes. The default, quick run tests every behaviour
// once and samples the repetitions: the same rule on another engine, more seeds,
// more crash points. A full run has those repetitions, and an exhaustive run
// has as many as fit in an hour.

// Full reports whether HOLDFAST_FULL=1 is set, as by make check-all, or the run
// is exhaustive.
func Full() bool { return os.Getenv("HOLDFAST_FULL") == "1" || Exhaustive() }

// Exhaustive reports whether HOLDFAST_EXHAUSTIVE=1 is set, as by make evidence.
// Explorations then visit every crash point instead of a sample.
func Exhaustive() bool { return os.Getenv("HOLDFAST_EXHAUSTIVE") == "1" }

// Size returns quick in a quick run, and otherwise full.
func Size[T any](quick, full T) T {
	if Full() {
		return full
	}
	return quick
}

// NeedFull skips the test in a quick run. The reason says what makes it slow.
func NeedFull(t testing.TB, reason string) {
	t.Helper()
	if !Full() {
		t.Skip(reason + ": runs with HOLDFAST_FULL=1")
	}
}

// Sample skips all but about one in n of the tests that call it in a quick run.
// The test's name decides, so the sample is the same in every run. If the -run
// flag selects the tests, Sample skips none.
func Sample(t testing.TB, n uint32) {
	t.Helper()
	selected := flag.Lookup("test.run").Value.String() != ""
	if !selected && crc32.ChecksumIEEE([]byte(t.Name()))%n != 0 {
		NeedFull(t, "not in the sample")
	}
}

// tempInMemory is set if this quick run has pointed TMPDIR to a tmpfs.
var tempInMemory bool

// UseDisk gives a test the system's temporary directory, where a quick run would
// use one in memory. The test must not be parallel.
func UseDisk(t testing.TB) {
	if tempInMemory {
		t.Setenv("TMPDIR", "")
	}
}

// Tests allocate much and keep little, so with the default setting they would
// spend much of their time collecting garbage.
func init() {
	if testing.Testing() && os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
}
