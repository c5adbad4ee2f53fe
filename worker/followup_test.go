package worker

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

func onAck(m *Job[string], changes ...queue.Change) error {
	m.OnAck(changes...)
	return nil
}

func TestFollowUpsOfAFailedCallAreDropped(t *testing.T) {
	again := func(next Handler[json.RawMessage]) Handler[json.RawMessage] {
		return func(ctx context.Context, m *Job[json.RawMessage]) error {
			m.OnAck(followUp("a"))
			if err := next(ctx, m); err == nil {
				t.Error("the first call succeeded")
			}
			return next(ctx, m)
		}
	}
	results := []error{errDisk, nil}
	got := try(t.Context(), func(_ context.Context, m *Job[string]) error {
		retyped := WithValue(m, 7)
		retyped.OnAck(new(followUp("b").(queue.EnqueueChange)))
		result := results[0]
		results = results[1:]
		return result
	}, "", queue.Delivery{}, Options{Middleware: []Middleware{again}})
	want(t, "follow-ups", got.Changes, []queue.Change{followUp("a"), followUp("b")})
}

func TestOnAckInvalid(t *testing.T) {
	for name, changes := range map[string][]queue.Change{
		"settlement": {followUp("b"), queue.ReleaseChange{}},
		"nil":        {nil},
		"too many":   slices.Repeat([]queue.Change{followUp("b")}, rules.MaxFollowUps+1),
	} {
		got := try(t.Context(), func(_ context.Context, m *Job[string]) error { return onAck(m, changes...) }, "", queue.Delivery{}, Options{})
		if got.Action != ActionRetry || !errors.Is(got.Err, queue.ErrInvalid) {
			t.Errorf("%s: got %s, %v; want a retry with ErrInvalid", name, got.Action, got.Err)
		}
	}
}

// settleCalls summarizes the calls that settled messages.
func (s *fixture) settleCalls() []string {
	return slices.DeleteFunc(s.tap.takeCalls(), func(call string) bool {
		return !strings.Contains(call, "ack") && !strings.Contains(call, "retry") && !strings.Contains(call, "release")
	})
}

// pendingFollowUps returns the pending IDs of the queue "next".
func (s *fixture) pendingFollowUps() (ids []string) {
	s.t.Helper()
	b, err := s.store.Claim(s.t.Context(), "next", queue.ClaimOptions{Max: 100})
	if err != nil {
		s.t.Fatal(err)
	}
	for _, d := range b.Deliveries {
		ids = append(ids, d.Receipt.ID)
	}
	return ids
}

// The ack, its follow-ups and a cursor are one commit, with the next claim in it.
func TestOnAckIsOneCommit(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a", "b")
		w := s.start(Options{}, func(_ context.Context, m *Job[string]) error {
			return onAck(m, followUp(m.Value+"1"), followUp(m.Value+"2"), queue.CursorChange{Queue: "mail", Cursor: m.Value})
		})
		synctest.Wait()
		more := ", queue.EnqueueChange, queue.EnqueueChange, queue.CursorChange, claim mail 1"
		want(t, "store calls", s.settleCalls(), []string{"ack a" + more, "ack b" + more})
		w.wantStop()
		want(t, "events", s.seen(), []string{"completed a", "completed b", "draining"})
		want(t, "error of an ack", s.events[1].Err, error(nil))
		want(t, "follow-ups", s.pendingFollowUps(), []string{"a1", "a2", "b1", "b2"})
		cursor, err := s.store.Cursor(t.Context(), "mail")
		if err != nil || cursor != "b" {
			t.Errorf("cursor %q, %v; want b", cursor, err)
		}
		s.wantCounters("claimed 2, completed 2")
	})
}

// ackTogether runs a handler on each message and holds the acks until commit is
// called, so that they share one batch in the given order.
func ackTogether(s *fixture, o Options, ids []string, followUps func(*Job[string]) error) (w *runningWorker, commit func()) {
	open := make(chan struct{})
	s.tap.before = func(call string) error {
		if strings.HasPrefix(call, "ack first") {
			<-open
		}
		return nil
	}
	gates := map[string]chan struct{}{}
	for _, id := range ids {
		gates[id] = make(chan struct{})
	}
	s.enqueue(append([]string{"first"}, ids...)...)
	o.Concurrency = len(ids) + 1
	w = s.start(o, func(_ context.Context, m *Job[string]) error {
		if m.Value == "first" {
			return nil
		}
		if gate := gates[m.Value]; gate != nil {
			<-gate
		}
		return followUps(m)
	})
	for _, id := range ids {
		synctest.Wait()
		close(gates[id])
	}
	synctest.Wait()
	s.tap.takeCalls()
	return w, func() { close(open) }
}

