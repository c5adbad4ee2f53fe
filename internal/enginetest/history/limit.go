package history

import (
	"math"
	"slices"

	"example.com/holdfast/queue"
)

// A claim is a delivery that was made under a rate limit. An engine may count it
// for up to a sixteenth of the period longer, if another claim follows within
// that time. A [Mix] moves the clock in larger steps.
type claim struct {
	queue string
	at    int64
}

func (m *Model) configure(st Step) {
	settings := &m.queue(st.Queue).settings
	changes := func(s queue.Setting) bool { return st.Only == nil || slices.Contains(st.Only, s) }
	if changes(queue.RetentionSetting) {
		settings.Retention = st.Settings.Retention
	}
	if changes(queue.MaxPendingSetting) {
		settings.MaxPending = st.Settings.MaxPending
	}
	if changes(queue.ConcurrencySetting) {
		settings.Concurrency = st.Settings.Concurrency
	}
	if changes(queue.RateSetting) {
		settings.Rate = st.Settings.Rate
		settings.Per = st.Settings.Per
	}
	if changes(queue.GroupConcurrencySetting) {
		settings.GroupConcurrency = st.Settings.GroupConcurrency
	}
	if changes(queue.GroupRateSetting) {
		settings.GroupRate = st.Settings.GroupRate
		settings.GroupPer = st.Settings.GroupPer
	}
	if settings.GroupRate == 0 {
		m.forgetGroupClaims(st.Queue)
	}
	if settings.Rate == 0 {
		m.claims = slices.DeleteFunc(m.claims, func(c claim) bool { return c.queue == st.Queue })
	}
}

// freeSlots returns how many more messages the concurrency limit allows.
func (m *Model) freeSlots(name string) int {
	limit := m.queue(name).settings.Concurrency
	if limit == 0 {
		return math.MaxInt
	}
	return limit - len(m.all(func(x *message) bool { return x.queue == name && x.phase == leased }))
}

// freeRate returns how many more claims the rate limit allows.
func (m *Model) freeRate(name string) int {
	free := m.queue(name).settings.Rate
	if free == 0 {
		return math.MaxInt
	}
	for _, c := range m.claims {
		if c.queue == name && m.counts(c) {
			free--
		}
	}
	return free
}

func (m *Model) counts(c claim) bool {
	return m.lasts(c.at + m.queue(c.queue).settings.Per.Milliseconds())
}

// countClaim records a claim. Those that have left the period are forgotten, so
// a longer period does not bring them back.
func (m *Model) countClaim(name string) {
	if m.queue(name).settings.Rate == 0 {
		return
	}
	m.claims = slices.DeleteFunc(m.claims, func(c claim) bool {
		left := c.queue == name && !m.counts(c)
		if left {
			m.reach("limit: a claim leaves the rate period")
		}
		return left
	})
	m.claims = append(m.claims, claim{name, m.Now})
}
