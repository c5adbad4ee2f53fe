package steps

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"testing"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/queue"
)

// script performs n steps on an engine in memory.
func script(t *testing.T, seed uint64, n int) (queue.Store, *State) {
	t.Helper()
	q := memory.New(nil)
	t.Cleanup(func() { q.Close() })
	s := New(seed)
	for range n {
		if err := s.Do(context.Background(), q); err != nil {
			t.Fatal(err)
		}
	}
	return q, s
}

func snapshotOf(t *testing.T, q queue.Store) Snapshot {
	t.Helper()
	seen, err := Read(context.Background(), q)
	if err != nil {
		t.Fatal(err)
	}
	return seen
}

// After every step the engine matches the model, and Find identifies the step.
func TestModelMatchesAnEngine(t *testing.T) {
	q, s := script(t, 7, 0)
	kinds := map[string]bool{}
	n := 250
	if testrun.RaceDetector() {
		n = 120
	}
	for range n {
		kind, _, _ := strings.Cut(s.next().name, " ")
		kinds[kind] = true
		if err := s.Do(context.Background(), q); err != nil {
			t.Fatal(err)
		}
		seen := snapshotOf(t, q)
		if why := s.Differs(seen); why != "" {
			t.Fatalf("step %d: %s", s.Steps, why)
		}
		if s.Steps%25 != 0 {
			continue
		}
		if found, why := Find(7, seen); found == nil || found.Steps != s.Steps {
			t.Fatalf("step %d: found %+v: %s", s.Steps, found, why)
		}
	}
	for _, kind := range []string{"enqueue", "replace", "claim", "ack", "retry", "release", "fail", "reprocess", "purge", "update:"} {
		if !kinds[kind] {
			t.Errorf("no step of kind %q in %d", kind, n)
		}
	}
}

func TestWorkloadIsDeterministic(t *testing.T) {
	a, b, other := New(3), New(3), New(4)
	same := true
	for range 50 {
		if a.next().name != b.next().name {
			t.Fatalf("step %d: %q and %q", a.Steps+1, a.next().name, b.next().name)
		}
		same = same && a.next().name == other.next().name
		a.Skip()
		b.Skip()
		other.Skip()
	}
	if same {
		t.Error("two seeds produced the same workload")
	}
}

// Any change made outside the workload is detected.
func TestTamperingIsDetected(t *testing.T) {
	ctx := context.Background()
	for name, corrupt := range map[string]func(t *testing.T, q queue.Store, s *State){
		"extra message": func(t *testing.T, q queue.Store, s *State) {
			if _, err := q.Enqueue(ctx, Queue, queue.Message{ID: "x", Payload: []byte("1")}); err != nil {
				t.Fatal(err)
			}
		},
		"lost message": func(t *testing.T, q queue.Store, s *State) {
			if _, err := q.Clear(ctx, Queue, queue.ClearOptions{}); err != nil {
				t.Fatal(err)
			}
		},
		"wrong payload": func(t *testing.T, q queue.Store, s *State) {
			r, err := receiptOf(ctx, q, s.pickLeased(rand.New(rand.NewPCG(1, 1))))
			if err != nil {
				t.Fatal(err)
			}
			if err := q.Migrate(ctx, r, func([]byte) ([]byte, error) { return []byte("1"), nil }); err != nil {
				t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			q, s := script(t, 1, 40)
			for leased, pending, _ := s.count(); leased == 0 || pending == 0; leased, pending, _ = s.count() {
				if err := s.Do(ctx, q); err != nil {
					t.Fatal(err)
				}
			}
			corrupt(t, q, s)
			if found, why := Find(1, snapshotOf(t, q)); found != nil || why == "" {
				t.Errorf("found after %d steps, %q", found.Steps, why)
			}
		})
	}
}

// A snapshot with extra or missing messages matches no state.
func TestImpossibleSnapshots(t *testing.T) {
	q, s := script(t, 5, 30)
	whole := snapshotOf(t, q)
	if len(whole.live) < 2 {
		t.Fatal("the fixture has too few messages")
	}
	cut, twice, order := whole, whole, whole
	cut.live = whole.live[1:]
	twice.live = append([]string{whole.live[0]}, whole.live...)
	order.live = append([]string{whole.live[1], whole.live[0]}, whole.live[2:]...)
	for name, seen := range map[string]Snapshot{"one is missing": cut, "one is duplicated": twice, "two are swapped": order} {
		if found, why := Find(5, seen); found != nil || !strings.Contains(why, "step 30") {
			t.Errorf("%s: %+v, %q", name, found, why)
		}
	}
	if found, _ := Find(6, whole); found != nil {
		t.Error("the snapshot also matches another seed")
	}
	if s.Differs(whole) != "" {
		t.Error("the unmodified snapshot does not match")
	}
	endless := whole
	endless.counters.Claimed = 1 << 60
	if found, why := find(5, endless, 100); found != nil || !strings.Contains(why, "100") {
		t.Errorf("endless: %+v, %q", found, why)
	}
}

// A step with a wrong result does not advance the model.
func TestUnexpectedResultIsDetected(t *testing.T) {
	ctx := context.Background()
	q, s := script(t, 2, 20)
	for !strings.HasPrefix(s.next().name, "claim") {
		if err := s.Do(ctx, q); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := q.Claim(ctx, Queue, claiming(1)); err != nil {
		t.Fatal(err)
	}
	made := s.Steps
	if err := s.Do(ctx, q); !errors.Is(err, ErrDiverged) || s.Steps != made {
		t.Errorf("%v, after %d steps of %d", err, s.Steps, made)
	}
}
