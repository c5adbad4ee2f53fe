package history

import (
	"cmp"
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

// Replacing returns the options that replace all of a queue's settings with s.
func Replacing(s queue.Settings) queue.ConfigureOptions {
	return queue.ConfigureOptions{
		Retention: &s.Retention, MaxPending: &s.MaxPending, Concurrency: &s.Concurrency, Rate: &s.Rate,
		GroupConcurrency: &s.GroupConcurrency, GroupRate: &s.GroupRate,
	}
}

func (m *Model) configure(st Step) {
	settings, o := &m.queue(st.Queue).settings, st.Settings
	settings.Retention = *cmp.Or(o.Retention, &settings.Retention)
	settings.MaxPending = *cmp.Or(o.MaxPending, &settings.MaxPending)
	settings.Concurrency = *cmp.Or(o.Concurrency, &settings.Concurrency)
	settings.Rate = *cmp.Or(o.Rate, &settings.Rate)
	settings.GroupConcurrency = *cmp.Or(o.GroupConcurrency, &settings.GroupConcurrency)
	settings.GroupRate = *cmp.Or(o.GroupRate, &settings.GroupRate)
	if settings.GroupRate.Count == 0 {
		m.forgetGroupClaims(st.Queue)
	}
	if settings.Rate.Count == 0 {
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
	free := m.queue(name).settings.Rate.Count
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
	return m.lasts(c.at + m.queue(c.queue).settings.Rate.Per.Milliseconds())
}

// countClaim records a claim. Those that have left the period are forgotten, so
// a longer period does not bring them back.
func (m *Model) countClaim(name string) {
	if m.queue(name).settings.Rate.Count == 0 {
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
