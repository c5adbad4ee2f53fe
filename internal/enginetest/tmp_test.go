package enginetest

import (
	"testing"

	"example.com/holdfast/queue"
)

func TestTmpLin(t *testing.T) {
	Linearizable(t, inMemory(func(s queue.Store) queue.Store { return s }), DuringCalls)
}