// A refused follow-up affects only the message that attached it.
func TestOnAckRefused(t *testing.T) {
	long := queue.EnqueueChange{Queue: "next", Message: queue.Message{ID: "no id", Payload: []byte("1")}}
	for _, c := range []struct {
		name  string
		extra queue.Change
		is    error
	}{
		{"duplicate", followUp("taken"), queue.ErrDuplicate},
		{"an invalid ID", long, queue.ErrInvalid},
		{"an invalid payload", queue.EnqueueChange{Queue: "next", Message: queue.Message{Payload: []byte("{")}}, queue.ErrInvalidPayload},
		{"a cursor that is too long", queue.CursorChange{Queue: "mail", Cursor: strings.Repeat("x", 2000)}, queue.ErrTooLarge},
	} {
		t.Run(c.name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				s.put("next", "taken", "")
				w, commit := ackTogether(s, Options{Retry: RetryPolicy{Base: time.Hour}}, []string{"a", "b", "c"}, func(m *Job[string]) error {
					id := m.Value
					if id == "b" {
						return onAck(m, followUp("b1"), c.extra)
					}
					return onAck(m, followUp(id+"1"))
				})
				commit()
				s.pass(time.Millisecond)
				w.wantStop()
				want(t, "events", s.seen(), []string{"completed first", "completed a", "retried b", "completed c", "draining"})
				e := s.event(EventRetried)
				var refused *queue.UpdateError
				if !errors.Is(e.Err, c.is) || !errors.As(e.Err, &refused) || refused.Index != 1 {
					t.Errorf("error %v, want the refusal of change 1", e.Err)
				}
				want(t, "failures", e.Failures, 1)
				shown, err := s.store.Show(t.Context(), queue.Ref{Queue: "mail", ID: "b"})
				if err != nil {
					t.Fatal(err)
				}
				want(t, "last error kept", shown.Error, e.Err.Error())
				want(t, "follow-ups", s.pendingFollowUps(), []string{"taken", "a1", "c1"})
				s.wantCounters("claimed 4, completed 3, retried 1")
			})
		})
	}
}

// A refused follow-up fails the message at MaxFailures.
func TestOnAckRefusedAtMaxFailures(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.put("next", "taken", "")
		s.enqueue("a")
		w := s.start(Options{Retry: RetryPolicy{MaxFailures: 1}}, func(_ context.Context, m *Job[string]) error { return onAck(m, followUp("taken")) })
		synctest.Wait()
		w.wantStop()
		want(t, "events", s.seen(), []string{"failed a", "draining"})
		if e := s.failed("a"); !strings.HasPrefix(e.Error, "follow-ups") {
			t.Errorf("last error %q", e.Error)
		}
	})
}

// A lost claim drops its follow-ups. The other messages are acked.
func TestOnAckOfALostClaim(t *testing.T) {
	withFixture(t, func(s *fixture) {
		taken := false
		w, commit := ackTogether(s, Options{}, []string{"a", "b", "c"}, func(m *Job[string]) error {
			id := m.Value
			if id == "b" && !taken {
				taken = true
				s.take("b")
			}
			return onAck(m, followUp(id+"1"), followUp(id+"2"))
		})
		commit()
		synctest.Wait()
		w.wantStop()
		want(t, "events", s.seen(EventCompleted, EventLost, EventRetried), []string{"completed first", "lost b", "completed a", "completed c"})
		want(t, "follow-ups", s.pendingFollowUps(), []string{"a1", "a2", "c1", "c2"})
	})
}

// A full store does not count as a failure. The message keeps its lease and
// waits without blocking others.
func TestOnAckFull(t *testing.T) {
	for _, c := range []struct {
		name  string
		index int // of the refusal among the changes of a; -1: of the whole commit
	}{{"refused", 2}, {"the disk", -1}} {
		t.Run(c.name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				w, commit := ackTogether(s, Options{}, []string{"b", "a"}, func(m *Job[string]) error {
					id := m.Value
					if id == "a" {
						return onAck(m, followUp("a1"), followUp("a2"))
					}
					return nil
				})
				s.refuseFollowUpsAsFull(c.index)
				commit()
				s.pass(queue.DefaultLease * 3 / 2)
				want(t, "events while it is full", s.seen(EventCompleted, EventRetried, EventLost, EventReleased), []string{"completed first", "completed b"})
				s.tap.heal()
				s.pass(time.Minute)
				w.wantStop()
				want(t, "events", s.seen(EventCompleted, EventRetried, EventLost, EventReaped), []string{"completed first", "completed b", "completed a"})
				want(t, "follow-ups", s.pendingFollowUps(), []string{"a1", "a2"})
			})
		})
	}
}

// refuseFollowUpsAsFull makes every follow-up return ErrFull.
func (s *fixture) refuseFollowUpsAsFull(index int) {
	s.tap.mu.Lock()
	defer s.tap.mu.Unlock()
	s.tap.before = func(call string) error {
		i := strings.Index(call, "ack a, queue.Enqueue")
		switch {
		case i < 0:
			return nil
		case index < 0:
			return fmt.Errorf("the disk has 0 bytes left: %w", queue.ErrFull)
		}
		return &queue.UpdateError{Index: strings.Count(call[:i], ",") + index, Err: queue.ErrFull}
	}
}

