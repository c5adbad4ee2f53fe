package conformance

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

var groupCases = []testCase{
	{"take turns, and a new one joins at the back", groupTurns},
	{"key order, then limits, then priority, then turns", groupDecisions},
	{"rising names starve nobody", groupRisingNames},
	{"a refused update keeps the turns", groupRollback},
	{"concurrency", groupConcurrency},
	{"a late extension respects concurrency", groupLateExtend},
	{"rate", groupRate},
	{"pause", groupPause},
	{"expiry while held", groupExpiry},
	{"many change at once", groupsMany},
	{"due behind another group's backlog", groupBehindBacklog},
	{"health", groupHealth},
	{"wrong clocks", groupWrongClock},
	{"reaping removes a drained one", groupDrained},
	{"unusual names", groupUnusualNames},
	{"the shortest and longest times", groupExtremeTimes},
	{"clear and delete", groupClear},
	{"invalid values", groupInvalid},
}

func group(name string) messageOption { return func(m *queue.Message) { m.Group = name } }

// putGrouped enqueues messages in the group that is the first letter of their
// ID. Those that start with x have no group.
func (s *fixture) putGrouped(ids string, options ...messageOption) {
	s.Helper()
	var batch []queue.Message
	for id := range strings.FieldsSeq(ids) {
		m := message(id, options...)
		m.Group = strings.TrimPrefix(id[:1], "x")
		batch = append(batch, m)
	}
	s.enqueueBatch(mail, batch...)
}

// takesInTurn is like takes, and checks that Peek agrees.
func (s *fixture) takesInTurn(max int, want string) []queue.Delivery {
	s.Helper()
	next, err := s.Store.Peek(s.ctx, mail, max)
	s.must(err)
	equal(s, "peeked", idsOf(next), want)
	return s.takes(mail, max, want)
}

func (s *fixture) pauseGroup(name string, length time.Duration) {
	s.Helper()
	s.must(s.Store.Pause(s.ctx, mail, queue.PauseOptions{Group: name, For: length}))
}

func (s *fixture) resumeGroup(name string) {
	s.Helper()
	s.must(s.Store.Resume(s.ctx, mail, queue.ResumeOptions{Group: name}))
}

// groups lists a queue's groups in several pages, if there are many.
func (s *fixture) groups(name string) (all []queue.GroupStatus) {
	s.Helper()
	for o := (queue.ListGroupsOptions{}); ; {
		page, err := s.Store.ListGroups(s.ctx, name, o)
		s.must(err)
		all = append(all, page.Groups...)
		if page.Next == "" {
			return all
		}
		o.After = page.Next
	}
}

func (s *fixture) wantGroups(want ...queue.GroupStatus) {
	s.Helper()
	got := s.groups(mail)
	equal(s, "groups", len(got), len(want))
	for i, g := range got {
		s.sameTime("end of the pause", g.PausedUntil, want[i].PausedUntil)
		s.sameTime("end of the limit", g.LimitedUntil, want[i].LimitedUntil)
		g.PausedUntil = want[i].PausedUntil
		g.LimitedUntil = want[i].LimitedUntil
		equal(s, "group", g, want[i])
	}
}

// auditGroups compares the groups' counts with a queue's live messages, and
// reports whether any of those has a group.
func (s *fixture) auditGroups(name string, es []queue.Entry) (grouped bool) {
	s.Helper()
	want := map[string]gauges{}
	for _, e := range es {
		n := want[e.Group]
		switch e.State {
		case queue.Processing:
			n.processing++
		case queue.Ready:
			n.ready++
		default:
			n.blocked++
		}
		want[e.Group] = n
	}
	delete(want, "")
	grouped = len(want) > 0
	for _, g := range s.groups(name) {
		equal(s, "counts of group "+g.Name, gauges{ready: g.Ready, blocked: g.Pending - g.Ready, processing: g.Processing}, want[g.Name])
		delete(want, g.Name)
	}
	equal(s, "groups that are not listed", len(want), 0)
	return grouped
}

