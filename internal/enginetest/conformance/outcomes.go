package conformance

import (
	"context"
	"fmt"
	"time"

	"example.com/holdfast/queue"
)

var outcomeCases = []testCase{
	{"live and unknown messages", outcomeLive},
	{"a success hides an old failure", outcomeOldFailure},
	{"generations of one ID", outcomeGenerations},
	{"reprocess and purge", outcomeOfFailed},
	{"a waiter follows its generation", outcomeWaiter},
	{"progress", outcomeProgress},
	{"an idle worker writes nothing", outcomeIdle},
}

func ref(name, id string) queue.Ref        { return queue.Ref{Queue: name, ID: id} }
func retain(d time.Duration) messageOption { return func(m *queue.Message) { m.Retention = d } }

// complete claims the next message, which must be id, and acks it.
func (s *fixture) complete(name, id, result string) {
	s.Helper()
	s.must(errOf(s.Store.Update(s.ctx, queue.AckChange{Receipt: s.take(name, id).Receipt, Result: []byte(result)})))
}

func (s *fixture) outcome(r queue.Ref) queue.Outcome {
	s.Helper()
	out, err := s.Store.Outcome(s.ctx, r)
	s.must(err)
	return out
}

func (s *fixture) wantOutcome(r queue.Ref, state queue.State, detail string) {
	s.Helper()
	s.isOutcome(s.outcome(r), state, detail)
}

// isOutcome checks a state and the progress, result or error that goes with it.
func (s *fixture) isOutcome(out queue.Outcome, state queue.State, detail string) {
	s.Helper()
	var want [3]string
	want[map[queue.State]int{queue.Completed: 1, queue.Processing: 2}[state]] = detail
	equal(s, "state of "+out.Ref.ID, out.State, state)
	equal(s, "error, result and progress", [3]string{out.Error, string(out.Result), string(out.Progress)}, want)
}

// wantStates checks the states of several generations.
func (s *fixture) wantStates(es []queue.Enqueued, want string) {
	s.Helper()
	var got []queue.State
	for _, e := range es {
		got = append(got, s.outcome(e.Ref()).State)
	}
	equal(s, "states", fmt.Sprint(got), "["+want+"]")
}

// parkOutcome starts the first WaitOutcome for a message without a retention,
// and waits for the commit that gives it one.
func (s *fixture) parkOutcome(r queue.Ref) (*waiter, *queue.Outcome) {
	s.Helper()
	out := new(queue.Outcome)
	before := s.revision()
	p := s.park("WaitOutcome", func(ctx context.Context) (_ queue.Status, err error) {
		*out, err = s.Store.WaitOutcome(ctx, r)
		return queue.Status{}, err
	})
	for s.revision() == before {
		p.stillBlocked()
	}
	return p, out
}

func outcomeLive(s *fixture) {
	es := s.enqueueBatch(mail, message("a", key("k")), message("b", key("k")), message("c"), message("d", s.after(minute)))
	s.running()
	s.wantStates(es, "processing blocked ready scheduled")
	s.Advance(minute)
	s.wantStates(es, "processing blocked ready ready")
	for _, r := range []queue.Ref{ref(mail, "x"), ref(desk, "a"), {Queue: mail, ID: "a", Generation: es[1].Generation}} {
		s.refuses(nil, func() error {
			out, err := s.Store.WaitOutcome(s.ctx, r)
			s.isOutcome(out, queue.Unknown, "")
			return err
		})
	}
}

func outcomeOldFailure(s *fixture) {
	old := s.put(mail, "a").Ref()
	s.fail(s.running(), "no")
	s.wantOutcome(ref(mail, "a"), queue.Failed, "no")
	s.put(mail, "a")
	s.complete(mail, "a", "1")
	s.wantOutcome(ref(mail, "a"), queue.Unknown, "")
	s.put(mail, "a", retain(minute))
	s.complete(mail, "a", "2")
	s.wantOutcome(ref(mail, "a"), queue.Completed, "2")
	s.Advance(minute)
	s.reap(queue.ReapOptions{})
	s.wantOutcome(ref(mail, "a"), queue.Unknown, "")
	s.wantOutcome(old, queue.Failed, "no")
}