// The wait for space is limited and does not delay shutdown.
func TestOnAckWhileTheStoreStaysFull(t *testing.T) {
	follow := func(_ context.Context, m *Job[string]) error { return onAck(m, followUp("a1")) }
	t.Run("released after repeated failures", func(t *testing.T) {
		withFixture(t, func(s *fixture) {
			s.enqueue("a")
			s.refuseFollowUpsAsFull(1)
			w := s.start(Options{StoreFailures: 4}, follow)
			s.pass(2 * time.Second)
			want(t, "events", s.seen(), []string{"store failed a", "store failed a", "store failed a", "released a"})
			e := s.event(EventReleased)
			want(t, "delay and error", fmt.Sprint(e.Delay, e.Err), fmt.Sprint(30*time.Second, queue.ErrFull))
			s.tap.heal()
			s.pass(time.Minute)
			w.wantStop()
			s.wantCounters("claimed 2, completed 1, released 1")
		})
	})
	t.Run("released at shutdown", func(t *testing.T) {
		withFixture(t, func(s *fixture) {
			s.enqueue("a")
			s.refuseFollowUpsAsFull(1)
			w := s.start(Options{}, follow)
			s.pass(100 * time.Second) // the backoff is now about 10 s
			began := s.at()
			w.wantStop()
			want(t, "took", s.at()-began, time.Duration(0))
			want(t, "events", s.seen(EventReleased, EventUnsettled), []string{"released a"})
			s.wantCounters("claimed 1, released 1")
		})
	})
}

// Repeating a successful but uncertain commit is not mistaken for a duplicate
// follow-up.
func TestOnAckUncertain(t *testing.T) {
	for _, happened := range []bool{true, false} {
		t.Run(fmt.Sprintf("committed %v", happened), func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				s.enqueue("a")
				once := false
				uncertain := func(call string, outs []queue.Applied) error {
					if !strings.HasPrefix(call, "ack") || once {
						return nil
					}
					once = true
					return &queue.UncertainError{Result: outs, Err: errDisk}
				}
				if happened {
					s.tap.after = func(call string, outs []queue.Applied, err error) ([]queue.Applied, error) {
						if u := uncertain(call, outs); u != nil {
							return nil, u
						}
						return outs, err
					}
				} else {
					s.tap.before = func(call string) error { return uncertain(call, nil) }
				}
				w := s.start(Options{}, func(_ context.Context, m *Job[string]) error { return onAck(m, followUp("a1")) })
				s.pass(time.Second)
				w.wantStop()
				want(t, "events", s.seen(EventCompleted, EventRetried, EventLost), []string{"completed a"})
				want(t, "follow-ups", s.pendingFollowUps(), []string{"a1"})
				s.wantCounters("claimed 1, completed 1")
			})
		})
	}
}

// Acks are split across commits if their follow-ups exceed one Update.
func TestOnAckExceedsOneCommit(t *testing.T) {
	withFixture(t, func(s *fixture) {
		most := make([]queue.Change, rules.MaxFollowUps)
		for i := range most {
			most[i] = queue.CursorChange{Queue: "mail", Cursor: fmt.Sprint(i)}
		}
		w, commit := ackTogether(s, Options{}, []string{"a", "b"}, func(m *Job[string]) error { return onAck(m, most...) })
		commit()
		s.pass(time.Millisecond)
		w.wantStop()
		want(t, "events", s.seen(), []string{"completed first", "completed a", "completed b", "draining"})
	})
}

// If a handler acks its own message, the log suggests OnAck. It warns only if
// follow-ups were lost.
func TestSettledByTheHandler(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a", "b")
		var log bytes.Buffer
		o := s.options(Options{})
		o.Logger = slog.New(slog.NewTextHandler(&log, nil))
		w := s.startOn(s.tap, o, func(ctx context.Context, m *Job[string]) error {
			if err := s.store.Ack(ctx, m.Receipt); err != nil {
				t.Error(err)
			}
			if m.Value == "b" {
				return onAck(m, followUp("b1"))
			}
			return nil
		})
		synctest.Wait()
		w.wantStop()
		want(t, "events", s.seen(), []string{"lost a", "lost b", "draining"})
		if err := s.events[1].Err; !errors.Is(err, queue.ErrGone) {
			t.Errorf("error %v, want ErrGone", err)
		}
		lines := strings.Split(log.String(), "\n")
		const hint = "OnAck"
		if !strings.Contains(lines[0], "level=INFO") || !strings.Contains(lines[0], hint) {
			t.Errorf("a: %s", lines[0])
		}
		if !strings.Contains(lines[1], "level=WARN") || strings.Contains(lines[1], hint) {
			t.Errorf("b: %s", lines[1])
		}
		want(t, "follow-ups", s.pendingFollowUps(), []string(nil))
	})
}