func groupTurns(s *fixture) {
	s.putGrouped("m1 m2 m3 m4 x1 x2 x3 b1 b2")
	equal(s, "group", s.takesInTurn(1, "m1")[0].Group, "m")
	s.putGrouped("a1")
	s.takesInTurn(5, "x1 b1 m2 a1 x2")
	s.load(mail, "b2") // counts as a turn
	s.putGrouped("b3")
	s.takesInTurn(9, "m3 x3 b3 m4")
}

func groupDecisions(s *fixture) {
	s.putGrouped("p1", key("k"))
	s.putGrouped("a1", key("k"), priority(9))
	s.putGrouped("p2", priority(9))
	s.putGrouped("a2 b1 x1 b2")
	s.putGrouped("b3 b4 x2", priority(1))
	s.pauseGroup("p", 0)
	s.wantBlocker(mail, "a2", queue.Blocker{Reason: queue.BlockedByPriority, Message: s.entry(mail, "b3").Ref()})
	s.takesInTurn(9, "b3 x2 b4 a2 x1 b1 b2")
	s.resumeGroup("p")
	s.ack(s.takesInTurn(9, "p2 p1")[1].Receipt)
	s.takesInTurn(9, "a1")
}

func groupRisingNames(s *fixture) {
	put := func(n int) { s.put(mail, fmt.Sprint(n), key(fmt.Sprint(n)), group(fmt.Sprint(n))) }
	put(100)
	put(101)
	for n := 102; n < 112; n++ {
		put(n)
		s.ack(s.take(mail, fmt.Sprint(n-2)).Receipt)
	}
}

func groupRollback(s *fixture) {
	s.putGrouped("a1 a2 b1")
	claim := queue.ClaimChange{Queue: mail}
	s.refusedAt(1, queue.ErrDuplicate, claim, queue.EnqueueChange{Queue: mail, Message: message("a2")})
	s.takesInTurn(3, "a1 b1 a2")
}

// The names contain separators and prefixes of each other, and look like numbers.
func groupUnusualNames(s *fixture) {
	names := []string{" ", "  ", " a", "%", "0", "00", "1e1", "a", "a ", "a a1", "a!", "z", strings.Repeat("é", 64), "\u2028", "\U0010ffff"}
	s.configure(mail, queue.Settings{GroupRate: queue.Rate{Count: 1, Per: minute}})
	var ids []string
	for i, name := range names {
		ids = append(ids, fmt.Sprint(i))
		s.pauseGroup(name, time.Second)
		s.put(mail, ids[i], group(name))
	}
	var after string
	for _, name := range names {
		page, err := s.Store.ListGroups(s.ctx, mail, queue.ListGroupsOptions{After: after, Limit: 1})
		s.must(err)
		equal(s, "listed group", page.Groups[0].Name, name)
		after = page.Next
	}
	s.Advance(time.Second)
	for i, d := range s.takesInTurn(99, strings.Join(ids, " ")) {
		equal(s, "delivered group", d.Group, names[i])
		s.ack(d.Receipt)
	}
	equal(s, "groups in their rate window", len(s.groups(mail)), len(names))
	s.Advance(minute)
	s.reap(queue.ReapOptions{})
	s.wantGroups()
}

func groupBehindBacklog(s *fixture) {
	s.enqueueBatch(mail, slices.Repeat([]queue.Message{message("", group("a"), s.after(time.Second))}, 600)...)
	s.putGrouped("b1", s.after(2*time.Second))
	s.Advance(minute)
	s.putGrouped("c1")
	var got []string
	for range 4 {
		got = append(got, s.claim(mail, queue.ClaimOptions{})[0].Group)
	}
	equal(s, "groups served", strings.Join(got, " "), "a c b a")
}

