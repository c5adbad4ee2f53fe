package memory_test

import (
	"testing"

	"example.com/holdfast/internal/enginetest/liveness"
)

func TestLiveness(t *testing.T) { liveness.Run(t, liveness.Memory, 25) }
