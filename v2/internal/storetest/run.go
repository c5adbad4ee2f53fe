//go:build unix

package storetest

import (
	"crypto/sha256"
	"encoding/json"
	"runtime"
	"testing"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/v2/internal/disk"
)

// SkipUnderRace skips a slow single-goroutine test under the race detector.
func SkipUnderRace(t testing.TB) {
	t.Helper()
	if testrun.RaceDetector() {
		t.Skip("single goroutine: runs without the race detector")
	}
}

// Until spins until cond is true.
func Until(cond func() bool) {
	for !cond() {
		runtime.Gosched()
	}
}

func JSONOf(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return string(b)
}

// NamedToken derives a token from name.
func NamedToken(name string) disk.Token {
	sum := sha256.Sum256([]byte(name))
	return disk.Token(sum[:16])
}

var Epoch = core.Instant{Wall: time.UnixMilli(1_764_500_000_000), BootID: "11111111-2222-3333-4444-555555555555", Boot: time.Hour}

// Sized returns full in an exhaustive run, and otherwise short.
func Sized[T any](short, full T) T {
	if !testrun.Exhaustive() {
		return short
	}
	return full
}

// Roles maps names to the entry points of child processes. Test files add to it
// in init.
var Roles = map[string]func(args []string) error{"probe the lock": probeLock}

// Main runs the tests, or a role in a child process. Call it from TestMain.
func Main(m *testing.M) { testrun.Main(m, Roles) }
