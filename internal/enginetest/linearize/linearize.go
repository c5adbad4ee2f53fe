// Package linearize searches for a legal order of concurrent calls, with
// porcupine. Only tests import it.
//
// It is separate from package history so that the tests beside an engine can use
// the model without adding porcupine to the go.sum of the engine's users.
package linearize

import (
	"github.com/anishathalye/porcupine"

	"example.com/holdfast/internal/enginetest/history"
)

// Search is a [history.Search].
func Search(spec history.Spec, ops []history.Operation) bool {
	model := porcupine.NondeterministicModel{
		Init:  func() []any { return []any{spec.Init} },
		Step:  func(state, input, _ any) []any { return spec.Step(state, input) },
		Equal: spec.Equal,
		Hash:  spec.Hash,
	}
	converted := make([]porcupine.Operation, len(ops))
	for i, op := range ops {
		converted[i] = porcupine.Operation{ClientId: op.Caller, Input: op.Input, Call: op.Call, Return: op.Return}
	}
	return porcupine.CheckOperations(model.ToModel(), converted)
}
