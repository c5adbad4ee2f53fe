package worker

import (
	"sync"

	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

// attachments holds what a handler wants committed with its ack: the follow-ups
// and the result. It is safe for concurrent use.
type attachments struct {
	mu        sync.Mutex
	followUps []queue.Change
	result    []byte
	invalid   error // why the last result was refused
	edits     int
}

func (a *attachments) addFollowUps(changes []queue.Change) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, c := range changes {
		a.followUps = append(a.followUps, validate.Dereference(c))
	}
	a.edits += len(changes)
}

// takeFollowUps removes and returns the follow-ups.
func (a *attachments) takeFollowUps() []queue.Change {
	a.mu.Lock()
	defer a.mu.Unlock()
	changes := a.followUps
	a.followUps = nil
	return changes
}

// mark returns a function that drops the follow-ups added from now on.
func (a *attachments) mark() (rewind func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	before := len(a.followUps)
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.followUps = a.followUps[:min(before, len(a.followUps))]
	}
}

// setResult records an encoded result, or why it is invalid.
func (a *attachments) setResult(result []byte, invalid error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.result = result
	a.invalid = invalid
	a.edits++
}

// lastResult returns the arguments of the last setResult.
func (a *attachments) lastResult() (result []byte, invalid error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.result, a.invalid
}

// version returns a number that grows whenever a follow-up or a result is
// attached.
func (a *attachments) version() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.edits
}
