//go:build unix

package doctor_test

import (
	"os"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/doctor"
	"example.com/holdfast/internal/crashtest/testrun"
)

func TestMain(m *testing.M) {
	if os.Getenv(testrun.RoleEnv) != "" {
		testrun.Main(m, doctor.Roles)
	}
	clitest.Main(m, cli.Main, cli.Run)
}
