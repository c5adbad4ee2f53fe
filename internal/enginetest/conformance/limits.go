package conformance

import (
	"fmt"
	"slices"
	"time"

	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

var limitCases = []testCase{
	{"priority, then age", priorityOrder},
	{"priority keeps key order", priorityKeys},
	{"priority with many due at once", priorityBacklog},
	{"concurrency", limitConcurrency},
	{"the rate window slides", limitRate},
	{"load ignores limits but counts", limitLoad},
	{"concurrent claims", limitRace},
	{"settings change separately", settingsSeparate},
}

func priority(n int) messageOption { return func(m *queue.Message) { m.Priority = n } }

// configure replaces all the settings of a queue.
func (s *fixture) configure(name string, settings queue.Settings) {
	s.Helper()
	s.must(s.Store.Configure(s.ctx, name, history.Replacing(settings)))
	equal(s, "settings", s.status(name).Settings, settings)
}

func priorityOrder(s *fixture) {
	s.put(mail, "later", priority(10), s.after(time.Second))
	for i, n := range []int{0, 9, 10, rules.MaxPriority, 9, 0} {
		s.put(mail, fmt.Sprint(i), priority(n))
	}
	ds := s.takes(mail, 3, "3 2 1")
	s.retry(ds[2].Receipt, queue.RetryOptions{})
	s.reprocess(s.fail(ds[1].Receipt, "no"))
	s.Advance(time.Second)
	s.audit()
	s.takes(mail, 9, "later 2 1 4 0 5")
}

func priorityKeys(s *fixture) {
	s.enqueueBatch(mail, message("a", key("k")), message("x"), message("b", key("k"), priority(9)), message("y", priority(1)))
	s.ack(s.takes(mail, 2, "y a")[1].Receipt)
	s.takes(mail, 2, "b x")
}

func priorityBacklog(s *fixture) {
	s.enqueueBatch(mail, slices.Repeat([]queue.Message{message("", s.after(time.Second))}, 300)...)
	s.put(mail, "a", key("k"), s.after(time.Second))
	s.Advance(minute)
	s.put(mail, "b", key("k"), priority(2))
	s.put(mail, "urgent", priority(1))
	s.take(mail, "urgent")
	ds := s.claim(mail, queue.ClaimOptions{Max: 400})
	equal(s, "claimed last", ids(ds[min(len(ds), 300):]), "a")
	s.ack(ds[300].Receipt)
	s.take(mail, "b")
}

func limitConcurrency(s *fixture) {
	s.configure(mail, queue.Settings{Concurrency: 2})
	s.puts(mail, "a", "b", "c", "d")
	ds := s.takes(mail, 9, "a b")
	s.parkDue(mail).returns(func() { s.ack(ds[0].Receipt) })
	c := s.takes(mail, 9, "c")[0]
	p := s.parkDue()
	s.Advance(minute)
	s.takes(mail, 9, "") // expired leases count
	p.returns(func() { s.reap(queue.ReapOptions{}) })
	s.configure(mail, queue.Settings{Concurrency: 1})
	s.extend(s.takes(mail, 9, "b")[0].Receipt, minute)
	s.refusedAt(0, queue.ErrStale, queue.ExtendChange{Receipt: c.Receipt})
	s.parkDue(mail).returns(func() { s.configure(mail, queue.Settings{}) })
	s.takes(mail, 9, "c d")
}

func limitRate(s *fixture) {
	settings := queue.Settings{Rate: queue.Rate{Count: 3, Per: minute}}
	s.configure(mail, settings)
	s.puts(mail, "a", "b", "c", "d", "e", "f", "g", "h", "i")
	s.retry(s.running(), queue.RetryOptions{})
	s.Advance(40 * time.Second)
	s.takes(mail, 9, "a b")
	s.configure(mail, settings) // does not reset the window
	p := s.parkDue(mail)
	before := s.revision()
	s.Advance(20*time.Second - time.Millisecond)
	s.takes(mail, 9, "")
	equal(s, "revision", s.revision(), before)
	p.returns(func() { s.Advance(minute / 16) })
	s.takes(mail, 9, "c")
	s.parkDue().returns(func() { s.Advance(40 * time.Second) })
	s.takes(mail, 9, "d e")
	s.Advance(time.Hour) // idle time does not add up
	s.takes(mail, 9, "f g h")
}

var limitsOfTwo = map[string]queue.Settings{mail: {Concurrency: 2}, desk: {Rate: queue.Rate{Count: 2, Per: minute}}}

func limitLoad(s *fixture) {
	for name, settings := range limitsOfTwo {
		s.configure(name, settings)
		s.puts(name, "a", "b", "c", "d")
		s.load(name, "a")
		s.takes(name, 9, "b")
		s.load(name, "c")
		s.takes(name, 9, "")
	}
}

func limitRace(s *fixture) {
	for name, settings := range limitsOfTwo {
		s.configure(name, settings)
		s.puts(name, "a", "b", "c")
		claim := queue.ClaimChange{Queue: name}
		s.refusedAt(1, queue.ErrNotFailed, claim, queue.PurgeChange{Ref: ref(mail, "x")}) // does not count
		s.allSucceed(6, func(int) error { return errOf(s.Store.Update(s.ctx, claim, claim, claim)) })
		s.wantGauges(name, gauges{ready: 1, processing: 2})
	}
}

func settingsSeparate(s *fixture) {
	rate, groupRate := queue.Rate{Count: 3, Per: time.Hour}, queue.Rate{Count: 6, Per: minute}
	each := []queue.ConfigureOptions{
		{Retention: new(minute)}, {MaxPending: new(9)}, {Concurrency: new(2)}, {Rate: &rate},
		{GroupConcurrency: new(5)}, {GroupRate: &groupRate}, {FailedNamespace: new("aside")}, {},
	}
	want := queue.Settings{Retention: minute, MaxPending: 9, Concurrency: 2, Rate: rate, GroupConcurrency: 5, GroupRate: groupRate}
	check := func(namespace string) {
		s.Helper()
		equal(s, "settings", s.status(mail).Settings, want)
		equal(s, "namespace", s.status(mail).FailedNamespace, namespace)
	}
	s.allSucceed(len(each), func(i int) error { return s.Store.Configure(s.ctx, mail, each[i]) })
	for _, o := range each {
		s.must(s.Store.Configure(s.ctx, mail, o))
		check("aside")
	}
	s.is(s.Store.Configure(s.ctx, mail, queue.ConfigureOptions{Concurrency: new(7), FailedNamespace: new("a/")}), queue.ErrInvalid)
	check("aside")
	s.must(s.Store.Configure(s.ctx, mail, queue.ConfigureOptions{Retention: new(time.Duration), Rate: &queue.Rate{}, FailedNamespace: new("")}))
	want.Retention = 0
	want.Rate = queue.Rate{}
	check("")
}
