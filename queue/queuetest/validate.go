package queuetest

import (
	"errors"
	"slices"
	"strings"

	"example.com/holdfast/queue"
)

func updateValidatesChanges(s *fixture) {
	var valid queue.Change = queue.CursorChange{Queue: mail, Cursor: "1"}
	for _, c := range []struct {
		bad  queue.Change
		want error
	}{
		{queue.EnqueueChange{Message: message("a")}, queue.ErrInvalidName},
		{queue.EnqueueChange{Queue: "a", Message: queue.Message{ID: "."}}, queue.ErrInvalidName},
		{queue.ClaimChange{Queue: "a/"}, queue.ErrInvalidName},
		{queue.ClaimChange{Queue: "a", Options: queue.ClaimOptions{Max: -1}}, queue.ErrInvalid},
		{queue.ReleaseChange{Options: queue.ReleaseOptions{Delay: -1}}, queue.ErrInvalid},
		{queue.RetryChange{Options: queue.RetryOptions{Delay: -1}}, queue.ErrInvalid},
		{queue.ExtendChange{Lease: 1}, queue.ErrInvalid},
		{queue.FailChange{Options: queue.FailOptions{As: "a b"}}, queue.ErrInvalidName},
		{queue.LoadChange{Queue: "a/", ID: "b"}, queue.ErrInvalidName},
		{queue.LoadChange{Queue: "a"}, queue.ErrInvalidName},
		{queue.LoadChange{Queue: "a", ID: "b", Options: queue.LoadOptions{Lease: 1}}, queue.ErrInvalid},
		{queue.ReprocessChange{}, queue.ErrInvalidName},
		{queue.ReprocessChange{FailedName: "a", Options: queue.ReprocessOptions{Namespace: "a/"}}, queue.ErrInvalidName},
		{queue.PurgeChange{FailedName: "a/b"}, queue.ErrInvalidName},
		{queue.PurgeChange{FailedName: "a", Options: queue.PurgeOptions{Namespace: ".."}}, queue.ErrInvalidName},
		{queue.CursorChange{Queue: "a//b"}, queue.ErrInvalidName},
		{queue.CursorChange{Queue: "a", Cursor: "\xff"}, queue.ErrInvalid},
		{queue.CursorChange{Queue: "a", Cursor: strings.Repeat("x", queue.MaxCursorBytes+1)}, queue.ErrTooLarge},
		{queue.FlowChange{Flow: node("a", "b", node("a/", "c"))}, queue.ErrInvalidName},
		{queue.CancelChange{Ref: ref("a", "")}, queue.ErrInvalidName},
		{queue.RunNowChange{Ref: queue.Ref{Queue: "a", ID: "b", Generation: "c d"}}, queue.ErrInvalidName},
		{nil, queue.ErrInvalid},
		{&queue.AckChange{}, queue.ErrInvalid}, // a pointer is another type
	} {
		err := s.refuses(c.want, func() error {
			_, err := s.Store.Update(s.ctx, valid, c.bad, valid)
			return err
		})
		if refused, ok := errors.AsType[*queue.UpdateError](err); !ok || refused.Index != 1 {
			s.Errorf("%+v: got %v, want an UpdateError at index 1", c.bad, err)
		}
	}
	changes := slices.Repeat([]queue.Change{valid}, queue.MaxUpdate+1)
	_, err := s.Store.Update(s.ctx, changes...)
	s.is(err, queue.ErrTooLarge)
	s.update(changes[1:]...)
}
