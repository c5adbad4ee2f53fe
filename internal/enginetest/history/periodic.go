package history

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"example.com/holdfast/queue"
)

// A schedule is a periodic message.
type schedule struct {
	Periodic
	queue    string
	previous place // the message that the last tick enqueued or kept
}

// findSchedule searches m.schedules like slices.BinarySearch.
func (m *Model) findSchedule(st Step) (int, bool) {
	return slices.BinarySearchFunc(m.schedules, st, func(s schedule, st Step) int {
		return cmp.Or(cmp.Compare(s.queue, st.Queue), cmp.Compare(s.Name, st.Schedule.Name))
	})
}

func (m *Model) schedulesOf(name string) (list []Periodic) {
	for _, s := range m.schedules {
		if s.queue == name {
			s.LastState = m.lastState(s)
			list = append(list, s.Periodic)
		}
	}
	return list
}

// lastState returns the state of the latest message of s, or "" if it has none.
func (m *Model) lastState(s schedule) queue.State {
	if s.LastID == "" {
		return ""
	}
	if x := m.at(s.previous); x != nil && m.known(x) {
		return m.fate(x, Fate{}).State
	}
	return queue.Unknown
}

// tickAfter returns the next tick after the time of a tick or of SetPeriodic.
func (s Schedule) tickAfter(at int64) int64 {
	if s.Every != 0 {
		return at + s.Every.Milliseconds()
	}
	period := int64(s.Minutes) * time.Minute.Milliseconds()
	return (at/period + 1) * period
}

func (m *Model) setPeriodic(st Step) Result {
	i, found := m.findSchedule(st)
	if !found {
		m.schedules = slices.Insert(m.schedules, i, schedule{queue: st.Queue})
	}
	s := &m.schedules[i]
	if s.Every == st.Schedule.Every && s.Minutes == st.Schedule.Minutes {
		m.reach("periodic: the same timing keeps the next tick")
	} else {
		s.Next = st.Schedule.tickAfter(m.Now)
	}
	s.Schedule = st.Schedule
	return Result{Until: s.Next}
}

func (m *Model) runPeriodic(st Step, got *Result) (want Result) {
	i, found := m.findSchedule(st)
	if !found {
		return refused(queue.ErrNotFound)
	}
	s := &m.schedules[i]
	x, kept := m.enqueuePeriodic(s, fmt.Sprintf("%s-manual-%d", s.Name, m.Now))
	if !kept {
		m.reach("periodic: a run by hand adds a message")
	}
	m.accept(&want, x, kept, got)
	return want
}

func (m *Model) deletePeriodic(st Step) Result {
	i, found := m.findSchedule(st)
	if !found {
		return refused(queue.ErrNotFound)
	}
	m.schedules = slices.Delete(m.schedules, i, i+1)
	return Result{}
}

// claimFiresTicks reports whether st gets as far as a claim on a queue that has
// a periodic message. The ticks stay fired if an update is refused after that.
func (m *Model) claimFiresTicks(st Step) bool {
	fires := func(c Step) bool { return c.Op == Claim && m.schedulesOf(c.Queue) != nil }
	i := slices.IndexFunc(st.Changes, fires)
	if i < 0 {
		return fires(st)
	}
	return m.Clone().update(Step{Changes: st.Changes[:i]}, &Result{}).Refused == ""
}

// fireTicks fires the due ticks of all queues, the earliest first.
func (m *Model) fireTicks() {
	var due []*schedule
	for i := range m.schedules {
		if m.past(m.schedules[i].Next) {
			due = append(due, &m.schedules[i])
		}
	}
	slices.SortStableFunc(due, func(a, b *schedule) int { return cmp.Compare(a.Next, b.Next) })
	for _, s := range due {
		m.fire(s)
	}
}

// fire enqueues at most one message for the due ticks of s.
func (m *Model) fire(s *schedule) {
	var ticks []int64
	for ; m.past(s.Next); s.Next = s.tickAfter(s.Next) {
		if !s.SkipMissed || m.Now-s.Next <= time.Minute.Milliseconds() {
			ticks = append(ticks, s.Next)
		}
	}
	if s.SkipMissed && len(ticks) != 1 {
		m.reach("periodic: missed ticks are dropped")
		return
	}
	_, kept := m.enqueuePeriodic(s, s.Name+time.UnixMilli(ticks[0]).UTC().Format("-20060102T150405Z"))
	if kept {
		s.Skipped++
	} else if len(ticks) > 1 {
		m.reach("periodic: several ticks enqueue one message")
	}
}

// enqueuePeriodic adds the message of s, or returns the one that it is skipped for.
func (m *Model) enqueuePeriodic(s *schedule, id string) (_ *message, kept bool) {
	previous := m.at(s.previous)
	if previous != nil && !m.late(previous) && slices.Contains([]phase{pending, released, unhandled}, previous.phase) {
		switch {
		case s.KeepAll:
			m.reach("periodic: KeepAll adds to an unclaimed tick")
		case previous.sleeps:
			m.reach("periodic: a sleep skips no tick")
		default:
			m.reach("periodic: a tick is skipped while the previous one waits")
			return previous, true
		}
	}
	x := &message{place: place{queue: s.queue}, id: cmp.Or(s.ID, id), key: s.Key, priority: s.Priority, content: Content{Source: s.Name}}
	x.notAfter = m.later(s.TTL)
	m.uncapped = true
	x, kept, _ = m.add(x, queue.Keep) // only a unique key or a flow can be refused
	m.uncapped = false
	if kept {
		m.reach("periodic: a tick is skipped while its fixed ID is live")
	}
	s.previous = x.place
	s.LastID = x.id
	s.LastRun = x.enqueuedAt
	return x, kept
}
