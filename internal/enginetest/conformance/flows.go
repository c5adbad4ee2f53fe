package conformance

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

var flowCases = []testCase{
	{"a parent runs after its children", flowOrder},
	{"a blocked parent is pending", flowWaiting},
	{"all or nothing", flowAtomic},
	{"a shared key", flowKey},
	{"the outcome of a due child behind its key", flowDueBehindKey},
	{"a reprocessed parent keeps its due time", flowKeepsDueTime},
	{"a failure propagates to ancestors and is reprocessed", flowDeep},
	{"reprocess the last failed child", flowReprocess},
	{"a parent runs without one child", flowWithout},
	{"reprocess an optional child", flowOptional},
	{"the parent's ID or unique key is in use", flowParentTaken},
	{"a failed flow is not repeated", flowFailedRepeat},
	{"another generation does not hide a failed root", flowFailedBehind},
	{"cancel a failed parent", flowCancelFailed},
	{"cancel reaches the descendants", flowCancel},
	{"cancel outlasts the removal of a parent", flowCancelRemoved},
	{"cancel and remove a running parent", flowCancelRunning},
	{"children outlive a removed parent", flowOrphans},
	{"queues that wait for each other are removed", flowMutualRemoval},
}

func node(name, id string, children ...queue.Flow) queue.Flow {
	return queue.Flow{Queue: name, Message: message(id), Children: children}
}

func with(f queue.Flow, o messageOption) queue.Flow {
	o(&f.Message)
	return f
}

func optional(f queue.Flow) queue.Flow {
	f.Optional = true
	return f
}

// chain returns a flow with one message per level. The leaf is mail/a.
func chain(levels int) queue.Flow {
	if levels == 1 {
		return node(mail, "a")
	}
	return node(desk, fmt.Sprint(levels), chain(levels-1))
}

func leaves(name string, n int) []queue.Flow {
	return slices.Repeat([]queue.Flow{optional(node(name, ""))}, n)
}

func (s *fixture) flow(f queue.Flow) []queue.Enqueued {
	s.Helper()
	applied, err := s.Store.Update(s.ctx, f)
	s.must(err)
	return applied[0].Flow
}

func (s *fixture) children(parent queue.Ref, want int) []queue.Outcome {
	s.Helper()
	out, err := s.Store.Children(s.ctx, parent)
	s.must(err)
	equal(s, "children", len(out), want)
	return out
}

func flowOrder(s *fixture) {
	before := s.revision()
	es := s.flow(node(desk, "p", node(spool, "m", node(mail, "a")), node(mail, "b")))
	s.wantStates(es, "blocked blocked ready ready")
	equal(s, "parent", s.entry(mail, "a").Parent, es[1].Ref())
	s.complete(mail, "a", "1")
	s.complete(mail, "b", "2")
	s.isOutcome(s.children(ref(desk, "p"), 2)[0], queue.Ready, "")
	s.takes(desk, 1, "")
	s.complete(spool, "m", "3")
	s.wantGauges(desk, gauges{ready: 1})
	equal(s, "commits", s.revision()-before, 7)

	s.Advance(time.Hour)
	s.reap(queue.ReapOptions{})
	d := s.take(desk, "p")
	out := s.children(es[0].Ref(), 2)
	equal(s, "children", d.Children, 2)
	equal(s, "second child", out[1].Ref, es[3].Ref())
	s.isOutcome(out[0], queue.Completed, "3")
	s.isOutcome(out[1], queue.Completed, "2")
	s.ack(d.Receipt)
	s.is(errOf(s.Store.Children(s.ctx, es[0].Ref())), queue.ErrNotFound)
}

func flowWaiting(s *fixture) {
	later := s.after(time.Hour)
	es := s.flow(with(node(desk, "p", with(node(desk, "m", node(mail, "a")), later)), later))
	s.runNow(desk, "m")
	s.wantGauges(desk, gauges{blocked: 2})
	s.refusedAt(0, queue.ErrWaiting, queue.LoadChange{Queue: desk, ID: "m"})
	s.audit()
	p := s.parkWait(queue.WaitOptions{Queues: []string{desk}, IgnoreScheduled: true})
	s.ack(s.running())
	p.returns(func() { s.complete(desk, "m", "") })
	s.wantStates(es[:1], "scheduled")
}

func flowDueBehindKey(s *fixture) {
	s.put(mail, "first", key("k"))
	es := s.flow(node(desk, "p", with(with(node(mail, "a"), key("k")), s.after(time.Hour))))
	s.Advance(time.Hour)
	s.wantStates(es, "blocked blocked")
	s.isOutcome(s.children(es[0].Ref(), 1)[0], queue.Blocked, "")
}

