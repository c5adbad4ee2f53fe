package queue

import "time"

// A GroupStatus describes one group of a queue; see [Message.Group].
type GroupStatus struct {
	Name string

	Pending    uint64 // ready, scheduled and blocked
	Ready      uint64 // pending and due, even if the group is paused or limited
	Processing uint64

	Paused      bool
	PausedUntil time.Time // when the pause ends by itself; zero: not paused, or until Resume

	// Limited is true while the group is at its concurrency or rate limit.
	Limited      bool
	LimitedUntil time.Time // when the rate allows a claim; zero: not limited, or by concurrency
}

// ListGroupsOptions configures ListGroups.
type ListGroupsOptions struct {
	After string // Next of the previous page, which is a group's name. Empty: the first page
	Limit int    // groups per page, at most 10,000. Zero: 100
}

// A GroupPage is a part of a queue's groups, from one snapshot.
type GroupPage struct {
	Groups []GroupStatus
	Next   string // pass as After for the next page. Empty: this was the last
}
