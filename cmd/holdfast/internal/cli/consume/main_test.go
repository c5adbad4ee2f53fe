//go:build unix

package consume_test

import (
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
)

func TestMain(m *testing.M) { clitest.Main(m, cli.Main, cli.Run) }
