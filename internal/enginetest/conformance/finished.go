package conformance

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"example.com/holdfast/queue"
)

var finishedCases = []testCase{
	{"a message is retained whole", finishedIsWhole},
	{"listed newest first", finishedOrder},
	{"filtered by kind or group", finishedFiltered},
	{"a flow keeps its shape", finishedFlow},
	{"a cancelled flow keeps its shape", finishedCancelledFlow},
	{"forgotten early", finishedForget},
	{"invalid options", finishedInvalid},
}

func ofKind(kind string) messageOption { return func(m *queue.Message) { m.Kind = kind } }

// finished returns the IDs of finished messages, reading one per page.
func (s *fixture) finished(name string, o queue.ListOptions) string {
	s.Helper()
	var all []queue.Entry
	o.Limit = 1
	o.State = cmp.Or(o.State, queue.Finished)
	for more := true; more; more = o.After != "" {
		page, err := s.Store.List(s.ctx, name, o)
		s.must(err)
		all = append(all, page.Entries...)
		o.After = page.Next
	}
	return idsOf(all)
}

func finishedIsWhole(s *fixture) {
	headers := func(m *queue.Message) { m.Headers = map[string]string{"trace": "1"} }
	first := s.put(mail, "a", retain(2*minute), ofKind("welcome"), key("k"), headers, withPayload("1")).Ref()
	s.complete(mail, "a", "")
	s.put(mail, "a", retain(minute), withPayload("2"))
	s.complete(mail, "a", "")
	s.put(mail, "plain")
	s.complete(mail, "plain", "")
	s.must(errOf(s.Store.CollectGarbage(s.ctx)))

	e := s.shown(first)
	equal(s, "message", fmt.Sprintf("%s %s %s %s %v %d", e.State, e.Payload, e.Kind, e.Key, e.Headers, e.Attempts), "completed 1 welcome k map[trace:1] 1")
	s.sameTime("end", e.EndedAt, s.Now())
	equal(s, "last payload", string(s.shown(ref(mail, "a")).Payload), "2")
	equal(s, "finished", s.finished(mail, queue.ListOptions{}), "a a")
	s.is(errOf(s.Store.Show(s.ctx, ref(mail, "plain"))), queue.ErrNotFound)

	s.Advance(minute)
	s.is(errOf(s.Store.Show(s.ctx, ref(mail, "a"))), queue.ErrNotFound)
	equal(s, "finished", s.finished(mail, queue.ListOptions{}), "a")
	s.put(mail, "a", retain(minute)) // replaces an outcome that no sweep has deleted
	s.complete(mail, "a", "")
	s.deleteQueue(mail)
	equal(s, "finished", s.finished("", queue.ListOptions{}), "")
}

func finishedOrder(s *fixture) {
	s.configure(mail, queue.Settings{Retention: time.Hour})
	s.puts(mail, "a", "b", "c", "d", "e")
	s.put(desk, "x")
	start := s.Now()
	s.fail(s.load(mail, "d").Receipt, "no")
	s.Advance(time.Second)
	s.ack(s.load(mail, "b").Receipt)
	s.must(errOf(s.Store.Cancel(s.ctx, ref(mail, "c"))))
	s.Advance(time.Second)
	s.fail(s.load(desk, "x").Receipt, "no")
	s.Advance(time.Second)
	s.fail(s.load(mail, "e").Receipt, "no")
	s.ack(s.load(mail, "a").Receipt)

	for _, c := range []struct {
		name string
		o    queue.ListOptions
		want string
	}{
		{mail, queue.ListOptions{}, "e a c b d"},
		{"", queue.ListOptions{}, "e a x c b d"},
		{"", queue.ListOptions{State: queue.Failed}, "e x d"},
		{mail, queue.ListOptions{State: queue.Completed}, "a b"},
		{"", queue.ListOptions{Since: start.Add(time.Second), Until: start.Add(3 * time.Second)}, "x c b"},
		{mail, queue.ListOptions{Since: start.Add(time.Second + time.Microsecond)}, "e a"},
		{mail, queue.ListOptions{Until: time.UnixMilli(0)}, ""},
	} {
		equal(s, fmt.Sprintf("%q with %+v", c.name, c.o), s.finished(c.name, c.o), c.want)
	}
	s.reprocess("d")
	s.must(s.Store.Purge(s.ctx, ref(mail, "e")))
	equal(s, "after a reprocess and a purge", s.finished(mail, queue.ListOptions{}), "a c b")
}

