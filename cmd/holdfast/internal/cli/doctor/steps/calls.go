package steps

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	"example.com/holdfast/queue"
)

func enqueueOne(s *State, _ *rand.Rand) step {
	id, body := s.fresh(0)
	return step{"enqueue " + id, func(after *State) {
		after.bodies++
		after.enqueue(id, body)
	}, func(ctx context.Context, q queue.Store, _ *State) error {
		_, err := q.Enqueue(ctx, Queue, queue.Message{ID: id, Payload: payload(s.Seed, body)})
		return err
	}}
}

func enqueueSome(s *State, _ *rand.Rand) step {
	const n = 3
	first, _ := s.fresh(0)
	return step{"enqueue three from " + first, func(after *State) {
		for i := range uint64(n) {
			id, body := s.fresh(i)
			after.enqueue(id, body)
		}
		after.bodies += n
	}, func(ctx context.Context, q queue.Store, _ *State) error {
		var ms []queue.Message
		for i := range uint64(n) {
			id, body := s.fresh(i)
			ms = append(ms, queue.Message{ID: id, Payload: payload(s.Seed, body)})
		}
		_, err := q.EnqueueBatch(ctx, Queue, ms)
		return err
	}}
}

func replaceOne(s *State, r *rand.Rand) step {
	id := s.pick(r, func(m message) bool { return !m.leased && !m.returned })
	_, body := s.fresh(0)
	return step{"replace " + id, func(after *State) {
		after.bodies++
		after.supersede(id, body)
	}, func(ctx context.Context, q queue.Store, _ *State) error {
		_, err := q.Enqueue(ctx, Queue, queue.Message{ID: id, Payload: payload(s.Seed, body), IfExists: queue.Replace})
		return err
	}}
}

func claimSome(_ *State, r *rand.Rand) step {
	n := 1 + r.IntN(2)
	var want []string
	return step{fmt.Sprintf("claim %d", n), func(after *State) {
		want = after.claim(n)
	}, func(ctx context.Context, q queue.Store, after *State) error {
		got, err := q.Claim(ctx, Queue, claiming(n))
		if err != nil {
			return err
		}
		return after.claimed(got, want)
	}}
}

// claimed compares the result of a claim with the prediction.
func (s *State) claimed(got queue.Claimed, want []string) error {
	var ids []string
	for _, d := range got.Deliveries {
		ids = append(ids, d.Receipt.ID)
		if i := s.find(d.Receipt.ID); i >= 0 && string(d.Payload) != string(payload(s.Seed, s.live[i].body)) {
			return fmt.Errorf("%s has the wrong payload: %w", d.Receipt.ID, ErrDiverged)
		}
	}
	if !slices.Equal(ids, want) || len(got.Damaged) > 0 {
		return fmt.Errorf("claimed %v and %d damaged messages, want %v: %w", ids, len(got.Damaged), want, ErrDiverged)
	}
	return nil
}

// settle builds a step from a call that takes a receipt.
func settle(name, id string, apply func(*State), call func(context.Context, queue.Store, queue.Receipt) error) step {
	return step{name + " " + id, apply, func(ctx context.Context, q queue.Store, _ *State) error {
		r, err := receiptOf(ctx, q, id)
		if err != nil {
			return err
		}
		return call(ctx, q, r)
	}}
}

// receiptOf reads a receipt from the store, because the process that claimed
// the message may have been killed.
func receiptOf(ctx context.Context, q queue.Store, id string) (queue.Receipt, error) {
	page, err := q.List(ctx, Queue, queue.ListOptions{State: queue.Live, ID: id})
	if err != nil {
		return queue.Receipt{}, err
	}
	for _, e := range page.Entries {
		if e.State == queue.Processing {
			return e.Receipt, nil
		}
	}
	return queue.Receipt{}, fmt.Errorf("%s is not processing: %w", id, ErrDiverged)
}

func ackOne(s *State, r *rand.Rand) step {
	id := s.pickLeased(r)
	return settle("ack", id, func(after *State) { after.ack(id) },
		func(ctx context.Context, q queue.Store, r queue.Receipt) error { return q.Ack(ctx, r) })
}

// retryOne retries a message, or acks it if it is close to the failure limit.
func retryOne(s *State, r *rand.Rand) step {
	id := s.pickLeased(r)
	if m := s.live[s.find(id)]; m.attempts-m.uncounted >= 10 {
		return ackOne(s, r)
	}
	cause := fmt.Sprintf("retried by step %d", s.Steps+1)
	return settle("retry", id, func(after *State) {
		after.counters.Retried++
		after.requeue(id, 0, cause)
	}, func(ctx context.Context, q queue.Store, r queue.Receipt) error {
		_, err := q.Retry(ctx, r, queue.RetryOptions{Error: cause})
		return err
	})
}

func releaseOne(s *State, r *rand.Rand) step {
	id := s.pickLeased(r)
	return settle("release", id, func(after *State) {
		after.counters.Released++
		after.requeue(id, 1, "")
	}, func(ctx context.Context, q queue.Store, r queue.Receipt) error {
		return q.Release(ctx, r, queue.ReleaseOptions{})
	})
}

func failOne(s *State, r *rand.Rand) step {
	id := s.pickLeased(r)
	cause := fmt.Sprintf("failed by step %d", s.Steps+1)
	return settle("fail", id, func(after *State) { after.fail(id, cause) },
		func(ctx context.Context, q queue.Store, r queue.Receipt) error {
			_, err := q.Fail(ctx, r, queue.FailOptions{Error: cause})
			return err
		})
}

func reprocessOne(s *State, r *rand.Rand) step {
	id := s.failed[r.IntN(len(s.failed))].id
	return step{"reprocess " + id, func(after *State) { after.reprocess(id) },
		func(ctx context.Context, q queue.Store, _ *State) error {
			return q.Reprocess(ctx, queue.Ref{Queue: Queue, ID: id})
		}}
}

func purgeOne(s *State, r *rand.Rand) step {
	id := s.failed[r.IntN(len(s.failed))].id
	return step{"purge " + id, func(after *State) {
		after.purge(id)
		after.counters.Purged++
	}, func(ctx context.Context, q queue.Store, _ *State) error {
		return q.Purge(ctx, queue.Ref{Queue: Queue, ID: id})
	}}
}

// updateAll settles one message, enqueues another and claims the next, in one commit.
func updateAll(s *State, r *rand.Rand) step {
	old := s.pickLeased(r)
	id, body := s.fresh(0)
	var want []string
	return step{"update: ack " + old + ", enqueue " + id + ", claim 1", func(after *State) {
		after.bodies++
		after.ack(old)
		after.enqueue(id, body)
		want = after.claim(1)
	}, func(ctx context.Context, q queue.Store, after *State) error {
		receipt, err := receiptOf(ctx, q, old)
		if err != nil {
			return err
		}
		got, err := q.Update(ctx, queue.AckChange{Receipt: receipt},
			queue.EnqueueChange{Queue: Queue, Message: queue.Message{ID: id, Payload: payload(s.Seed, body)}},
			queue.ClaimChange{Queue: Queue, Options: claiming(1)})
		if err != nil {
			return err
		}
		return after.claimed(got[2].Claimed, want)
	}}
}
