package history

import (
	"cmp"
	"slices"

	"example.com/holdfast/queue"
)

// groupNames are the groups that a [Mix] uses.
var groupNames = []string{"g", "h"}

// A group is also the turn of the messages without one, whose name is empty.
type group struct {
	queue, name string
	paused      bool  // until it is resumed
	pausedUntil int64 // 0: none

	// The latest claims under a rate limit. A [Mix] moves the clock by at least
	// the period, so that earlier ones no longer count.
	claims    int
	claimedAt int64
}

// groupIndex returns the position of a group in m.groups. It adds an unknown one.
func (m *Model) groupIndex(queueName, name string) int {
	i := slices.IndexFunc(m.groups, func(g group) bool { return g.queue == queueName && g.name == name })
	if i < 0 {
		i = len(m.groups)
		m.groups = append(m.groups, group{queue: queueName, name: name})
	}
	return i
}

func (m *Model) group(queueName, name string) *group {
	i := m.groupIndex(queueName, name)
	return &m.groups[i]
}

// turn returns the position of the group of x.
func (m *Model) turn(x *message) int { return m.groupIndex(x.queue, x.group) }

// moveToBack keeps each queue's groups together, so that the state does not
// depend on the order of calls on different queues.
func (m *Model) moveToBack(x *message) {
	i := m.turn(x)
	g := m.groups[i]
	m.groups = append(slices.Delete(m.groups, i, i+1), g)
	slices.SortStableFunc(m.groups, func(a, b group) int { return cmp.Compare(a.queue, b.queue) })
}

func (m *Model) members(queueName, name string) []*message {
	return slices.DeleteFunc(m.live(queueName), func(x *message) bool { return x.group != name })
}

// join is called before x becomes live.
func (m *Model) join(x *message) {
	if len(m.members(x.queue, x.group)) == 0 {
		m.moveToBack(x)
	}
}

// takeTurn is called when x is claimed.
func (m *Model) takeTurn(x *message) {
	m.moveToBack(x)
	if g := m.group(x.queue, x.group); x.group != "" && m.queue(x.queue).settings.GroupRate.Count > 0 {
		g.claims = m.groupClaims(*g) + 1
		g.claimedAt = m.Now
	}
}

// groupClaims returns the claims that count towards the rate of g.
func (m *Model) groupClaims(g group) int {
	if m.past(g.claimedAt + m.queue(g.queue).settings.GroupRate.Per.Milliseconds()) {
		return 0
	}
	return g.claims
}

func (m *Model) forgetGroupClaims(queueName string) {
	for i, g := range m.groups {
		if g.queue == queueName {
			m.groups[i].claims = 0
			m.groups[i].claimedAt = 0
		}
	}
}

func (m *Model) pauseGroup(st Step) {
	switch g := m.group(st.Queue, st.Group); {
	case st.Op == Resume:
		g.paused = false
		g.pausedUntil = 0
	case st.Delay == 0:
		g.paused = true
	default:
		g.pausedUntil = max(g.pausedUntil, m.later(st.Delay))
	}
}

func (m *Model) groupPaused(g group) bool { return g.paused || m.lasts(g.pausedUntil) }

// groupBusy reports whether a group is at its concurrency limit.
func (m *Model) groupBusy(queueName, name string) bool {
	limit := m.queue(queueName).settings.GroupConcurrency
	processing := slices.DeleteFunc(m.members(queueName, name), func(x *message) bool { return x.phase != leased })
	return name != "" && limit > 0 && len(processing) >= limit
}

func (m *Model) groupAtRate(g group) bool {
	rate := m.queue(g.queue).settings.GroupRate.Count
	return rate > 0 && m.groupClaims(g) >= rate
}

// groupHolds reports whether claims skip the ready message x.
func (m *Model) groupHolds(x *message) bool {
	switch g := *m.group(x.queue, x.group); {
	case m.groupPaused(g):
		m.reach("group: a pause holds it back")
	case m.groupBusy(x.queue, x.group):
		m.reach("group: concurrency holds it back")
	case m.groupAtRate(g):
		m.reach("group: the rate holds it back")
	default:
		return false
	}
	return true
}

func (m *Model) listGroups(queueName string) (list []Group) {
	for _, g := range m.groups {
		if g.queue != queueName || g.name == "" {
			continue
		}
		out := Group{Name: g.name, Paused: m.groupPaused(g), Limited: m.groupBusy(g.queue, g.name) || m.groupAtRate(g)}
		for _, x := range m.members(g.queue, g.name) {
			switch m.state(x) {
			case queue.Processing:
				out.Processing++
			case queue.Ready:
				out.Ready++
				out.Pending++
			default:
				out.Pending++
			}
		}
		if out.Pending+out.Processing > 0 || out.Paused {
			list = append(list, out)
		}
	}
	slices.SortFunc(list, func(a, b Group) int { return cmp.Compare(a.Name, b.Name) })
	return list
}
