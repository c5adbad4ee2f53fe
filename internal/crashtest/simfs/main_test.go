//go:build unix

package simfs

import (
	"os"
	"testing"

	"example.com/holdfast/internal/crashtest/testrun"
)

func TestMain(m *testing.M) { os.Exit(testrun.CheckLeaks(m)) }
