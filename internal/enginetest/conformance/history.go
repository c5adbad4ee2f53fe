package conformance

import (
	"fmt"
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

var historyCases = []testCase{
	{"every attempt is listed", historyOfEveryEnding},
	{"a valid receipt replaces a reap", historyAfterReap},
	{"the last attempt", historyLastAttempt},
	{"a release keeps its reason", historyReleaseReason},
	{"snoozes do not push errors out", historyBoundedEntries},
	{"its text is bounded", historyBoundedText},
	{"a clock that goes back", historyClockBack},
}

// attemptsOf describes a history in one line.
func attemptsOf(e queue.Entry) string {
	var parts []string
	for _, a := range e.History {
		ended := string(a.Ended)
		if a.Delayed {
			ended += " with a delay"
		}
		parts = append(parts, strings.TrimSpace(fmt.Sprintf("%d %s %s %s", a.Number, a.Duration, ended, a.Error)))
	}
	return strings.Join(parts, ", ")
}

// attempt claims the message a for a minute and lets a second pass.
func (s *fixture) attempt(label string) queue.Receipt {
	s.Helper()
	d, err := s.Store.Load(s.ctx, mail, "a", queue.LoadOptions{Lease: minute, Label: label})
	s.must(err)
	s.Advance(time.Second)
	return d.Receipt
}

func historyOfEveryEnding(s *fixture) {
	s.put(mail, "a", retain(time.Hour))
	start := s.Now()
	s.retry(s.attempt("first"), queue.RetryOptions{Error: "501"})
	s.retry(s.attempt(""), queue.RetryOptions{})
	s.release(s.attempt(""), 0)
	s.release(s.attempt(""), minute)
	s.must(s.Store.Release(s.ctx, s.attempt(""), queue.ReleaseOptions{Unhandled: true}))
	s.reap(queue.ReapOptions{Receipt: new(s.attempt(""))})
	s.attempt("")
	s.Advance(2 * minute)
	s.fail(s.attempt(""), "502") // takes the lease over
	const failed = "1 1s retried 501, 2 1s retried, 3 1s released, 4 1s released with a delay, 5 1s unhandled, " +
		"6 1s reaped an operator ended the lease, 7 1m0s reaped the lease expired, 8 1s failed 502"
	equal(s, "history", attemptsOf(s.showFailed("a")), failed)

	s.reprocess("a")
	r := s.attempt("last")
	s.extend(r, minute)
	equal(s, "history", attemptsOf(s.entry(mail, "a")), failed+", 9 0s")
	s.ack(r)
	e := s.shown(ref(mail, "a"))
	equal(s, "history", attemptsOf(e), failed+", 9 1s completed")
	s.sameTime("start", e.History[0].StartedAt, start)
	equal(s, "workers", e.History[0].Worker+" "+e.History[8].Worker, "first last")

	s.put(mail, "a")
	equal(s, "history of the next generation", attemptsOf(s.entry(mail, "a")), "")
}

func historyAfterReap(s *fixture) {
	s.put(mail, "a", retain(time.Hour))
	r := s.attempt("")
	s.Advance(minute)
	s.reapOne()
	equal(s, "history", attemptsOf(s.entry(mail, "a")), "1 1m0s reaped the lease expired")
	s.extend(r, minute)
	equal(s, "history", attemptsOf(s.entry(mail, "a")), "1 0s")
	s.Advance(minute)
	s.reapOne()
	s.ack(r)
	equal(s, "history", attemptsOf(s.shown(r.Ref())), "1 2m1s completed")
}

func historyLastAttempt(s *fixture) {
	s.configure(mail, queue.Settings{Retention: time.Hour})
	for _, c := range []struct {
		end  func(queue.Receipt)
		want string
	}{
		{func(r queue.Receipt) { s.retry(r, queue.RetryOptions{MaxFailures: 1, Error: "no"}) }, "failed no"},
		{func(r queue.Receipt) { s.reap(queue.ReapOptions{Receipt: &r, MaxExpiries: 1}) }, "reaped an operator ended the lease"},
		{func(r queue.Receipt) { s.clear(mail, true, 1) }, "cancelled"},
		{func(r queue.Receipt) {
			s.must(errOf(s.Store.Cancel(s.ctx, r.Ref())))
			s.release(r, 0)
		}, "cancelled"},
		{func(r queue.Receipt) {
			s.must(errOf(s.Store.Cancel(s.ctx, r.Ref())))
			s.retry(r, queue.RetryOptions{Error: "stopped"})
		}, "cancelled stopped"},
	} {
		s.put(mail, "a")
		r := s.attempt("")
		c.end(r)
		equal(s, "history", attemptsOf(s.shown(r.Ref())), "1 1s "+c.want)
	}
}

func historyReleaseReason(s *fixture) {
	s.put(mail, "a")
	s.retry(s.attempt(""), queue.RetryOptions{Error: "501"})
	for _, o := range []queue.ReleaseOptions{
		{Error: "offline", Delay: minute}, {Error: "unknown", Unhandled: true}, {Error: strings.Repeat("€", 500)},
	} {
		s.must(s.Store.Release(s.ctx, s.attempt(""), o))
	}
	e := s.entry(mail, "a")
	equal(s, "history", attemptsOf(e),
		"1 1s retried 501, 2 1s released with a delay offline, 3 1s unhandled unknown, 4 1s released "+strings.Repeat("€", 85))
	equal(s, "last error", e.Error, "501")
}

func historyBoundedEntries(s *fixture) {
	s.put(mail, "a")
	s.retry(s.attempt(""), queue.RetryOptions{Error: "501"})
	for range rules.MaxHistory + 1 {
		s.release(s.attempt(""), minute)
	}
	history := s.entry(mail, "a").History
	equal(s, "length", len(history), rules.MaxHistory)
	equal(s, "oldest error", history[0].Error, "501")
	equal(s, "oldest snooze", history[1].Number, 4)
}

func historyBoundedText(s *fixture) {
	s.put(mail, "a")
	for range 9 {
		s.retry(s.attempt("w"), queue.RetryOptions{Error: strings.Repeat("€", 300)})
	}
	s.release(s.attempt("w"), minute)
	history := s.entry(mail, "a").History
	equal(s, "numbers", fmt.Sprint(history[0].Number, history[len(history)-1].Number), "3 10")
	equal(s, "error", history[0].Error, strings.Repeat("€", 85))
}

func historyClockBack(s *fixture) {
	s.put(mail, "a")
	r := s.attempt("")
	s.Jump(-minute)
	s.release(r, 0)
	equal(s, "history", attemptsOf(s.entry(mail, "a")), "1 0s released")
}
