//go:build unix

package holdfast

import (
	"testing"

	"example.com/holdfast/internal/crashtest/testrun"
)

// roles holds the entry points for child processes, registered in init
// functions.
var roles = map[string]func(args []string) error{}

func TestMain(m *testing.M) { testrun.Main(m, roles) }

type process = testrun.Process

var (
	child    = testrun.RoleCommand
	start    = testrun.StartRole
	killedBy = testrun.KilledBy

	skip         = testrun.Skip
	exhaustive   = testrun.Exhaustive
	raceDetector = testrun.RaceDetector
)
