package worker

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/queue"
)

// resolvingStore replaces the Resolve method of a store.
type resolvingStore struct {
	*tap
	resolve func(*queue.UncertainError) (bool, error)
}

func (f resolvingStore) Resolve(_ context.Context, u *queue.UncertainError) (bool, error) {
	return f.resolve(u)
}

// Each possible outcome of an uncertain commit that settles and claims.
func TestUncertainCommit(t *testing.T) {
	errForgot := errors.New("Resolve fails")
	for _, c := range []struct {
		name      string
		committed bool
		resolve   func(bool) (bool, error)
		calls     []string // after the uncertain one
		counters  string
		acked     []string
	}{
		{"committed, according to Resolve", true, func(is bool) (bool, error) { return is, nil },
			[]string{"ack b, claim mail 1", "wait mail"}, "claimed 2, completed 2", []string{"completed a", "completed b"}},
		{"not committed, according to Resolve", false, func(is bool) (bool, error) { return is, nil },
			[]string{"ack a", "claim mail 1", "ack b, claim mail 1", "wait mail"}, "claimed 2, completed 2", []string{"completed a", "completed b"}},
		// b stays leased without a handler until its lease expires.
		{"committed, but too old to resolve", true, func(bool) (bool, error) { return false, errForgot },
			[]string{"ack a", "claim mail 1", "wait mail", "claim mail 1", "ack b, claim mail 1", "wait mail"},
			"claimed 3, completed 2, reaped 1", []string{"completed a", "completed b"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				s.enqueue("a", "b")
				u := &queue.UncertainError{Revision: 4, Err: errDisk}
				once := false
				s.tap.after = func(call string, outs []queue.Applied, err error) ([]queue.Applied, error) {
					if call != "ack a, claim mail 1" || once || !c.committed {
						return outs, err
					}
					once = true
					s.tap.takeCalls()
					u.Result = outs
					return nil, u
				}
				s.tap.before = func(call string) error {
					if call != "ack a, claim mail 1" || once || c.committed {
						return nil
					}
					once = true
					s.tap.takeCalls()
					u.Result = make([]queue.Applied, 2)
					return u
				}
				var store queue.Store = s.tap
				if c.resolve != nil {
					store = resolvingStore{s.tap, func(got *queue.UncertainError) (bool, error) {
						if got != u {
							t.Errorf("Resolve was called with %v", got)
						}
						return c.resolve(c.committed)
					}}
				}
				w := s.startOn(store, s.options(Options{}), succeed)
				s.pass(2 * time.Minute)
				w.wantStop()
				calls := slices.DeleteFunc(s.tap.takeCalls(), func(call string) bool { return strings.HasPrefix(call, "reap") })
				want(t, "store calls", calls, c.calls)
				want(t, "acked", s.seen(EventCompleted, EventLost), c.acked)
				want(t, "uncertainty reported", errors.Is(s.event(eventUncertain).Err, queue.ErrUncertain), true)
				s.wantCounters(c.counters)
			})
		})
	}
}

// Any settlement counts as done if repeating it after an uncertain commit finds
// the claim lost.
func TestUncertainSettlements(t *testing.T) {
	for _, c := range []struct {
		name      string
		directive error
		event     EventKind
		counters  string
	}{
		{"discard", Discard("old"), EventCompleted, "claimed 1, completed 1"},
		{"retry", RetryAfter(time.Hour, errFlaky), EventRetried, "claimed 1, retried 1"},
		{"snooze", Snooze(time.Hour), EventReleased, "claimed 1, released 1"},
		{"fail", Fail(errFlaky), EventFailed, "claimed 1, failed 1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				s.enqueue("a")
				once := false
				s.tap.after = func(call string, outs []queue.Applied, err error) ([]queue.Applied, error) {
					if strings.HasPrefix(call, "claim") || once {
						return outs, err
					}
					once = true
					return nil, &queue.UncertainError{Result: outs, Err: errDisk}
				}
				w := s.start(Options{}, func(context.Context, *Job[string]) error { return c.directive })
				s.pass(time.Second)
				w.wantStop()
				want(t, "events", s.seen(c.event, EventLost, EventUnsettled), []string{string(c.event) + " a"})
				s.wantCounters(c.counters)
			})
		})
	}
}

// A refusal inside a resolved commit is handled like a direct refusal.
func TestUncertainRefusal(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a", "b")
		once := false
		s.tap.after = func(call string, outs []queue.Applied, err error) ([]queue.Applied, error) {
			if once || err == nil {
				return outs, err
			}
			once = true
			return nil, &queue.UncertainError{Refused: err, Err: errDisk}
		}
		store := resolvingStore{s.tap, func(*queue.UncertainError) (bool, error) { return true, nil }}
		w := s.startOn(store, s.options(Options{}), workFor(time.Second))
		s.pass(time.Millisecond)
		s.take("a")
		s.pass(5 * time.Second)
		want(t, "events", s.seen(EventLost, EventCompleted), []string{"lost a", "completed b"})
		w.wantStop()
	})
}

// Reaped messages are reported once the commit is confirmed.
func TestUncertainReaping(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a")
		must(s.store.Claim(t.Context(), "mail", queue.ClaimOptions{Lease: time.Second}))
		s.pass(2 * time.Second)
		w := s.startOn(&uncertainReapStore{tap: s.tap}, s.options(Options{}), succeed)
		s.pass(time.Second)
		w.wantStop()
		want(t, "events", s.seen(), []string{"uncertain", "reaped a", "completed a", "draining"})
	})
}

type uncertainReapStore struct {
	*tap
	once bool
}

func (f *uncertainReapStore) Resolve(context.Context, *queue.UncertainError) (bool, error) {
	return true, nil
}

func (f *uncertainReapStore) Reap(ctx context.Context, o queue.ReapOptions) ([]queue.Returned, error) {
	returned, err := f.tap.Reap(ctx, o)
	if f.once || err != nil {
		return returned, err
	}
	f.once = true
	return nil, &queue.UncertainError{Result: returned, Err: errDisk}
}
