//go:build unix

package load

import (
	"os"
	"testing"

	"example.com/holdfast/internal/crashtest/testrun"
)

func TestMain(m *testing.M) {
	Child() // does not return in a child process
	os.Exit(testrun.CheckLeaks(m))
}