func flowKeepsDueTime(s *fixture) {
	es := s.flow(with(with(node(desk, "p", node(mail, "a")), key("k")), s.after(time.Hour)))
	s.reprocess(s.fail(s.take(mail, "a").Receipt, "injected error"))
	s.complete(mail, "a", "")
	s.wantStates(es[:1], "scheduled")
	s.put(desk, "later", key("k")) // the parent does not block its key yet
	s.complete(desk, "later", "")
	s.takes(desk, 1, "")
	s.Advance(time.Hour)
	s.take(desk, "p")
}

func flowAtomic(s *fixture) {
	root := s.flow(with(node(desk, "p", node(mail, "a")), unique("u", 0)))[0]
	for _, last := range []queue.Flow{node(mail, "a"), node(spool, "q"), with(node(desk, "c"), unique("u", 0))} {
		s.refusedAt(0, queue.ErrDuplicate, node(spool, "q", node(mail, "b"), last))
	}
	before := s.snapshot()
	if es := s.flow(with(node(desk, "p", node(mail, "b")), ifExists(queue.Keep))); len(es) != 1 || !es[0].Kept || es[0].Ref() != root.Ref() {
		s.Fatalf("got %+v, want only the kept root", es)
	}
	s.unchanged(before)
}

func flowKey(s *fixture) {
	s.flow(with(node(mail, "p", with(node("", "a"), key("k")), node(desk, "b")), key("k"))) // a inherits mail
	s.putKeyed(mail, "k", "x", "y")
	s.audit()
	s.ack(s.running())
	x := s.takes(mail, 3, "x")[0]
	s.complete(desk, "b", "")
	s.takes(mail, 3, "")
	s.ack(x.Receipt)
	s.takes(mail, 3, "p")
}

func flowDeep(s *fixture) {
	s.flow(chain(rules.MaxFlowDepth))
	s.update(queue.FailChange{Receipt: s.running(), Options: queue.FailOptions{As: "3"}}) // an ancestor needs that name
	s.wantGauges(desk, gauges{failed: rules.MaxFlowDepth - 1})
	s.reprocess("3")
	s.wantGauges(desk, gauges{blocked: rules.MaxFlowDepth - 1})
	s.ack(s.running())
	s.takes(desk, 2, "2")
}

// failedFlow returns a parent and three children, of which two have failed.
func (s *fixture) failedFlow() []queue.Enqueued {
	es := s.flow(node(desk, "p", node(mail, "a"), node(mail, "b"), node(mail, "c")))
	s.fail(s.running(), "no")
	s.fail(s.take(mail, "b").Receipt, "no")
	return es
}

func flowReprocess(s *fixture) {
	es := s.failedFlow()
	s.complete(mail, "c", "3")
	s.reprocess("a")
	s.wantStates(es, "failed ready failed unknown")
	s.refusedAt(0, queue.ErrWaiting, queue.ReprocessChange{Ref: ref(desk, "p")})
	s.complete(mail, "a", "1")
	s.reprocess("b")
	s.wantStates(es, "blocked unknown ready unknown")
	s.complete(mail, "b", "2")
	s.fail(s.take(desk, "p").Receipt, "its own failure")
	s.reap(queue.ReapOptions{})
	s.reprocess("p")
	for i, out := range s.children(s.take(desk, "p").Receipt.Ref(), 3) {
		s.isOutcome(out, queue.Completed, fmt.Sprint(i+1))
	}
}

func flowWithout(s *fixture) {
	es := s.failedFlow()
	s.update(queue.PurgeChange{Ref: ref(mail, "a")})
	s.reprocess("b")
	s.wantStates(es, "failed unknown ready ready")
	without := func() {
		s.Helper()
		equal(s, "lost child", s.showFailed("p").LostChild, true)
		s.refusedAt(0, queue.ErrChildLost, queue.ReprocessChange{Ref: ref(desk, "p")})
		s.update(queue.ReprocessChange{Ref: ref(desk, "p"), Options: queue.ReprocessOptions{WithoutChildren: true}})
	}
	without()
	s.fail(s.take(mail, "b").Receipt, "again")
	s.cancel(es[3].Ref(), false)
	s.reprocess("b")
	s.wantStates(es, "failed unknown ready unknown")
	without()
	s.complete(mail, "b", "")
	s.isOutcome(s.children(s.take(desk, "p").Receipt.Ref(), 3)[0], queue.Failed, "no")
}

