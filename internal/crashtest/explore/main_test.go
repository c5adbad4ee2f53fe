//go:build unix

package explore

import (
	"os"
	"testing"

	"example.com/holdfast/internal/crashtest/internal/fscheck"
	"example.com/holdfast/internal/crashtest/testrun"
)

func TestMain(m *testing.M) { os.Exit(testrun.CheckLeaks(m)) }

func must[T any](v T, err error) func(*testing.T) T { return fscheck.Must(v, err) }