func outcomeGenerations(s *fixture) {
	s.configure(mail, queue.Settings{Retention: 2 * minute})
	var es []queue.Enqueued
	for i, d := range []time.Duration{3 * minute, minute, 0} {
		es = append(es, s.put(mail, "a", retain(d)))
		s.wantOutcome(ref(mail, "a"), queue.Ready, "")
		s.complete(mail, "a", fmt.Sprint(i))
	}
	s.clear(mail, true, 0)
	for i, e := range es {
		out, err := s.Store.WaitOutcome(s.ctx, e.Ref())
		s.must(err)
		s.isOutcome(out, queue.Completed, fmt.Sprint(i))
	}
	for _, want := range []string{"completed unknown completed", "completed unknown unknown"} {
		s.Advance(minute)
		s.wantStates(es, want)
	}
	s.deleteQueue(mail)
	s.wantStates(es, "unknown unknown unknown")
	equal(s, "status", s.status(mail), queue.QueueStatus{})
}

func outcomeOfFailed(s *fixture) {
	a := s.put(mail, "a", retain(minute)).Ref()
	s.fail(s.running(), "first")
	s.reprocess("a")
	s.wantOutcome(a, queue.Ready, "")
	s.keepFailedIn(mail, "aside")
	s.update(queue.FailChange{Receipt: s.running(), Options: queue.FailOptions{As: "b", Error: "second"}})
	out := s.outcome(a)
	s.must(s.Store.Purge(s.ctx, out.Ref))
	s.wantOutcome(a, queue.Failed, "second")
	equal(s, "failed name", s.outcome(a).FailedName, "")
	s.Advance(minute)
	s.wantOutcome(a, queue.Unknown, "")
}

func outcomeWaiter(s *fixture) {
	s.put(mail, "a")
	first, one := s.parkOutcome(ref(mail, "a"))
	s.retry(s.running(), queue.RetryOptions{})
	s.put(mail, "a", ifExists(queue.Replace))
	second, two := s.parkOutcome(ref(mail, "a"))
	first.returns(func() { s.complete(mail, "a", "1") })
	second.returns(func() { s.complete(mail, "a", "2") })
	s.isOutcome(*one, queue.Completed, "1")
	s.isOutcome(*two, queue.Completed, "2")
}

func outcomeProgress(s *fixture) {
	a := s.put(mail, "a").Ref()
	r := s.running()
	s.update(queue.ExtendChange{Receipt: r, Progress: []byte("0.50")})
	s.extend(r, minute)
	s.wantOutcome(a, queue.Processing, "0.50")
	equal(s, "progress", string(s.entry(mail, "a").Progress), "0.50")
	s.Advance(minute)
	s.reapOne()
	s.wantOutcome(a, queue.Ready, "")
	s.running()
	s.refusedAt(0, queue.ErrStale, queue.ExtendChange{Receipt: r, Progress: []byte("1")})
	s.refusedAt(0, queue.ErrStale, queue.AckChange{Receipt: r, Result: []byte("1")})
	s.wantOutcome(a, queue.Processing, "")
}

func outcomeIdle(s *fixture) {
	s.configure(mail, queue.Settings{Retention: 2 * minute, Rate: queue.Rate{Count: 1, Per: time.Second}})
	s.setPeriodic(every(time.Hour))
	s.put(mail, "a", unique("u", 2*minute))
	s.ack(s.running())
	for _, sweeps := range []bool{false, true, false} {
		s.Advance(minute)
		before := s.revision()
		s.takes(mail, 1, "")
		s.reap(queue.ReapOptions{})
		equal(s, "wrote", s.revision() != before, sweeps)
	}
}