func flowOptional(s *fixture) {
	es := s.flow(node(desk, "p", optional(node(mail, "a"))))
	s.fail(s.running(), "no")
	s.reprocess("a")
	s.wantStates(es, "blocked ready")
	s.fail(s.running(), "no")
	r := s.take(desk, "p").Receipt
	s.reprocess("a")
	s.release(r, 0)
	s.wantStates(es, "ready ready")
}

func flowParentTaken(s *fixture) {
	es := s.flow(node(spool, "root", with(node(desk, "p", node(mail, "a")), unique("u", 0))))[1:]
	for _, m := range []queue.Message{message("p"), message("x", unique("u", 0))} {
		s.fail(s.running(), "no")
		s.enqueueBatch(desk, m)
		s.take(desk, m.ID)
		s.reprocess("a")
		s.wantStates(es, "failed ready")
		s.clear(desk, true, 1)
		s.reprocess("p")
		s.wantStates(es, "blocked ready")
	}
}

func flowFailedRepeat(s *fixture) {
	s.keepFailedIn(desk, "space")
	byID := with(node(desk, "p", node(mail, "a"), node(mail, "b")), ifExists(queue.Keep))
	byKey := with(byID, unique("u", 0))
	byKey.Message.ID = ""
	for _, f := range []queue.Flow{byKey, byID} {
		for _, end := range []func(queue.Ref){
			func(root queue.Ref) { s.cancel(root, false) },
			func(root queue.Ref) {
				s.update(queue.PurgeChange{Ref: root})
			},
		} {
			root := s.flow(f)[0].Ref()
			s.fail(s.running(), "no")
			s.reprocess("a") // and the root with it
			equal(s, "kept", s.flow(f)[0].Ref(), root)
			s.fail(s.running(), "no")
			s.complete(mail, "b", "")

			err := s.refuses(queue.ErrFlowFailed, func() error { return errOf(s.Store.Update(s.ctx, f)) })
			got, _ := errors.AsType[*queue.FailedFlowError](err)
			equal(s, "error", *got, queue.FailedFlowError{Root: root, FailedName: root.ID, Namespace: "space"})
			equal(s, "duplicate", errors.Is(err, queue.ErrDuplicate), false)
			if f.Message.Unique != "" {
				batch := []queue.Message{message("x", unique("u", 0), ifExists(queue.Replace))}
				s.refuses(queue.ErrFlowFailed, func() error { return errOf(s.Store.EnqueueBatch(s.ctx, desk, batch)) })
			}
			end(root)
			s.update(queue.PurgeChange{Ref: ref(mail, "a")})
		}
	}
}

func flowFailedBehind(s *fixture) {
	f := with(node(desk, "p", node(mail, "a"), node(mail, "b")), ifExists(queue.Keep))
	repeat := func() error { return errOf(s.Store.Update(s.ctx, f)) }
	s.put(desk, "p")
	older := s.take(desk, "p").Receipt
	s.cancel(older.Ref(), true)
	root := s.flow(f)[0].Ref()
	s.fail(s.running(), "no")
	s.complete(mail, "b", "")
	s.refuses(queue.ErrFlowFailed, repeat)
	s.release(older, 0)
	s.refuses(queue.ErrFlowFailed, repeat)
	s.cancel(root, false)
	s.must(repeat())
}

func flowCancelFailed(s *fixture) {
	s.configure(mail, queue.Settings{Retention: minute})
	s.configure(desk, queue.Settings{Retention: minute})
	es := s.flow(node(desk, "p", node(desk, "m", node(mail, "a"), node(mail, "b")), node(mail, "c"), node(mail, "d")))
	s.fail(s.running(), "no")
	s.refuses(queue.ErrNotFound, func() error { return errOf(s.Store.Cancel(s.ctx, es[2].Ref())) })
	s.cancel(es[1].Ref(), false)
	s.wantStates(es, "failed cancelled failed cancelled ready ready")
	s.refusedAt(0, queue.ErrChildLost, queue.ReprocessChange{Ref: ref(desk, "p")})
	r := s.take(mail, "c").Receipt
	s.cancel(ref(desk, "p"), false)
	s.release(r, 0)
	s.wantStates(es, "cancelled cancelled failed cancelled cancelled cancelled")
	s.wantCounters(desk, queue.Counters{Enqueued: 2, Failed: 2, Purged: 2})
}

