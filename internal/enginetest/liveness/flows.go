package liveness

import (
	"context"
	"errors"

	"example.com/holdfast/queue"
)

// tree returns j and its descendants in the order of Applied.Flow.
func (j *job) tree() []*job {
	list := []*job{j}
	for _, child := range j.children {
		list = append(list, child.tree()...)
	}
	return list
}

func (j *job) flow() queue.Flow {
	f := queue.Flow{Queue: j.queue, Message: j.message, Optional: j.optional}
	for _, child := range j.children {
		f.Children = append(f.Children, child.flow())
	}
	return f
}

// newFlow returns a root with children and perhaps grandchildren.
func (p *producer) newFlow(depth int) *job {
	root := p.job()
	for range 1 + p.r.IntN(2) {
		child := p.job()
		if depth > 1 && p.r.chance(0.2) {
			child = p.newFlow(depth - 1)
		}
		child.parent = root
		child.optional = p.r.chance(0.2)
		child.broken = p.r.chance(0.25)
		child.message.Key = pick(p.r, "", "", "k1")
		root.children = append(root.children, child)
	}
	return root
}

func (p *producer) enqueueFlow() {
	root := p.newFlow(2)
	root.message.Unique = root.name
	if !p.offerFlow(root) {
		return
	}
	p.flows = append(p.flows, root)
	if p.r.chance(0.3) {
		p.cancel(pick(p.r, root.children...))
	}
}

// repeatFlow enqueues a flow again, as a producer does that is unsure whether
// it has done so. Sometimes it cancels the first one beforehand.
func (p *producer) repeatFlow() {
	if len(p.flows) == 0 {
		return
	}
	i := p.r.IntN(len(p.flows))
	first := p.flows[i]
	if p.r.chance(0.3) {
		p.cancel(first)
	}
	again := p.newFlow(1)
	again.queue = first.queue
	again.message.Unique = first.message.Unique
	if !p.offerFlow(again) {
		return
	}
	p.flows[i] = again
	windowEnded := (first.acked || first.maybeAcked) && p.jumpedFar
	if !first.mayVanish && !windowEnded {
		p.violate(ruleRepeated, first.name, "its flow was enqueued again as %s, so its children run twice", again.name)
	}
}

// offerFlow enqueues a flow with Keep, and reports whether it was new.
func (p *producer) offerFlow(root *job) bool {
	root.message.IfExists = queue.Keep
	flow := root.flow()
	var results []queue.Enqueued
	err := p.call(func(ctx context.Context, store queue.Store) error {
		applied, err := store.Update(ctx, flow)
		if err == nil {
			results = applied[0].Flow
		}
		return err
	})
	if failed, ok := errors.AsType[*queue.FailedFlowError](err); ok {
		if first := p.generations[failed.Root.Generation]; first == nil || first.message.Unique != root.message.Unique {
			p.violate(ruleRefused, root.name, "the error names another flow: %v", err)
		}
		return false
	}
	p.checkError(root, err)
	if err != nil {
		return false
	}
	if results[0].Kept {
		p.kept(root, results[0])
		return false
	}
	for i, j := range root.tree() {
		p.accepted(j, results[i].Ref())
	}
	return true
}

// reprocessAll does what `holdfast reprocess --all` does. It leaves out the
// jobs that would only fail again.
func (p *producer) reprocessAll() {
	var page queue.Page
	_ = p.call(func(ctx context.Context, store queue.Store) (err error) { // on an error the page is empty
		page, err = store.List(ctx, "", queue.ListOptions{Namespace: new("")})
		return err
	})
	var refs []queue.Ref
	var jobs []*job
	for _, e := range page.Entries {
		j := p.generations[e.Generation]
		if j == nil {
			continue // a follow-up or tick that no worker has reported
		}
		p.failed(j, e.Error)
		if j.crashes == 0 && !j.oversized {
			refs = append(refs, e.Ref())
			jobs = append(jobs, j)
		}
	}
	for i, j := range jobs {
		err := p.call(func(ctx context.Context, store queue.Store) error {
			_, err := store.Update(ctx, queue.ReprocessChange{Ref: refs[i]})
			return err
		})
		p.note(j.name, "Reprocess returns %v", err)
		for ; err == nil && j != nil; j = j.parent { // a parent may return with its child
			p.owe(j)
		}
	}
}
