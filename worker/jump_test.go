package worker

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// The clock steps, or the machine sleeps, while messages are held.
func TestClockJumps(t *testing.T) {
	for _, c := range []struct {
		name string
		by   time.Duration
	}{
		{"a suspend of 120 s", 120 * time.Second},
		{"one hour forward", time.Hour},
		{"one hour back", -time.Hour},
	} {
		t.Run(c.name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				s.enqueue("ours")
				s.put("mail", "theirs", "")
				w := s.start(Options{}, workFor(5*time.Minute))
				synctest.Wait()
				other, err := s.store.Claim(t.Context(), "mail", queue.ClaimOptions{Lease: time.Minute})
				if err != nil || len(other.Deliveries) != 1 {
					t.Fatal(other, err)
				}
				s.pass(8 * time.Second)
				s.jump(c.by)
				s.tap.takeCalls()
				s.pass(10 * time.Second) // a reaping would be due at 15 s
				synctest.Wait()
				want(t, "store calls after the jump", s.tap.takeCalls(), []string{"extend ours"})
				want(t, "jump reported", s.event(eventJumped).Delay, c.by)
				// The other one renews too, a little later.
				s.pass(20 * time.Second)
				must(s.store.Extend(t.Context(), other.Deliveries[0].Receipt, time.Minute))
				s.pass(40 * time.Second)
				if calls := s.tap.takeCalls(); !slices.Contains(calls, "reap mail") {
					t.Errorf("calls %v, want a reaping one lease after the jump", calls)
				}
				want(t, "reaped or lost", s.seen(EventReaped, EventLost), []string(nil))
				if err := s.store.Ack(t.Context(), other.Deliveries[0].Receipt); err != nil {
					t.Error(err)
				}
				s.pass(4 * time.Minute)
				w.wantStop()
				s.wantCounters("claimed 2, completed 2")
			})
		})
	}
}

// A suspend stops the timer that WaitDue has set for the message.
func TestWorkDueDuringASuspendStartsWhenTheJumpIsSeen(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.schedule("a", time.Hour)
		w := s.start(Options{}, succeed)
		s.pass(3 * time.Second)
		s.skew.Add(int64(2 * time.Hour)) // unlike jump, this does not wake the store
		for len(s.seen(eventJumped)) == 0 {
			s.pass(time.Second)
		}
		s.wantCounters("claimed 1, completed 1")
		w.wantStop()
	})
}

// Messages claimed during a clock jump are renewed first.
func TestJumpDuringAClaim(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("a")
		s.tap.after = func(call string, outs []queue.Applied, err error) ([]queue.Applied, error) {
			if call == "claim mail 1" {
				s.jump(2 * time.Minute)
			}
			return outs, err
		}
		w := s.start(Options{}, workFor(5*time.Second))
		synctest.Wait()
		want(t, "store calls", s.tap.takeCalls(), []string{"reap mail", "claim mail 1", "extend a"})
		s.pass(time.Minute)
		w.wantStop()
		s.wantCounters("claimed 1, completed 1")
	})
}

// An idle worker notices a jump just before it would reap.
func TestJumpBeforeReaping(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("theirs")
		must(s.store.Claim(t.Context(), "mail", queue.ClaimOptions{Lease: time.Minute}))
		w := s.start(Options{}, succeed)
		synctest.Wait()
		s.jump(time.Hour)
		s.tap.takeCalls()
		s.pass(queue.DefaultLease)
		for _, call := range s.tap.takeCalls() {
			if strings.HasPrefix(call, "reap") {
				t.Error("reaped within a lease of the jump")
			}
		}
		s.pass(rules.DefaultReapEvery)
		want(t, "finally reaped", s.seen(EventReaped), []string{"reaped theirs"})
		w.wantStop()
	})
}

// A very late timer postpones reaping by one lease.
func TestStoppedProcess(t *testing.T) {
	var reported []time.Duration
	o := must(Options{
		Lease: time.Minute, Logger: slog.New(slog.DiscardHandler),
		Observe: func(e Event) { reported = append(reported, e.Delay.Round(time.Second)) },
	}.checked())
	w := newWorker(t.Context(), nil, sources{{o: o}}, o, false)
	start := time.Now()
	for _, c := range []struct {
		name    string
		wake    time.Duration // timer set by the previous iteration
		elapsed time.Duration // time that actually passed
		put     bool
	}{
		{"in time", time.Minute, time.Minute, false},
		{"a little late", time.Minute, 79 * time.Second, false},
		{"a third of a lease late", time.Minute, 80 * time.Second, true},
		{"no timer", 0, time.Hour, false},
	} {
		reported, w.reaps.delays = nil, 0
		// tick reads the clocks itself, so backdate the previous iteration.
		w.clock.now = time.Now().Add(-c.elapsed)
		w.clock.seen = w.clock.now.Round(0)
		w.clock.wake = time.Time{}
		if c.wake > 0 {
			w.clock.wake = w.clock.now.Add(c.wake)
		}
		w.reaps.at = start
		w.tick()
		if put := w.reaps.at.After(start); put != c.put || len(reported) > 0 != c.put {
			t.Errorf("%s: reap postponed: %v, reported %v; want %v", c.name, put, reported, c.put)
		}
	}
}

// Repeated jumps cannot postpone reaping indefinitely.
func TestRepeatedClockJumps(t *testing.T) {
	withFixture(t, func(s *fixture) {
		w := s.start(Options{ReapEvery: time.Minute}, succeed)
		synctest.Wait()
		s.tap.takeCalls()
		for range 10 {
			s.pass(50 * time.Second)
			s.jump(10 * time.Minute)
			s.enqueue("wake") // it sees the jump now
			synctest.Wait()
		}
		n := 0
		for _, call := range s.tap.takeCalls() {
			if call == "reap mail" {
				n++
			}
		}
		if n == 0 {
			t.Error("never reaped")
		}
		w.wantStop()
	})
}

// A slow store call postpones reaping, because other workers could not renew.
func TestCallThatHangs(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.enqueue("theirs", "ours")
		theirs, err := s.store.Claim(t.Context(), "mail", queue.ClaimOptions{Lease: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		s.tap.before = func(call string) error {
			if call == "ack ours, claim mail 1" {
				time.Sleep(2 * time.Minute)
			}
			return nil
		}
		w := s.start(Options{}, succeed)
		s.pass(2*time.Minute + 30*time.Second)
		must(s.store.Extend(t.Context(), theirs.Deliveries[0].Receipt, time.Minute))
		s.pass(40 * time.Second)
		want(t, "events", s.seen(eventJumped, eventStalled, EventCompleted, EventReaped, EventLost), []string{"stalled", "completed ours"})
		w.wantStop()
	})
}