func finishedFiltered(s *fixture) {
	for i, id := range strings.Fields("a b c d") {
		s.put(mail, id, ofKind(fmt.Sprint("kind", i%2)), group(fmt.Sprint("group", i%2)))
	}
	s.put(mail, "plain")
	s.fail(s.load(mail, "a").Receipt, "no")
	s.fail(s.load(mail, "b").Receipt, "no")
	for o, want := range map[queue.ListOptions]string{
		{Kind: "kind1"}:                  "dbb",
		{Group: "group0"}:                "caa",
		{Group: "group0", Kind: "kind1"}: "",
	} {
		live, named := o, o
		live.State = queue.Live
		named.Namespace = new("")
		got := idsOf(s.page(mail, live).Entries) + idsOf(s.page("", named).Entries) + s.finished(mail, o)
		equal(s, fmt.Sprintf("live, failed and finished with %+v", o), got, want)
	}
}

// retainedFlow enqueues a parent that is retained and two children that are not.
func (s *fixture) retainedFlow() queue.Ref {
	s.Helper()
	es := s.flow(queue.Flow{
		Queue: desk, Message: message("p", retain(minute)),
		Children: []queue.Flow{{Queue: mail, Message: message("a")}, {Queue: mail, Message: message("b", retain(minute))}},
	})
	return es[0].Ref()
}

// wantRetainedChildren checks the children of a parent until its retention ends.
func (s *fixture) wantRetainedChildren(parent queue.Ref, want string) {
	s.Helper()
	s.reap(queue.ReapOptions{})
	children, err := s.Store.Children(s.ctx, parent)
	s.must(err)
	equal(s, "children", fmt.Sprintf("%s %s %s", children[0].State, children[0].Result, children[1].State), want)
	equal(s, "number of children", s.shown(parent).Children, 2)
	equal(s, "parent", s.shown(ref(mail, "b")).Parent, parent)
	s.Advance(minute)
	s.reap(queue.ReapOptions{})
	s.is(errOf(s.Store.Children(s.ctx, parent)), queue.ErrNotFound)
}

func finishedFlow(s *fixture) {
	parent := s.retainedFlow()
	s.complete(mail, "a", "1")
	s.complete(mail, "b", "2")
	s.complete(desk, "p", "")
	s.wantRetainedChildren(parent, "completed 1 completed")
}

func finishedCancelledFlow(s *fixture) {
	parent := s.retainedFlow()
	r := s.take(mail, "a").Receipt
	s.must(errOf(s.Store.Cancel(s.ctx, parent)))
	s.must(errOf(s.Store.Update(s.ctx, queue.AckChange{Receipt: r, Result: []byte("1")})))
	s.wantRetainedChildren(parent, "completed 1 cancelled")
}

func finishedForget(s *fixture) {
	parent := s.retainedFlow()
	s.refusedAt(0, queue.ErrNotFound, queue.ForgetChange{Ref: parent})
	s.fail(s.take(mail, "a").Receipt, "no")
	s.refusedAt(0, queue.ErrNotFound, queue.ForgetChange{Ref: parent})
	s.update(queue.CancelChange{Ref: parent}, queue.ForgetChange{Ref: parent})
	s.wantOutcome(parent, queue.Unknown, "")
	s.reap(queue.ReapOptions{})
	s.wantOutcome(ref(mail, "b"), queue.Cancelled, "cancelled")
	equal(s, "finished", s.finished("", queue.ListOptions{}), "b a")
}

func finishedInvalid(s *fixture) {
	for field, o := range map[string]queue.ListOptions{
		"State": {State: queue.Ready, FailedName: "a"},
		"Group": {Group: "\n"},
		"Kind":  {Kind: "\n"},
		"Since": {Since: time.UnixMilli(-1)},
		"Until": {Since: s.Now(), Until: s.Now().Add(-1)},
	} {
		e, ok := errors.AsType[*queue.FieldError](errOf(s.Store.List(s.ctx, mail, o)))
		equal(s, "an error for "+field, ok && e.Field == field, true)
	}
	s.is(errOf(s.Store.List(s.ctx, mail, queue.ListOptions{State: queue.Finished, After: "1,x,mail"})), queue.ErrInvalid)
	s.is(errOf(s.Store.List(s.ctx, mail, queue.ListOptions{State: queue.Live, Since: s.Now()})), queue.ErrInvalid)
}
