//go:build unix

package sandbox

import (
	"os"
	"testing"
)

// A Confinement is a filter that a process is started under.
type Confinement string

const (
	// AsApp raises SIGSYS for calls that Android forbids, as Android does.
	AsApp Confinement = "as-app"
	// AsLaterApp is AsApp but also allows SinceAndroid9.
	AsLaterApp Confinement = "as-later-app"
	// AsAppWithoutLinks is AsApp but also forbids creating links.
	AsAppWithoutLinks Confinement = "as-app-without-links"
	// WithoutLinks kills the process if it creates a link.
	WithoutLinks Confinement = "without-links"
)

// Env is the environment variable that holds the process's Confinement.
const Env = "HOLDFAST_TEST_CONFINED"

// Confined is the filter that this process was started under, or "".
func Confined() Confinement { return Confinement(os.Getenv(Env)) }

const startsProcess = "starts a process, which the seccomp filter does not support"

// StartsProcess skips the test in a confined run. Package os/exec makes calls
// that Android forbids, and the library itself starts no processes.
func StartsProcess(t testing.TB) {
	t.Helper()
	if Confined() != "" {
		t.Skip(startsProcess)
	}
}
