//go:build unix

package holdfast

import (
	"context"
	"encoding/json"
	"flag"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/internal/enginetest"
	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/index"
)

var linRounds = flag.Int("linear.rounds", 6, "number of histories that TestLinearizableProcesses records")

func payloadOf(id string) []byte { return history.Payload(id, 0) }

// linClock derives the wall and boot clocks from a history.Clock.
type linClock struct{ *history.Clock }

func (c linClock) Now() instant {
	now := c.Clock.Now()
	return instant{Wall: now, BootID: "11111111-2222-3333-4444-555555555555", Boot: now.Sub(time.UnixMilli(history.Begin)) + time.Hour}
}

// wallClock has no boot clock, so that a wrong time affects leases as it does on
// the other engines.
type wallClock struct{ *history.Clock }

func (c wallClock) Now() instant { return instant{Wall: c.Clock.Now()} }

func TestLinearizable(t *testing.T) {
	t.Parallel()
	enginetest.Linearizable(t, twoHandles(true, index.DefaultConfig, index.TinyConfig, alwaysCompact), enginetest.DuringCalls)
}

func TestDifferential(t *testing.T) {
	t.Parallel()
	// Odd seeds have large backlogs, which would need thousands of tiny segments.
	enginetest.Differential(t, twoHandles(false, index.TinyConfig, index.DefaultConfig))
}

func TestExtremeArguments(t *testing.T) {
	t.Parallel()
	enginetest.ExtremeArguments(t, twoHandles(true, index.DefaultConfig))
}

func twoHandles(bootClock bool, configs ...index.Config) enginetest.Open {
	return func(t *testing.T, clock *history.Clock, seed uint64) (a, b queue.Store) {
		opts := &Options{clock: wallClock{clock}, index: configs[seed%uint64(len(configs))]}
		if bootClock {
			opts.clock = linClock{clock}
		}
		s, dir := newTestStore(t, opts)
		other, err := Open(t.Context(), dir, &s.opts)
		mustDo(t, err)
		t.Cleanup(func() { other.Close() })
		return s, other
	}
}

// linPerform extends history.Perform with the step "recover".
func linPerform(ctx context.Context, s *Store, st history.Step) (history.Result, error) {
	if st.Op == "recover" {
		_, err := s.Recover(ctx)
		return history.Result{}, err
	}
	return history.Perform(ctx, s, st)
}

// checkJournal checks one track's journal against m and counts its calls in
// done. It returns the number of finished calls and the unfinished one, if any.
func checkJournal(t testing.TB, m *history.Model, name string, lines []string, done map[string]int) (returned int, open *history.Step) {
	t.Helper()
	for _, line := range lines {
		word := strings.SplitN(line, " ", 3)
		switch {
		case word[0] != name:
		case word[1] == "begin":
			open = &history.Step{}
			if err := json.Unmarshal([]byte(word[2]), open); err != nil {
				t.Fatalf("%s: %v", line, err)
			}
		default:
			var a history.Result
			if err := json.Unmarshal([]byte(word[2]), &a); err != nil {
				t.Fatalf("%s: %v", line, err)
			}
			before := m.Clone()
			if want, ok := m.Apply(*open, &a); !ok {
				t.Fatalf("%s\nreturned %s\nwant %s\nof\n%s", jsonOf(open), word[2], jsonOf(want), before)
			}
			done[open.Op]++
			returned++
			open = nil
		}
	}
	return returned, open
}

// matchModel requires the queues to match m with or without the unfinished call.
// It returns the matching model and whether the call took effect.
func matchModel(t testing.TB, m *history.Model, s *Store, queues []string, open *history.Step) (is *history.Model, happened bool) {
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
	t.Fatalf("queues %v show\n%s\nand were\n%s\nwith the interrupted call %s", queues, jsonOf(results), m, jsonOf(open))
	return nil, false
}

// readSteps returns the reads that cover the full contents of queues.
func readSteps(t testing.TB, s *Store, queues []string) []history.Step {
	t.Helper()
	mix := history.Mix{Queues: queues}
	for _, name := range queues {
		page, err := s.List(t.Context(), name, queue.ListOptions{Limit: queue.MaxClaim})
		mustDo(t, err)
		for _, e := range page.Entries {
			mix.IDs = append(mix.IDs, e.ID)
		}
	}
	slices.Sort(mix.IDs)
	mix.IDs = slices.Compact(mix.IDs)
	return mix.ReadSteps()
}
