package worker

import (
	"errors"
	"fmt"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

func checkFollowUps(changes []queue.Change) error {
	if n := countFollowUps(changes); n > rules.MaxFollowUps {
		return fmt.Errorf("OnAck: %d changes, at most %d are allowed: %w", n, rules.MaxFollowUps, queue.ErrInvalid)
	}
	for i, c := range changes {
		switch c.(type) {
		case queue.EnqueueChange, queue.Flow, queue.CursorChange:
		default:
			return fmt.Errorf("OnAck: change %d is a %T, must be a queue.EnqueueChange, queue.Flow or queue.CursorChange: %w", i, c, queue.ErrInvalid)
		}
	}
	return nil
}

func countFollowUps(changes []queue.Change) int {
	n := len(changes)
	for _, c := range changes {
		if c, ok := c.(queue.Flow); ok {
			n += descendants(c)
		}
	}
	return n
}

func descendants(f queue.Flow) int {
	n := len(f.Children)
	for _, child := range f.Children {
		n += descendants(child)
	}
	return n
}

// full handles a settlement whose added data does not fit. Only this
// message waits, because settling others may free space. The wait is limited,
// because freeing space may also need its slot.
func (s *settler) full(m *claim, err error) {
	tries := s.o.StoreFailures
	if tries < 0 {
		tries = rules.DefaultStoreFailures
	}
	if s.shutdown.phase != releasing && m.tries+1 < tries {
		s.retrySettling(m, err)
		return
	}
	v := verdict{action: ActionSnooze, least: longestPause, most: longestPause, cause: rules.CutError(err.Error()), err: err}
	if s.shutdown.phase != running {
		v.action = ActionRelease
		v.least = 0
		v.most = 0
	}
	m.settleAs(v, s.o.Random)
}

// refuseFollowUp handles the refusal of m's follow-up at index.
func (s *settler) refuseFollowUp(m *claim, index int, err error) {
	switch {
	case errors.Is(err, queue.ErrClosed) || needsOperator(err):
		m.err = err
		s.failures.record(OpSettle, &s.backoff, err)
	case errors.Is(err, queue.ErrFull):
		s.full(m, err)
	default:
		s.failAttempt(m, fmt.Errorf("follow-ups: %w", &queue.UpdateError{Index: index, Err: err}))
	}
}

// failAttempt replaces a settlement that the store has refused with a failure.
func (s *settler) failAttempt(m *claim, err error) {
	m.uncertain = false // an earlier try would have been refused too
	v := failed(err, err.Error(), m.source.o.Retry, failuresOf(&m.d, m.advanced.Load()))
	if a := directiveIn(err); a != nil {
		v = a.verdict(v)
	}
	m.settleAs(v.capped(), s.o.Random)
}
