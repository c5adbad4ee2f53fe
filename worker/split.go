package worker

import (
	"errors"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// maxBatchBytes limits the follow-ups and results of a batch with several
// messages. It is well below what any engine accepts in one call.
const maxBatchBytes = 16 << 20

// fitting returns the longest prefix of ready that one commit should settle,
// leaving space for the claims. It marks the other messages as deferred.
func fitting(ready []*claim) []*claim {
	changes := 0
	bytes := 0
	for i, m := range ready {
		changes += 1 + countFollowUps(m.verdict.followUps)
		if m.verdict.checkpoint != nil {
			changes++
		}
		bytes += m.verdict.size()
		fits := changes <= rules.MaxUpdate-rules.MaxConcurrency && bytes <= maxBatchBytes
		if i == 0 && changes > rules.MaxUpdate-rules.MaxConcurrency {
			m.separate = true // its follow-ups leave no space for the claims
		}
		if i > 0 && (!fits || m.separate || ready[0].separate) {
			for _, later := range ready[i:] {
				later.deferred = true
			}
			return ready[:i]
		}
	}
	return ready
}

// split handles a refusal that may be due to the size of the batch, and reports
// whether the next tries will be smaller. No message is blamed for such a
// refusal until it has had a commit to itself.
func (p *planner) split(b *batch, err error) bool {
	tooLarge := refusedAs(err, queue.ErrTooLarge)
	if len(b.ready) == 0 {
		claims := 0
		for _, s := range b.shares {
			claims += s.n
		}
		if !tooLarge || claims == 1 {
			return false
		}
		p.claimLimit = claims / 2
		return true
	}
	if len(b.ready) == 1 && len(b.shares) == 0 {
		return false
	}
	smaller := false
	for _, m := range b.ready {
		// Plain settlements need the least space if they stay together.
		if tooLarge || refusedAs(err, queue.ErrFull) && m.verdict.addsData() {
			m.separate = true
			smaller = true
		}
	}
	return smaller
}

// raiseClaimLimit undoes one reduction by split, after a successful claim.
func (p *planner) raiseClaimLimit() { p.claimLimit = min(2*p.claimLimit, p.o.Concurrency) }

// refusedAs reports whether err matches target and nothing was committed.
func refusedAs(err, target error) bool {
	return errors.Is(err, target) && !errors.Is(err, queue.ErrUncertain)
}

// addsData reports whether the settlement stores follow-ups, a result or a
// checkpoint.
func (v verdict) addsData() bool {
	return len(v.followUps) > 0 || len(v.result) > 0 || len(v.checkpoint) > 0
}

// size returns about how many bytes the settlement stores.
func (v verdict) size() int {
	n := len(v.result) + len(v.checkpoint)
	for _, c := range v.followUps {
		switch c := c.(type) {
		case queue.EnqueueChange:
			n += flowSize(queue.Flow{Message: c.Message})
		case queue.Flow:
			n += flowSize(c)
		}
	}
	return n
}

func flowSize(f queue.Flow) int {
	n := len(f.Message.Payload)
	for name, value := range f.Message.Headers {
		n += len(name) + len(value)
	}
	for _, child := range f.Children {
		n += flowSize(child)
	}
	return n
}
