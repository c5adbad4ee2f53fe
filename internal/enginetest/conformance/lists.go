package conformance

import (
	"fmt"
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

var listCases = []testCase{
	{"by state and key", listFiltered},
	{"in order of delivery, leased messages too", listsOrder},
	{"a page at a time", listsPages},
	{"the default page", listsDefaultPage},
	{"between two pages messages may move", listsMoving},
	{"peek is what a claim would take", listsPeek},
	{"empty results", listsNothing},
	{"a queue without retention says so", listsNoRetention},
	{"results are copies", listsReturnCopies},
	{"refused bounds and names", listsRefused},
}

func (s *fixture) peek(name string, n int) []queue.Entry {
	s.Helper()
	es, err := s.Store.Peek(s.ctx, name, n)
	s.must(err)
	return es
}

func (s *fixture) page(name string, o queue.ListOptions) queue.Page {
	s.Helper()
	p, err := s.Store.List(s.ctx, name, o)
	s.must(err)
	return p
}

func listsOrder(s *fixture) {
	s.puts(mail, "a", "b", "c")
	s.put(mail, "d", s.after(minute))
	ds := s.takes(mail, 2, "a b")
	s.put(mail, "b", ifExists(queue.Replace))
	s.release(ds[0].Receipt, minute)
	s.put(mail, "c", ifExists(queue.Replace))
	p := s.page(mail, queue.ListOptions{})
	equal(s, "listed", idsOf(p.Entries), "a b d b c")
	var states string
	for _, e := range p.Entries {
		states += string(e.State) + " "
		if e.Payload != nil {
			s.Fatalf("List must not return payloads: %s", entryLine(e))
		}
	}
	equal(s, "states", states, "scheduled processing scheduled blocked ready ")
	equal(s, "next page", p.Next, "")
	equal(s, "settled", p.Confirmed, true)
	equal(s, "revision", p.Revision, s.statusOf().Revision)
}

func listsPages(s *fixture) {
	var want []queue.Entry
	for i := range 7 {
		s.put(mail, fmt.Sprint("m", 9-i))
	}
	s.takes(mail, 2, "m9 m8")
	s.put(mail, "m8", ifExists(queue.Replace))
	want = s.page(mail, queue.ListOptions{}).Entries
	for limit := 1; limit <= 9; limit++ {
		var got []queue.Entry
		for after, pages := "", 0; ; pages++ {
			p := s.page(mail, queue.ListOptions{After: after, Limit: limit})
			got = append(got, p.Entries...)
			if len(p.Entries) > limit || pages > 8 {
				s.Fatalf("page %d has %d entries of at most %d", pages, len(p.Entries), limit)
			}
			after = p.Next
			if after == "" {
				break
			}
		}
		equal(s, fmt.Sprint("pages of ", limit), idsOf(got), idsOf(want))
	}
}

func listsDefaultPage(s *fixture) {
	var ms []queue.Message
	for range 101 {
		ms = append(ms, message(""))
	}
	s.enqueueBatch(mail, ms...)
	p := s.page(mail, queue.ListOptions{})
	equal(s, "entries", len(p.Entries), 100)
	p = s.page(mail, queue.ListOptions{After: p.Next})
	equal(s, "entries", len(p.Entries), 1)
	equal(s, "next page", p.Next, "")
}

func listsMoving(s *fixture) {
	s.puts(mail, "a", "b", "c", "d")
	p := s.page(mail, queue.ListOptions{Limit: 2})
	equal(s, "listed", idsOf(p.Entries), "a b")
	for _, d := range s.takes(mail, 3, "a b c") {
		s.ack(d.Receipt) // including the message that the page token refers to
	}
	s.puts(mail, "e")
	p = s.page(mail, queue.ListOptions{After: p.Next, Limit: 2})
	equal(s, "listed", idsOf(p.Entries), "d e")

	for _, id := range []string{"a", "b", "c"} {
		s.failIn(spool, id)
	}
	list := func(after string) queue.Page {
		p, err := s.Store.List(s.ctx, "", queue.ListOptions{Namespace: new(""), After: after, Limit: 1})
		s.must(err)
		return p
	}
	p = list("")
	s.must(s.Store.Purge(s.ctx, ref(spool, "a")))
	equal(s, "listed", idsOf(list(p.Next).Entries), "b")
}

func listsPeek(s *fixture) {
	s.put(mail, "a", s.after(minute))
	s.putKeyed(mail, "k", "b", "c")
	s.puts(mail, "d", "e", "f")
	s.take(mail, "b")
	s.put(mail, "e", ifExists(queue.Replace))
	for n, want := range []string{1: "d", 2: "d f", 3: "d f e", rules.MaxClaim: "d f e"} {
		if want != "" {
			es := s.peek(mail, n)
			equal(s, "peeked", idsOf(es), want)
			equal(s, "payload", string(es[0].Payload), string(payloadOf("d")))
			equal(s, "state", es[0].State, queue.Ready)
		}
	}
	s.takes(mail, 10, "d f e")
}

func listsNothing(s *fixture) {
	equal(s, "peeked", len(s.peek("unknown", 5)), 0)
	p := s.page("unknown", queue.ListOptions{})
	equal(s, "listed", len(p.Entries), 0)
	equal(s, "next page", p.Next, "")
	f, err := s.Store.List(s.ctx, "unknown", queue.ListOptions{Namespace: new("")})
	s.must(err)
	equal(s, "failed", len(f.Entries), 0)
	_, err = s.Store.Show(s.ctx, ref("unknown", "a"))
	s.is(err, queue.ErrNotFound)
	equal(s, "named", len(s.page("", queue.ListOptions{FailedName: "unknown"}).Entries), 0)
}

func listsNoRetention(s *fixture) {
	s.put(mail, "a")
	s.complete(mail, "a", "")
	explained := func() [3]bool {
		const remedy = "retention=24h"
		err := errOf(s.Store.Show(s.ctx, ref(mail, "a")))
		s.is(err, queue.ErrNotFound)
		return [3]bool{
			strings.Contains(err.Error(), remedy),
			strings.Contains(s.page(mail, queue.ListOptions{State: queue.Completed}).Hint, remedy),
			strings.Contains(s.page("", queue.ListOptions{State: queue.Finished}).Hint, remedy),
		}
	}
	equal(s, "without retention", explained(), [3]bool{true, true, true})
	equal(s, "hint for failed messages", s.page(mail, queue.ListOptions{State: queue.Failed}).Hint, "")
	s.configure(mail, queue.Settings{Retention: minute})
	equal(s, "with retention", explained(), [3]bool{})
}

func listsReturnCopies(s *fixture) {
	s.put(mail, "a", withPayload(`"before"`))
	s.put(mail, "b", withPayload(`"before"`))
	s.fail(s.take(mail, "a").Receipt, "no")
	for range 2 {
		for _, es := range [][]queue.Entry{s.peek(mail, 1), s.show(mail, "b", 1), {s.showFailed("a")}} {
			equal(s, "payload", string(es[0].Payload), `"before"`)
			copy(es[0].Payload, "xxxxxxxx")
		}
	}
	equal(s, "payload", string(s.take(mail, "b").Payload), `"before"`)
}

func listsRefused(s *fixture) {
	for _, n := range []int{-1, 0, rules.MaxClaim + 1} {
		_, err := s.Store.Peek(s.ctx, mail, n)
		s.is(err, queue.ErrInvalid)
	}
	for _, limit := range []int{-1, rules.MaxClaim + 1} {
		_, err := s.Store.List(s.ctx, mail, queue.ListOptions{State: queue.Live, Limit: limit})
		s.is(err, queue.ErrInvalid)
		_, err = s.Store.List(s.ctx, "", queue.ListOptions{Namespace: new(""), Limit: limit})
		s.is(err, queue.ErrInvalid)
	}
	_, err := s.Store.Peek(s.ctx, "a//b", 1)
	s.is(err, queue.ErrInvalid)
	_, err = s.Store.List(s.ctx, "a//b", queue.ListOptions{State: queue.Live})
	s.is(err, queue.ErrInvalid)
	_, err = s.Store.Show(s.ctx, ref(mail, "a/b"))
	s.is(err, queue.ErrInvalid)
	_, err = s.Store.List(s.ctx, "a//b", queue.ListOptions{Namespace: new("")})
	s.is(err, queue.ErrInvalid)
}

func listFiltered(s *fixture) {
	s.putKeyed(mail, "k", "f1", "a", "b")
	s.putKeyed(mail, "k 1", "f2", "c")
	s.put(mail, "d", key("k"), s.after(2*minute))
	s.put(mail, "e", s.after(minute))
	s.put(spool, "other", key("k"))
	s.fail(s.load(mail, "f1").Receipt, "")
	s.fail(s.load(mail, "f2").Receipt, "")
	s.load(mail, "b")
	s.Advance(minute)
	for filter, want := range map[queue.ListOptions]string{
		{State: queue.Ready}:             "c e",
		{State: queue.Scheduled}:         "d",
		{State: queue.Blocked}:           "a",
		{State: queue.Processing}:        "b",
		{}:                               "f2 f1 a b c d e",
		{State: queue.Live}:              "a b c d e",
		{State: queue.Pending}:           "a c d e",
		{State: queue.Pending, Key: "k"}: "a d",
		{ID: "b"}:                        "b",
		{ID: "f1"}:                       "f1",
		{ID: "b", State: queue.Ready}:    "",
		{FailedName: "f1"}:               "f1",
		{FailedName: "f1", Until: time.UnixMilli(1)}:        "",
		{Namespace: new(""), Since: time.UnixMilli(1)}:      "f2 f1",
		{Namespace: new("other"), Since: time.UnixMilli(1)}: "",
		{Key: "k"}:                         "f1 a b d",
		{Key: "unknown"}:                   "",
		{Key: "k", State: queue.Scheduled}: "d",
		{Key: "k", State: queue.Ready}:     "",
		{Key: "k 1", State: queue.Failed}:  "f2",
	} {
		var got []queue.Entry
		o := filter
		for o.Limit = 1; len(got) < 10; {
			page, err := s.Store.List(s.ctx, mail, o)
			s.must(err)
			got = append(got, page.Entries...)
			o.After = page.Next
			if o.After == "" {
				break
			}
		}
		equal(s, fmt.Sprintf("%+v", filter), idsOf(got), want)
	}
	equal(s, "all queues", idsOf(s.page("", queue.ListOptions{Key: "k"}).Entries), "f1 a b d other")
	for _, bad := range []queue.ListOptions{{State: "unknown"}, {Key: "k\t"}} {
		_, err := s.Store.List(s.ctx, mail, bad)
		s.is(err, queue.ErrInvalid)
	}
}
