package history

import (
	"cmp"
	"slices"
	"time"

	"example.com/holdfast/queue"
)

// paused reports whether a queue has a pause of either kind.
func (m *Model) paused(name string) bool {
	q := m.queue(name)
	return q.paused || m.lasts(q.pausedUntil)
}

// pausedUntil returns the end of a timed pause that is in force.
func (m *Model) pausedUntil(name string) time.Time {
	if until := m.queue(name).pausedUntil; m.lasts(until) {
		return time.UnixMilli(until)
	}
	return time.Time{}
}

func (m *Model) pause(st Step) {
	q := m.queue(st.Queue)
	switch until := m.later(st.Delay); {
	case until == 0 || q.paused:
		q.paused = true
		q.pausedUntil = 0
	case until < q.pausedUntil:
		m.reach("pause: a longer one stays")
	default:
		q.pausedUntil = until
	}
}

// expiring reports whether x is pending and has a NotAfter.
func (x *message) expiring() bool { return x.live() && x.phase != leased && x.notAfter != 0 }

func (m *Model) late(x *message) bool { return x.notAfter != 0 && m.past(x.notAfter) }

// endLate ends the late messages of all queues, the earliest first.
func (m *Model) endLate() {
	late := m.all(func(x *message) bool { return x.expiring() && m.late(x) })
	slices.SortStableFunc(late, func(a, b *message) int { return cmp.Compare(a.notAfter, b.notAfter) })
	for _, x := range late {
		if x.live() { // or a child has failed it
			m.reach("expiry: a pending message ends")
			m.end(x, expired)
		}
	}
}

// endLateBefore does what comes before a claim from a queue or an enqueue to it.
func (m *Model) endLateBefore(name string) {
	if slices.ContainsFunc(m.live(name), (*message).expiring) {
		m.endLate()
	}
}

// endLateBeforeFlow is endLateBefore for every queue of a flow.
func (m *Model) endLateBeforeFlow(st Step) {
	m.endLateBefore(st.Queue)
	for _, child := range st.Children {
		m.endLateBeforeFlow(child)
	}
}

// endIfLate reports whether x, which was just returned, has ended instead.
func (m *Model) endIfLate(x *message) bool {
	if !m.late(x) {
		return false
	}
	m.reach("expiry: a returned message ends")
	m.end(x, expired)
	return true
}

// admits returns queue.ErrQueueFull unless a queue may get one more message. It
// had before pending ones when the enqueue began.
func (m *Model) admits(name string, before uint64) error {
	limit := uint64(m.queue(name).settings.MaxPending)
	switch now := m.gauges(name).Pending; {
	case limit == 0 || now < limit || now < before:
	case m.uncapped:
		m.reach("cap: a follow-up or tick is exempt")
	default:
		m.reach("cap: an enqueue is refused")
		return queue.ErrQueueFull
	}
	return nil
}