func flowCancel(s *fixture) {
	s.configure(mail, queue.Settings{Retention: minute})
	f := node(desk, "p", node(mail, "m", node(mail, "a"), node(mail, "b")), node(mail, "c"))
	es := s.flow(f)
	r := s.running()
	s.cancel(es[0].Ref(), false)
	s.wantStates(es[1:], "cancelled processing cancelled cancelled")
	s.release(r, 0)

	es = s.flow(f)
	s.update(queue.CancelChange{Ref: es[1].Ref()})
	s.reap(queue.ReapOptions{})
	s.wantStates(es, "failed cancelled cancelled cancelled ready")

	f = node(desk, "q", node(mail, "n", node(mail, "o", node(mail, "a"), node(mail, "b"))))
	f.Children[0].Optional = true
	es = s.flow(f)
	s.cancel(es[3].Ref(), false)
	s.cancel(es[0].Ref(), false)
	s.wantStates(es[1:], "failed failed cancelled cancelled")
}

// A CancelChange leaves the descendants to the next Reap.
func flowCancelRemoved(s *fixture) {
	for _, remove := range []func(){
		func() { s.deleteQueue(desk) },
		func() { s.deleteQueue(spool) },
		func() { s.clear(desk, false, 0) },
		func() { s.clear(spool, false, 2) },
		func() { s.put(spool, "m", ifExists(queue.Replace)) },
		func() { s.put(spool, "n", ifExists(queue.Replace)) },
		func() { s.fail(s.running(), "no"); s.update(queue.PurgeChange{Ref: ref(spool, "n")}) },
		func() { s.fail(s.running(), "no"); s.deleteQueue(spool) },
	} {
		s.flow(node(desk, "p", node(spool, "m", node(spool, "n", node(mail, "a"), node(mail, "b")))))
		s.update(queue.CancelChange{Ref: ref(desk, "p")})
		remove()
		s.reap(queue.ReapOptions{})
		s.takes(mail, 2, "")
		s.deleteQueue(spool)
		s.deleteQueue(mail)
	}

	s.flow(node(desk, "p", leaves(mail, 510)...)) // more than one step of a removal
	s.update(queue.CancelChange{Ref: ref(desk, "p")})
	s.deleteQueue(desk)
	s.wantGauges(mail, gauges{})
}

func flowCancelRunning(s *fixture) {
	es := s.flow(node(desk, "p", optional(node(spool, "m", node(mail, "a"), node(mail, "b")))))
	s.fail(s.running(), "no")
	s.take(desk, "p")
	s.cancel(es[0].Ref(), true)
	s.clear(desk, true, 1)
	s.reap(queue.ReapOptions{})
	s.takes(mail, 1, "")
}

func flowOrphans(s *fixture) {
	for _, remove := range []func(){
		func() { s.clear(desk, false, 1) },
		func() { s.deleteQueue(desk) },
		func() { s.cancel(s.put(desk, "p", ifExists(queue.Replace)).Ref(), false) },
		func() { s.update(queue.CancelChange{Ref: ref(spool, "b")}, queue.PurgeChange{Ref: ref(desk, "p")}) },
	} {
		s.flow(node(desk, "p", node(mail, "a"), node(spool, "b")))
		remove()
		s.deleteQueue(spool)
		es := s.flow(node(desk, "p", node(mail, "c")))
		s.reap(queue.ReapOptions{})
		s.ack(s.running())
		s.wantStates(es, "blocked ready") // a is not a child of the new p
		s.cancel(es[0].Ref(), false)
	}
}

func flowMutualRemoval(s *fixture) {
	const n = 510 // more than one step of a removal, or one read of Children
	es := s.flow(node(spool, "p", slices.Concat(leaves(mail, n), leaves(desk, n))...))
	s.flow(node(spool, "q", node(mail, "a", node(desk, "a")), node(desk, "b", node(mail, "b"))))
	s.allSucceed(2, func(i int) error {
		if i == 0 {
			return errOf(s.Store.DeleteQueue(s.ctx, desk))
		}
		return errOf(s.Store.Clear(s.ctx, mail, queue.ClearOptions{}))
	})
	s.wantGauges(spool, gauges{ready: 1, failed: 1})
	equal(s, "unacked", s.status(mail).Unacked()+s.status(desk).Unacked(), 0)
	for i, out := range s.children(es[0].Ref(), 2*n) {
		equal(s, "child", out.Ref, es[i+1].Ref())
		s.isOutcome(out, queue.Cancelled, "cleared")
	}
}
