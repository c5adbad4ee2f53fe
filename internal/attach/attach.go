// Package attach holds what a handler attaches to a queue.Delivery, so that the
// worker can read it although package queue does not export it.
//
// Package queue imports this package. The type parameters C and O therefore
// stand for queue.Change and queue.Outcome.
package attach

import (
	"context"
	"sync"
)

// Slot is embedded in queue.Delivery.
type Slot[C, O any] struct{ state *State[C, O] }

func (s *Slot[C, O]) slot() *Slot[C, O] { return s }

// Delivery is implemented by *queue.Delivery.
type Delivery[C, O any] interface{ slot() *Slot[C, O] }

// State is shared by the copies of a delivery, so that middleware can pass a
// copy to the next handler without losing what that handler attaches.
type State[C, O any] struct {
	Children func(context.Context) ([]O, error) // nil without a worker
	Progress func([]byte)                       // nil without a worker

	mu        sync.Mutex
	changes   []C
	result    []byte
	resultErr error
	edits     int
}

// Bind prepares d for a handler, with nothing attached.
func Bind[C, O any](d Delivery[C, O], children func(context.Context) ([]O, error), progress func([]byte)) {
	d.slot().state = &State[C, O]{Children: children, Progress: progress}
}

// Of returns the state of d, which it creates if d is not bound.
func Of[C, O any](d Delivery[C, O]) *State[C, O] {
	s := d.slot()
	if s.state == nil {
		s.state = &State[C, O]{}
	}
	return s.state
}

// Add appends follow-ups.
func (s *State[C, O]) Add(changes ...C) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.changes = append(s.changes, changes...)
	s.edits += len(changes)
}

// Edits returns a number that grows whenever a follow-up or a result is attached.
func (s *State[C, O]) Edits() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.edits
}

// Len returns the number of follow-ups.
func (s *State[C, O]) Len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.changes)
}

// Truncate drops all but the first n follow-ups.
func (s *State[C, O]) Truncate(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.changes = s.changes[:min(n, len(s.changes))]
}

// TakeFollowUps removes and returns the follow-ups.
func (s *State[C, O]) TakeFollowUps() []C {
	s.mu.Lock()
	defer s.mu.Unlock()
	changes := s.changes
	s.changes = nil
	return changes
}

// SetResult records an encoded result, or why it is invalid.
func (s *State[C, O]) SetResult(result []byte, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.result = result
	s.resultErr = err
	s.edits++
}

// Result returns the arguments of the last SetResult.
func (s *State[C, O]) Result() ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.result, s.resultErr
}
