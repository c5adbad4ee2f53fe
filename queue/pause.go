package queue

import "time"

// PauseOptions configures Pause.
type PauseOptions struct {
	// Group pauses only the messages of this group. Empty: the whole queue.
	Group string

	// For is the length of the pause, at most 100 years, measured by the store's
	// clock and rounded up to milliseconds. Zero: until Resume.
	//
	// The pause also ends if the clock is set back to before its start by more
	// than this length or three hours, so a wrong clock cannot stop a queue.
	For time.Duration
}

// ResumeOptions configures Resume.
type ResumeOptions struct {
	// Group ends the pause of this group. Empty: the pause of the queue itself.
	Group string
}