func groupHealth(s *fixture) {
	s.configure(mail, queue.Settings{GroupConcurrency: 1, GroupRate: queue.Rate{Count: 1, Per: 2 * rules.DefaultMaxWait}})
	s.pauseGroup("p", 0)
	s.putGrouped("a1 a2 b1 b2 p1")
	ds := s.claim(mail, queue.ClaimOptions{Max: 9, Lease: queue.NoDeadline})
	s.ack(ds[0].Receipt)
	const stuck = "warning no_progress mail, warning paused mail" // b1 and p
	s.Advance(rules.DefaultMaxWait)
	s.wantFindings(stuck)
	s.Advance(rules.DefaultMaxWait)
	s.wantFindings(stuck) // the wait of a2 starts now
	s.Advance(rules.DefaultMaxWait)
	s.wantFindings(stuck + ", warning unclaimed mail")
	s.ack(s.take(mail, "a2").Receipt)
	s.Advance(rules.DefaultMaxWait)
	s.wantFindings(stuck)
	s.ack(ds[1].Receipt)
	s.ack(s.take(mail, "b2").Receipt)
	s.Advance(rules.DefaultMaxWait)
	s.wantFindings("warning paused mail")
	s.resumeGroup("p")
	s.wantFindings("")
}

func groupWrongClock(s *fixture) {
	s.configure(mail, queue.Settings{GroupRate: queue.Rate{Count: 1, Per: time.Second}})
	s.putGrouped("a1 a2 b1")
	s.whileAhead(year, func() {
		s.pauseGroup("b", minute)
		s.pauseGroup("c", minute)
		s.ack(s.take(mail, "a1").Receipt)
	})
	s.isDue(mail)
	s.takesInTurn(9, "b1 a2")
	s.wantNextDue(time.Time{}, false, mail)
	equal(s, "groups", len(s.groups(mail)), 2)
}

func groupDrained(s *fixture) {
	s.putGrouped("a1 b1")
	s.ack(s.take(mail, "a1").Receipt)
	s.configure(mail, queue.Settings{GroupRate: queue.Rate{Count: 1, Per: 2 * minute}})
	s.ack(s.take(mail, "b1").Receipt)
	refill := s.Now().Add(2 * minute)
	s.pauseGroup("c", 0)
	s.pauseMany(minute)
	s.reap(queue.ReapOptions{})
	equal(s, "groups", len(s.groups(mail)), manyGroups+2)
	s.Advance(minute)
	s.reap(queue.ReapOptions{})
	paused := queue.GroupStatus{Name: "c", Paused: true}
	s.wantGroups(queue.GroupStatus{Name: "b", Limited: true, LimitedUntil: refill}, paused)
	s.Advance(minute)
	s.reap(queue.ReapOptions{})
	s.wantGroups(paused)
	s.resumeGroup("c")
	s.wantGroups()
}

func groupClear(s *fixture) {
	s.putGrouped("a1 a2 b1 c1")
	s.take(mail, "a1")
	s.pauseGroup("b", 0)
	s.clear(mail, false, 3)
	s.wantGroups(queue.GroupStatus{Name: "a", Processing: 1}, queue.GroupStatus{Name: "b", Paused: true})
	s.deleteQueue(mail)
	s.wantGroups()
	s.putGrouped("b1")
	s.takesInTurn(1, "b1")
}

func groupInvalid(s *fixture) {
	refuses := func(field string, want error, call func() error) {
		s.Helper()
		bad, ok := errors.AsType[*queue.FieldError](s.refuses(want, call))
		if !ok || bad.Field != field {
			s.Fatalf("got %v, want a *queue.FieldError for %s", bad, field)
		}
	}
	for _, name := range []string{"a\tb", "\xff", strings.Repeat("g", 129)} {
		refuses("Group", queue.ErrInvalid, func() error { return errOf(s.Store.Enqueue(s.ctx, mail, message("a", group(name)))) })
		refuses("Group", queue.ErrInvalid, func() error { return s.Store.Pause(s.ctx, mail, queue.PauseOptions{Group: name}) })
		refuses("Group", queue.ErrInvalid, func() error { return s.Store.Resume(s.ctx, mail, queue.ResumeOptions{Group: name}) })
	}
	for field, settings := range map[string]queue.ConfigureOptions{
		"GroupConcurrency": {GroupConcurrency: new(-1)},
		"GroupRate.Count":  {GroupRate: &queue.Rate{Count: 1}},
		"GroupRate.Per":    {GroupRate: &queue.Rate{Count: 1, Per: -1}},
	} {
		refuses(field, queue.ErrInvalid, func() error { return s.Store.Configure(s.ctx, mail, settings) })
	}
}
