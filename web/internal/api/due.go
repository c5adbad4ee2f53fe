//go:build unix

package api

import (
	"cmp"
	"context"
	"slices"
)

type waitDueIn struct {
	Queues []string `json:"queues" required:"true" doc:"from 1 to 10,000 names"`
	WaitMS int64    `json:"wait_ms" doc:"how long to wait; the default and maximum are 25,000"`
}

type waitDueOut struct {
	Due []string `json:"due" doc:"empty if the wait timed out or another worker was faster; a claim may still find nothing"`
}

// maxWaitQueues limits the work that one waiting request causes at each commit.
const maxWaitQueues = 10000

// waitDue is a POST because its list of queues may not fit in a URL.
func waitDue(ctx context.Context, s *Server, in waitDueIn) (waitDueOut, error) {
	none := waitDueOut{[]string{}}
	if err := checkRange("the number of queues", len(in.Queues), 1, maxWaitQueues); err != nil {
		return none, err
	}
	waits, done, err := s.waitContext(ctx, cmp.Or(in.WaitMS, maxWait.Milliseconds()))
	if err != nil {
		return none, err
	}
	defer done()

	// Look before taking a wait slot, so that a client can poll when none is free.
	due, err := s.dueQueues(ctx, in.Queues)
	if err != nil || len(due) > 0 {
		return waitDueOut{due}, err
	}
	if err := s.takeWaitSlot(); err != nil {
		return none, err
	}
	defer func() { <-s.waits }()
	if err := s.Store.WaitDue(waits, in.Queues...); err != nil {
		if waits.Err() == nil || ctx.Err() != nil {
			return none, err
		}
		return none, nil // the wait timed out
	}
	due, err = s.dueQueues(ctx, in.Queues)
	return waitDueOut{due}, err
}

// dueQueues returns those of the queues that have a message to claim. It halves
// the list, because usually only one of many has.
func (s *Server) dueQueues(ctx context.Context, names []string) ([]string, error) {
	due, err := s.Store.NextDue(ctx, names...)
	if err != nil || !due.Ready {
		return []string{}, err
	}
	if len(names) == 1 {
		return slices.Clone(names), nil
	}
	half := len(names) / 2
	first, err := s.dueQueues(ctx, names[:half])
	if err != nil {
		return nil, err
	}
	second, err := s.dueQueues(ctx, names[half:])
	return append(first, second...), err
}
