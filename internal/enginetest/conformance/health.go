package conformance

import (
	"fmt"
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

var healthCases = []testCase{
	{"unclaimed work", healthUnclaimed},
	{"the wait starts when work becomes ready", healthWaitStart},
	{"pauses and limits", healthLimits},
	{"overdue leases", healthLeases},
	{"overdue ticks", healthTicks},
	{"unhandled kinds", healthUnhandled},
	{"a paused group beside a busy one", healthPausedGroup},
	{"a pause that ends too late", healthLatePause},
	{"a pause that every attempt renews", healthRenewedPause},
	{"cancelling the message that renews a pause", healthCancelRenewer},
	{"the first message of a key hangs", healthHungKey},
	{"the slots of a group hang", healthHungSlots},
	{"a hang behind many long jobs", healthHangAmongMany},
	{"a backlog that drains under a rate", healthDraining},
	{"stuck since the clock was ahead", healthStuckWrongClock},
	{"options", healthOptions},
	{"blockers of a message", blockersOfMessage},
	{"blockers of a queue", blockersOfQueue},
}

// findings returns a report as text. The check must change nothing.
func (s *fixture) findings(o queue.HealthOptions) (string, queue.Health) {
	s.Helper()
	before := s.revision()
	h, err := s.Store.Health(s.ctx, o)
	s.must(err)
	equal(s, "revision", s.revision(), before)
	var list []string
	for _, f := range h.Findings {
		if f.Detail == "" || f.Remedy == "" {
			s.Fatalf("finding %+v lacks a detail or remedy", f)
		}
		list = append(list, strings.TrimSpace(fmt.Sprint(f.Severity, " ", f.Code, " ", f.Queue)))
	}
	return strings.Join(list, ", "), h
}

func (s *fixture) wantFindings(want string, queues ...string) queue.Health {
	s.Helper()
	got, h := s.findings(queue.HealthOptions{Queues: queues})
	equal(s, "findings", got, want)
	return h
}

func healthUnclaimed(s *fixture) {
	s.wantFindings("")
	began := s.Now()
	s.puts(mail, "a", "b", "c")
	s.Advance(rules.DefaultMaxWait - time.Millisecond)
	s.put(mail, "d") // new work does not hide the old
	s.wantFindings("")
	s.Advance(time.Millisecond)
	s.sameTime("since", s.wantFindings("warning unclaimed mail").Findings[0].Since, began)
	s.ack(s.running())
	s.wantFindings("") // an old backlog that moves is healthy
	s.whileAhead(year, func() { s.ack(s.take(mail, "b").Receipt) })
	s.wantFindings("warning unclaimed mail")
}

func healthWaitStart(s *fixture) {
	s.put(mail, "a", key("k"))
	s.put(mail, "b", key("k"))
	r := s.claim(mail, queue.ClaimOptions{Lease: year})[0].Receipt
	s.put(desk, "later", s.after(time.Hour))
	s.Advance(time.Hour)
	s.wantFindings("warning no_progress mail")
	s.ack(r)
	s.wantFindings("")
	s.Advance(rules.DefaultMaxWait)
	s.wantFindings("warning unclaimed desk, warning unclaimed mail")
}

func healthLimits(s *fixture) {
	s.pause(spool)
	s.configure(mail, queue.Settings{Concurrency: 1})
	s.configure(desk, queue.Settings{Rate: queue.Rate{Count: 1, Per: 24 * time.Hour}})
	for _, name := range []string{mail, desk, spool} {
		s.puts(name, "a", "b")
		s.claim(name, queue.ClaimOptions{Lease: year})
	}
	s.Advance(time.Hour)
	s.wantFindings("warning limited mail, warning paused spool/out")
	s.resume(spool)
	s.wantFindings("warning limited mail")
}

func healthLeases(s *fixture) {
	s.puts(mail, "a", "b")
	deadline := s.take(mail, "a").Deadline
	s.claim(mail, queue.ClaimOptions{Lease: 2 * minute})
	s.wantFindings("")
	s.Advance(minute)
	s.wantFindings("warning overdue_leases mail")
	s.Advance(rules.DefaultMaxWait)
	s.sameTime("since", s.wantFindings("problem overdue_leases mail").Findings[0].Since, deadline)
	s.reap(queue.ReapOptions{})
	s.wantFindings("")
}

func healthTicks(s *fixture) {
	next := s.setPeriodic(every(time.Hour))
	s.Advance(time.Hour + 59*time.Second)
	s.wantFindings("")
	s.Advance(time.Second)
	s.wantFindings("warning overdue_ticks mail")
	s.Advance(rules.DefaultMaxWait)
	s.sameTime("since", s.wantFindings("problem overdue_ticks mail").Findings[0].Since, next)
	s.wantFindings("", desk)
	s.fires(0, 1)
	s.wantFindings("")
}

func healthUnhandled(s *fixture) {
	s.put(mail, "a", func(m *queue.Message) { m.Kind = "resize" })
	s.must(s.Store.Release(s.ctx, s.running(), queue.ReleaseOptions{Unhandled: true, Delay: time.Second}))
	s.wantBlocker(mail, "a", queue.Blocker{Reason: queue.BlockedByKind, Until: s.Now().Add(time.Second)})
	if detail := s.wantFindings("warning unhandled_kind mail").Findings[0].Detail; !strings.Contains(detail, "resize") {
		s.Fatalf("the detail %q does not name the kind", detail)
	}
	began := s.Now()
	unhandled := queue.ReleaseOptions{Unhandled: true}
	s.Advance(rules.DefaultMaxWait)
	s.must(s.Store.Release(s.ctx, s.running(), unhandled))
	s.sameTime("since", s.wantFindings("problem unhandled_kind mail").Findings[0].Since, began)

	d := s.take(mail, "a")
	equal(s, "failures", d.Failures, 0)
	s.release(d.Receipt, 0)
	s.wantFindings("")
	s.must(s.Store.Release(s.ctx, s.running(), unhandled))
	s.wantFindings("warning unhandled_kind mail")

	name := s.fail(s.running(), "no")
	s.Advance(rules.DefaultMaxWait)
	s.reprocess(name)
	s.must(s.Store.Release(s.ctx, s.running(), unhandled))
	s.wantFindings("warning unhandled_kind mail")
}

func healthOptions(s *fixture) {
	s.put(mail, "a")
	s.put(desk, "a")
	s.take(desk, "a")
	s.Advance(time.Hour)
	s.wantFindings("problem overdue_leases desk, warning unclaimed mail")
	s.wantFindings("warning unclaimed mail", mail, mail, "unknown")
	got, _ := s.findings(queue.HealthOptions{MaxWait: 24 * time.Hour})
	equal(s, "findings", got, "warning overdue_leases desk")
	s.is(errOf(s.Store.Health(s.ctx, queue.HealthOptions{MaxWait: -1})), queue.ErrInvalid)
	s.is(errOf(s.Store.Health(s.ctx, queue.HealthOptions{Queues: []string{"a//b"}})), queue.ErrInvalid)
}

// wantBlocker checks the newest generation of an ID.
func (s *fixture) wantBlocker(name, id string, want queue.Blocker) {
	s.Helper()
	got := s.shown(ref(name, id)).Blocker
	equal(s, "reason", got.Reason, want.Reason)
	equal(s, "blocking message", got.Message, want.Message)
	s.sameTime("until", got.Until, want.Until)
}

func blockersOfMessage(s *fixture) {
	a := s.put(mail, "a", key("k"))
	s.put(mail, "b", key("k"))
	s.wantBlocker(mail, "b", queue.Blocker{Reason: queue.BlockedByKey, Message: a.Ref()})
	r := s.running()
	s.wantBlocker(mail, "a", queue.Blocker{})
	s.wantBlocker(mail, "b", queue.Blocker{Reason: queue.BlockedByKey, Message: a.Ref()})
	due := s.retry(r, queue.RetryOptions{Delay: minute}).NotBefore
	s.wantBlocker(mail, "a", queue.Blocker{Reason: queue.BlockedByBackoff, Until: due})
	s.wantBlocker(mail, "b", queue.Blocker{Reason: queue.BlockedByKey, Message: a.Ref()})
	s.put(mail, "a", ifExists(queue.Replace))
	s.wantBlocker(mail, "a", queue.Blocker{Reason: queue.BlockedByGeneration, Message: a.Ref()})
	s.put(mail, "c", at(due))
	s.wantBlocker(mail, "c", queue.Blocker{Reason: queue.BlockedBySchedule, Until: due})

	es := s.flow(node(desk, "p", node(spool, "x"), node(spool, "y")))
	s.complete(spool, "x", "")
	s.wantBlocker(desk, "p", queue.Blocker{Reason: queue.BlockedByChildren, Message: es[2].Ref()})
}

func blockersOfQueue(s *fixture) {
	s.put(mail, "a")
	s.wantBlocker(mail, "a", queue.Blocker{Reason: queue.BlockedByWorkers})
	urgent := s.put(mail, "urgent", priority(1))
	s.wantBlocker(mail, "a", queue.Blocker{Reason: queue.BlockedByPriority, Message: urgent.Ref()})
	s.wantBlocker(mail, "urgent", queue.Blocker{Reason: queue.BlockedByWorkers})
	s.configure(mail, queue.Settings{Concurrency: 1, Rate: queue.Rate{Count: 1, Per: time.Hour}})
	r := s.take(mail, "urgent").Receipt
	s.wantBlocker(mail, "a", queue.Blocker{Reason: queue.BlockedByConcurrency, Message: urgent.Ref()})
	s.ack(r)
	s.wantBlocker(mail, "a", queue.Blocker{Reason: queue.BlockedByRate, Until: s.Now().Add(time.Hour)})
	s.pause(mail)
	s.wantBlocker(mail, "a", queue.Blocker{Reason: queue.BlockedByPause})
}
