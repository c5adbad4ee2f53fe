//go:build unix

package holdfast

import (
	"testing"

	"example.com/holdfast/internal/crashtest/reexec"
	"example.com/holdfast/internal/crashtest/testrun"
)

// roles holds the entry points for child processes, registered in init
// functions.
var roles = map[string]func(args []string) error{}

func TestMain(m *testing.M) { reexec.Main(m, roles) }

type process = reexec.Process

var (
	child    = reexec.Command
	start    = reexec.Start
	killedBy = reexec.KilledBy

	skip         = testrun.Skip
	exhaustive   = testrun.Exhaustive
	raceDetector = testrun.RaceDetector
)
