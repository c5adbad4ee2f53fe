package clock

import (
	"os"
	"testing"

	"example.com/holdfast/internal/crashtest/testrun"
)

func TestMain(m *testing.M) { os.Exit(testrun.CheckLeaks(m)) }
