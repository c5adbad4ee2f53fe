//go:build unix

package holdfast

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/internal/crashtest"
	"example.com/holdfast/internal/fsguard"
)

// gathering gives a store on the simulated disk whose commits wait so long for company.
func gathering(t *testing.T, idle time.Duration) *Store {
	d := crashtest.NewDisk()
	d.MkdirAll("/data")
	o := crashOptions(d.Process())
	o.gather = idle
	s, err := Create(t.Context(), crashDir, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { mustDo(t, s.Close()) })
	return s
}

// Callers that call again right after each reply stay in one batch.
func TestGatherKeepsCallersTogether(t *testing.T) {
	const callers, rounds = 64, 15
	s := gathering(t, 30*time.Second) // only a hang guard: every batch fills
	s.company = company{want: callers, back: callers, at: time.Now()}
	before := s.commits.Load()
	var wg sync.WaitGroup
	for caller := range callers {
		wg.Go(func() {
			for round := range rounds {
				if _, err := s.Enqueue(t.Context(), "mail", small(fmt.Sprint(caller, "-", round))); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	if got := s.commits.Load() - before; got != rounds {
		t.Errorf("got %d commits, want %d", got, rounds)
	}
}

// Who calls alone is never delayed, nor who comes when the answered have had their moment.
func TestNobodyWaitsAlone(t *testing.T) {
	s := gathering(t, time.Minute)
	for i := range 50 {
		mustEnqueue(t, s, "mail", small(fmt.Sprint(i)))
	}
	s.company = company{want: 64, back: 64, at: time.Now().Add(-2 * time.Minute)}
	mustEnqueue(t, s, "mail", small("late"))
	if s.company.waits != 0 {
		t.Errorf("%d commits waited for company, want none", s.company.waits)
	}
}

// The batching delay backs off exponentially while nobody joins, and resets
// when a caller does.
func TestGatherGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := gathering(t, gatherIdle)
		c := &s.company
		*c = company{want: 2, back: 2, at: time.Now()}
		var delayed []int
		for commit := range 14 {
			if s.gather(); c.waits > len(delayed) {
				delayed = append(delayed, commit)
			}
		}
		if want := []int{0, 2, 6}; !slices.Equal(delayed, want) {
			t.Fatalf("delayed commits %v, want %v", delayed, want)
		}
		s.opts.gather = 30 * time.Second
		for c.waits == len(delayed) { // repeat if the callers came before the delay began
			go func() {
				s.mu.Lock()
				defer s.mu.Unlock()
				s.waiting = make([]*call, 2)
			}()
			s.gather()
			synctest.Wait()
			s.waiting = nil
		}
		if c.skip != 0 || c.skips != 0 {
			t.Errorf("the back-off was not reset: %+v", *c)
		}
	})
}

// Where time stands still while anybody runs, a commit waits for no one for ever.
func TestGatherWhereTimeStandsStill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := gathering(t, gatherIdle)
		s.company = company{want: 64, back: 64, at: time.Now()}
		mustEnqueue(t, s, "mail", small("a"))
		if s.company.waits != 1 {
			t.Errorf("%d commits waited for company, want 1", s.company.waits)
		}
		mustDo(t, s.Close())
	})
}

// Handles that wait for the lock sleep in the kernel: each asks for the turnstile and for
// the lock once, however long it waits, and nobody tries again.
func TestHandOverDoesNotPoll(t *testing.T) {
	_, dir := newTestStore(t, nil)
	out := openLock(t, dir)
	out.lock(t)
	var handles []*Store
	var ops []*crashtest.Wrapper
	var waiting sync.WaitGroup
	for i := range 4 {
		w := crashtest.Wrap(fsguard.OS(), crashtest.Plan{})
		o := &Options{fs: w}
		ownHolders(&o)
		s, err := Open(t.Context(), dir, o)
		mustDo(t, err)
		defer s.Close()
		w.Arm(crashtest.Plan{})
		waiting.Go(func() {
			if _, err := s.Enqueue(t.Context(), "mail", small(fmt.Sprint(i))); err != nil {
				t.Error(err)
			}
		})
		handles, ops = append(handles, s), append(ops, w)
	}
	for _, s := range handles {
		until(func() bool {
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.lockWait
		})
	}
	out.unlock(t)
	waiting.Wait()
	for i, w := range ops {
		// Each is asked for once without waiting, the second only if the first was free, and
		// then waited for once.
		locks, unlocks := w.Count(fsguard.OpLock), w.Count(fsguard.OpUnlock)
		if (locks != 3 && locks != 4) || unlocks != locks-1 {
			t.Errorf("handle %d: %d locks and %d unlocks, want 3 or 4 and one less\n%s", i, locks, unlocks, w.Trace())
		}
	}
}
