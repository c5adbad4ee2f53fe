package clock

import "time"

// maxDrift is more than a wall clock drifts between two checks of a waiter.
const maxDrift = time.Second

// A Mark is a reading of a wall clock, kept to find out later whether that clock
// was set.
type Mark struct {
	wall  time.Time
	taken time.Time // for its monotonic reading
}

// NewMark returns a Mark for a clock that shows wall now.
func NewMark(wall time.Time) Mark { return Mark{wall.Round(0), time.Now()} }

// Stepped reports whether the clock, which shows wall now, has moved differently
// from Go's timers since the mark. That happens when it is set in either
// direction, and after a suspend. It is false for the zero Mark.
func (m Mark) Stepped(wall time.Time) bool {
	if m.taken.IsZero() {
		return false
	}
	expected := m.wall.Add(time.Since(m.taken))
	return wall.Sub(expected).Abs() > maxDrift
}
