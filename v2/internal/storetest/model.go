//go:build unix

package storetest

import (
	"slices"
	"testing"

	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

func PayloadOf(id string) []byte { return history.Payload(id, 0) }

// MatchModel requires the queues to match m with or without the unfinished call.
// It returns the matching model and whether the call took effect.
func MatchModel(t testing.TB, m *history.Model, s *holdfast.Store, queues []string, open *history.Step) (is *history.Model, happened bool) {
	t.Helper()
	reads := readSteps(t, s, queues)
	results := make([]history.Result, len(reads))
	for i, st := range reads {
		var err error
		if results[i], err = history.Perform(t.Context(), s, st); err != nil {
			t.Fatal(err)
		}
	}
	explained := func(m *history.Model) bool {
		for i, st := range reads {
			if _, ok := m.Apply(st, &results[i]); !ok {
				return false
			}
		}
		return true
	}
	if same := m.Clone(); explained(same) {
		return same, false
	}
	if open != nil {
		after := m.Clone()
		after.Apply(*open, nil)
		if explained(after) {
			return after, true
		}
	}
	t.Fatalf("queues %v show\n%s\nand were\n%s\nwith the interrupted call %s", queues, JSONOf(results), m, JSONOf(open))
	return nil, false
}

// readSteps returns the reads that cover the full contents of queues.
func readSteps(t testing.TB, s *holdfast.Store, queues []string) []history.Step {
	t.Helper()
	mix := history.Mix{Queues: queues}
	for _, name := range queues {
		page, err := s.List(t.Context(), name, queue.ListOptions{State: queue.Live, Limit: rules.MaxClaim})
		Must(t, err)
		for _, e := range page.Entries {
			mix.IDs = append(mix.IDs, e.ID)
		}
	}
	slices.Sort(mix.IDs)
	mix.IDs = slices.Compact(mix.IDs)
	return mix.ReadSteps()
}
