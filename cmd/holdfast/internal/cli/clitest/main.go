//go:build unix

package clitest

import (
	"context"
	"io"
	"os"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/crashtest/testrun"
)

// Run is cli.Run. Main sets it, because importing cli here would be a cycle.
var Run func(context.Context, *session.Session, []string) int

// Main implements TestMain, given cli.Main and cli.Run. If the environment
// variable AsCommand is set, it runs the command instead of the tests.
func Main(m *testing.M, main func([]string, io.Reader, io.Writer, io.Writer) int, run func(context.Context, *session.Session, []string) int) {
	Run = run
	switch mode := os.Getenv(AsCommand); mode {
	case "":
		os.Exit(testrun.CheckLeaks(m))
	case Mute:
		os.Exit(1)
	default:
		if err := confine(mode); err != nil {
			panic(err)
		}
		os.Exit(main(os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
	}
}
