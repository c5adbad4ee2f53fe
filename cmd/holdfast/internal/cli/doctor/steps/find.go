package steps

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"example.com/holdfast/queue"
)

// A Snapshot holds the contents of the test queue.
type Snapshot struct {
	live, failed []string // one line per message, in order
	counters     queue.Counters
}

// Read reads the test queue's counters and messages.
func Read(ctx context.Context, q queue.Store) (Snapshot, error) {
	var seen Snapshot
	st, err := q.Status(ctx, queue.StatusOptions{Queues: []string{Queue}})
	if err != nil {
		return seen, err
	}
	seen.counters = st.Queues[Queue].Counters
	live, err := all(ctx, q, queue.ListOptions{State: queue.Live})
	if err != nil {
		return seen, err
	}
	for _, e := range live {
		shown, err := q.Show(ctx, e.Ref())
		if err != nil {
			return seen, err
		}
		seen.live = append(seen.live, line(e.ID, string(e.State), e.Returned != "", e.Attempts, e.Uncounted, e.Error, shown.Payload))
	}
	failed, err := all(ctx, q, queue.ListOptions{Namespace: new("")})
	if err != nil {
		return seen, err
	}
	for _, e := range failed {
		shown, err := q.Show(ctx, e.Ref())
		if err != nil {
			return seen, err
		}
		seen.failed = append(seen.failed, line(e.FailedName, "failed", false, e.Attempts, e.Uncounted, e.Error, shown.Payload))
	}
	return seen, nil
}

// all reads a listing, stopping once it is longer than the workload allows.
func all(ctx context.Context, q queue.Store, o queue.ListOptions) (entries []queue.Entry, err error) {
	for {
		page, err := q.List(ctx, Queue, o)
		if err != nil {
			return nil, err
		}
		entries = append(entries, page.Entries...)
		if page.Next == "" || len(entries) > 10*maxLive {
			return entries, nil
		}
		o.After = page.Next
	}
}

// line formats a message and its payload for comparison.
func line(id, state string, returned bool, attempts, uncounted uint64, cause string, payload []byte) string {
	sum := sha256.Sum256(payload)
	if returned {
		state = "returned"
	}
	return fmt.Sprintf("%s: %s, attempts %d, uncounted %d, last error %q, payload %s",
		id, state, attempts, uncounted, cause, hex.EncodeToString(sum[:8]))
}

// snapshot returns the expected contents of the store.
func (s *State) snapshot() Snapshot {
	seen := Snapshot{counters: s.counters}
	for _, m := range s.live {
		state := queue.Ready
		if m.leased {
			state = queue.Processing
		}
		seen.live = append(seen.live, line(m.id, string(state), m.returned, m.attempts, m.uncounted, m.cause, payload(s.Seed, m.body)))
	}
	for _, m := range s.failed {
		seen.failed = append(seen.failed, line(m.id, "failed", false, m.attempts, m.uncounted, m.cause, payload(s.Seed, m.body)))
	}
	return seen
}

// Differs describes how a snapshot differs from the state, or returns "".
func (s *State) Differs(seen Snapshot) string {
	want := s.snapshot()
	if seen.counters != want.counters {
		return fmt.Sprintf("the counters are %+v, want %+v", seen.counters, want.counters)
	}
	for _, part := range []struct {
		what      string
		got, want []string
	}{{"live", seen.live, want.live}, {"failed", seen.failed, want.failed}} {
		for i := range max(len(part.got), len(part.want)) {
			if got, want := at(part.got, i), at(part.want, i); got != want {
				return fmt.Sprintf("%s message %d is %s; want %s", part.what, i+1, got, want)
			}
		}
	}
	return ""
}

func at(lines []string, i int) string {
	if i < len(lines) {
		return lines[i]
	}
	return "none"
}

// Find returns the state that matches a snapshot. If there is none, it returns
// nil and the difference from the nearest state.
func Find(seed uint64, seen Snapshot) (found *State, why string) { return find(seed, seen, MaxSteps) }

func find(seed uint64, seen Snapshot, limit uint64) (found *State, why string) {
	s := New(seed)
	for total(s.counters) < total(seen.counters) {
		if s.Steps == limit {
			return nil, fmt.Sprintf("the counters exceed the test's limit of %d steps", s.Steps)
		}
		s.Skip()
	}
	if why := s.Differs(seen); why != "" {
		return nil, fmt.Sprintf("compared with step %d, %s", s.Steps, why)
	}
	return s, ""
}
