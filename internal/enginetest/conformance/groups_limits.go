package conformance

import (
	"fmt"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

func groupConcurrency(s *fixture) {
	s.configure(mail, queue.Settings{GroupConcurrency: 2})
	s.putGrouped("a1 a2 a3 a4 a5 x1 x2 x3")
	ds := s.takesInTurn(9, "a1 x1 a2 x2 x3")
	s.wantGroups(queue.GroupStatus{Name: "a", Pending: 3, Ready: 3, Processing: 2, Limited: true})
	s.wantBlocker(mail, "a3", queue.Blocker{Reason: queue.BlockedByGroupConcurrency})
	s.wantNextDue(time.Time{}, false, mail)
	waiter := s.parkDue(mail)
	s.ack(ds[1].Receipt)
	waiter.returns(func() { s.ack(ds[0].Receipt) })
	s.takesInTurn(9, "a3")
	s.parkDue(mail).returns(func() { s.configure(mail, queue.Settings{GroupConcurrency: 4}) })
	s.takesInTurn(1, "a4")
	s.configure(mail, queue.Settings{GroupConcurrency: 3})
	s.wantNextDue(time.Time{}, false, mail)
	s.takesInTurn(9, "")
}

func groupLateExtend(s *fixture) {
	s.configure(mail, queue.Settings{GroupConcurrency: 1})
	s.putGrouped("a1 a2")
	late := s.take(mail, "a1").Receipt
	s.Advance(minute)
	s.reapOne()
	other := s.load(mail, "a2").Receipt
	s.loses(late, queue.ErrStale, 1, func() error { return errOf(s.Store.Extend(s.ctx, late, minute)) })
	s.ack(other)
	s.extend(late, minute)
}

func groupRate(s *fixture) {
	s.configure(mail, queue.Settings{GroupRate: queue.Rate{Count: 2, Per: minute}})
	s.putGrouped("a1 a2 a3 a4 a5")
	refill := s.Now().Add(minute)
	s.takesInTurn(1, "a1")
	s.Advance(minute / 2)
	s.putGrouped("b1 x1 x2 x3")
	s.takesInTurn(9, "a2 b1 x1 x2 x3")
	s.wantBlocker(mail, "a3", queue.Blocker{Reason: queue.BlockedByGroupRate, Until: refill})
	s.wantNextDue(refill, false, mail)
	before := s.snapshot()
	s.takes(mail, 9, "")
	s.unchanged(before)
	s.parkDue(mail).returns(func() { s.Advance(minute / 2) })
	s.takesInTurn(9, "a3")
	s.parkDue(mail).returns(func() { s.configure(mail, queue.Settings{}) })
	s.takesInTurn(9, "a4 a5")
}

func groupPause(s *fixture) {
	s.pauseGroup("a", minute) // before its first message
	s.pauseGroup("a", time.Second)
	s.pauseGroup("b", 0)
	s.pauseGroup("b", time.Second)
	until := s.Now().Add(minute)
	s.wantGroups(queue.GroupStatus{Name: "a", Paused: true, PausedUntil: until}, queue.GroupStatus{Name: "b", Paused: true})
	s.wantNextDue(time.Time{}, false, mail)
	s.putGrouped("a1 b1 c1")
	s.putGrouped("b2", s.after(time.Second))
	s.resume(mail) // only the queue itself
	s.takesInTurn(9, "c1")
	equal(s, "the queue is paused", s.status(mail).Paused, false)
	s.wantBlocker(mail, "a1", queue.Blocker{Reason: queue.BlockedByGroupPause, Until: until})
	s.wantBlocker(mail, "b1", queue.Blocker{Reason: queue.BlockedByGroupPause})
	s.Advance(time.Second)
	s.wantNextDue(until, false, mail)
	s.parkDue(mail).returns(func() { s.Advance(minute - time.Second) })
	s.takesInTurn(9, "a1")
	s.parkDue(mail).returns(func() { s.resumeGroup("b") })
	s.takesInTurn(9, "b1 b2")
}

func groupExpiry(s *fixture) {
	s.pauseGroup("a", 0)
	s.putGrouped("a1", key("k"), func(m *queue.Message) { m.TTL = minute })
	s.putGrouped("b1", key("k"))
	s.parkDue(mail).returns(func() { s.Advance(minute) })
	s.takesInTurn(9, "b1")
	s.wantGroups(queue.GroupStatus{Name: "a", Paused: true}, queue.GroupStatus{Name: "b", Processing: 1})
}

func groupExtremeTimes(s *fixture) {
	s.configure(mail, queue.Settings{GroupRate: queue.Rate{Count: 1, Per: rules.MaxLease}})
	s.putGrouped("a1 a2 b1")
	s.putGrouped("c1", ttl(time.Nanosecond))
	s.must(s.Store.Pause(s.ctx, mail, queue.PauseOptions{For: time.Nanosecond}))
	s.pauseGroup("a", time.Nanosecond)
	s.pauseGroup("b", rules.MaxLease)
	s.Advance(time.Millisecond)
	s.takes(mail, 9, "a1")
	s.wantExpired(mail, 1)
	s.wantNextDue(s.Now().Add(rules.MaxLease-time.Millisecond), false, mail)
}

// manyGroups is more than one step of a change of settings, a reap or a deletion
// handles.
const manyGroups = 520

// pauseMany pauses manyGroups groups, named by number.
func (s *fixture) pauseMany(length time.Duration) {
	s.Helper()
	var changes []queue.Change
	for i := range manyGroups {
		changes = append(changes, queue.PauseChange{Queue: mail, Options: queue.PauseOptions{Group: fmt.Sprint(i), For: length}})
	}
	s.update(changes...)
}

func groupsMany(s *fixture) {
	var batch []queue.Message
	for i := range 2 * manyGroups {
		batch = append(batch, message(fmt.Sprint(i), group(fmt.Sprint(i%manyGroups))))
	}
	s.enqueueBatch(mail, batch...)
	s.pauseMany(minute)
	s.configure(mail, queue.Settings{GroupConcurrency: 1})
	s.Advance(minute)
	s.takesInTurn(2, "0 1")
	equal(s, "claimed", len(s.claim(mail, queue.ClaimOptions{Max: len(batch)})), manyGroups-2)
	s.configure(mail, queue.Settings{GroupConcurrency: 2})
	s.takesInTurn(2, "520 521")
	s.configure(mail, queue.Settings{GroupConcurrency: 1})
	s.wantNextDue(time.Time{}, false, mail)
	s.deleteQueue(mail)
	s.wantGroups()
}
