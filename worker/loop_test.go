package worker

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/queue"
)

func TestOneCommitForEachMessage(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a", "b", "c")
		w := s.start(Options{}, succeed)
		synctest.Wait()
		want(t, "store calls", s.tap.takeCalls(), []string{
			"reap mail",
			"claim mail 1",
			"ack a, claim mail 1",
			"ack b, claim mail 1",
			"ack c, claim mail 1",
			"wait mail",
		})
		s.enqueue("d")
		synctest.Wait()
		want(t, "store calls for one more", s.tap.takeCalls(), []string{"claim mail 1", "ack d, claim mail 1", "wait mail"})
		w.wantStop()
		s.wantCounters("claimed 4, completed 4")
	})
}

func TestIdleWorkerDoesNothing(t *testing.T) {
	withFixture(t, func(s *fixture) {
		w := s.start(Options{Concurrency: 4}, succeed)
		synctest.Wait()
		want(t, "store calls at first", s.tap.takeCalls(), []string{"reap mail", "claim mail 4", "wait mail"})
		before := s.turns.Load()
		s.pass(time.Hour)
		calls := s.tap.takeCalls()
		for _, call := range calls {
			if call != "reap mail" {
				t.Errorf("call %q of an idle worker", call)
			}
		}
		if len(calls) != 240 {
			t.Errorf("%d reap calls in an hour, want one every 15 s", len(calls))
		}
		// Each reap takes two iterations: the timer and the call's return.
		if turns := s.turns.Load() - before; turns != 2*240 {
			t.Errorf("%d loop iterations, want 480", turns)
		}
		w.wantStop()
	})
}

func TestResultsShareACommit(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a", "b", "c", "d", "e")
		disk := make(chan struct{})
		s.tap.before = func(call string) error {
			if call == "ack a, claim mail 1" {
				<-disk
			}
			return nil
		}
		gates := map[string]chan struct{}{}
		for _, id := range []string{"a", "b", "c", "d", "e"} {
			gates[id] = make(chan struct{})
		}
		w := s.start(Options{Concurrency: 4}, func(_ context.Context, m *Job[string]) error {
			<-gates[m.Value]
			return nil
		})
		for _, id := range []string{"a", "b", "c", "d"} { // b, c and d while a is being acked
			synctest.Wait()
			close(gates[id])
		}
		synctest.Wait()
		close(disk)
		synctest.Wait()
		close(gates["e"])
		synctest.Wait()
		want(t, "store calls", s.tap.takeCalls(), []string{
			"reap mail", "claim mail 4",
			"ack a, claim mail 1",
			"ack b, ack c, ack d, claim mail 3", "wait mail",
			"ack e, claim mail 4",
		})
		w.wantStop()
	})
}

// A failing message does not block the messages behind it.
func TestFailingMessageBacksOffWithoutBlockingOthers(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("bad")
		for i := range 20 {
			s.enqueue(fmt.Sprintf("good-%d", i))
		}
		var starts []time.Duration
		good := 0
		w := s.start(Options{Retry: RetryPolicy{Base: time.Second, MaxFailures: 5}}, func(_ context.Context, m *Job[string]) error {
			if m.Value == "bad" {
				starts = append(starts, s.at())
				return errors.New("no")
			}
			good++
			return nil
		})
		synctest.Wait()
		if good != 20 || s.at() != 0 {
			t.Errorf("%d good messages done after %s, want all 20 without delay", good, s.at())
		}
		s.pass(time.Minute)
		want(t, "starts", starts, []time.Duration{0, 1 * time.Second, 3 * time.Second, 7 * time.Second, 15 * time.Second})
		w.wantStop()
		e := s.failed("bad")
		want(t, "last error", e.Error, "no")
		want(t, "events", s.seen(EventRetried, EventFailed), []string{"retried bad", "retried bad", "retried bad", "retried bad", "failed bad"})
		want(t, "failures reported", s.event(EventFailed).Failures, 5)
		s.wantCounters("claimed 25, completed 20, retried 4, failed 1")
	})
}

func TestMessageIsDeliveredWhole(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.put("mail", "a", "chat-42")
		var got Job[string]
		w := s.start(Options{Label: "phone"}, func(_ context.Context, m *Job[string]) error {
			got = *m
			e, err := s.store.Show(context.Background(), queue.Ref{Queue: "mail", ID: "a"})
			if err != nil {
				return err
			}
			want(t, "label", e.Label, "phone")
			return nil
		})
		synctest.Wait()
		w.wantStop()
		want(t, "message", fmt.Sprint(got.ID, got.Key, got.Attempt(), got.Fence, string(got.Payload), got.Value), `achat-421 1"a"a`)
		want(t, "deadline", got.Deadline.Sub(s.began), queue.DefaultLease)
	})
}

// The commit that acks a message also claims the next one of its key, even if
// the queue appeared empty.
func TestAckClaimsTheNextMessageOfItsKey(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.put("mail", "a", "k")
		s.put("mail", "b", "k")
		w := s.start(Options{Concurrency: 3}, workFor(time.Second))
		s.pass(5 * time.Second)
		want(t, "store calls", s.tap.takeCalls(), []string{
			"reap mail", "claim mail 3", "wait mail",
			"ack a, claim mail 3", "ack b, claim mail 3",
		})
		w.wantStop()
	})
}

func TestEmptyWakeupsDoNotSpin(t *testing.T) {
	withFixture(t, func(s *fixture) {
		// WaitDue returns although the queue is empty.
		w := s.startOn(alwaysDueStore{s.tap}, s.options(Options{}), succeed)
		s.pass(time.Second - time.Millisecond)
		calls := len(s.tap.takeCalls())
		// One reap, three immediate wait-and-claim rounds, then one every 50 ms.
		if most := 1 + 2*(1+3+20); calls > most {
			t.Errorf("%d store calls in a second, want at most %d", calls, most)
		}
		w.wantStop()
	})
}

type alwaysDueStore struct{ *tap }

func (l alwaysDueStore) WaitDue(ctx context.Context, _ ...string) error {
	l.note("wait")
	return ctx.Err()
}
