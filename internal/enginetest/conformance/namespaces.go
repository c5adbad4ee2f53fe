package conformance

import (
	"example.com/holdfast/internal/enginetest/byname"
	"example.com/holdfast/queue"
)

var namespaceCases = []testCase{
	{"namespaces are independent", namespacesIndependent},
	{"queues of one namespace share its names", namespacesShared},
	{"failed messages keep their namespace", namespacesStay},
	{"generated names are per namespace", namespacesCap},
	{"Reprocess and Purge", namespacesNamed},
	{"listed in order and by queue", namespacesListed},
	{"listed together", namespacesAll},
	{"refused names", namespacesRefused},
}

// failIn makes a message fail.
func (s *fixture) failIn(name, id string) {
	s.Helper()
	s.put(name, id, withPayload(`"`+name+" "+id+`"`))
	s.fail(s.load(name, id).Receipt, "no")
}

// failedIn checks what has failed in a namespace, in order.
func (s *fixture) failedIn(space, want string) {
	s.Helper()
	page, err := s.Store.ListFailed(s.ctx, queue.FailedFilter{Namespace: space}, queue.ListOptions{})
	s.must(err)
	got := ""
	for _, e := range page.Entries {
		got += e.Queue + " " + e.FailedName + ", "
		equal(s, "namespace", e.Namespace, space)
	}
	equal(s, "failed in "+space, got, want)
}

func namespacesIndependent(s *fixture) {
	equal(s, "namespace", s.status(mail).FailedNamespace, "")
	s.keepFailedIn(spool, "spooled/bad")
	equal(s, "namespace", s.status(spool).FailedNamespace, "spooled/bad")
	s.failIn(mail, "a")
	s.failIn(spool, "a")
	s.failedIn("", "mail a, ")
	s.failedIn("spooled/bad", "spool/out a, ")
	s.failedIn("unknown", "")
	s.wantGauges(mail, gauges{failed: 1})
	s.wantGauges(spool, gauges{failed: 1})
	e, err := s.Store.LookupFailed(s.ctx, "a", queue.FailedFilter{Namespace: "spooled/bad"})
	s.must(err)
	equal(s, "payload", string(e.Payload), `"spool/out a"`)
	_, err = s.Store.LookupFailed(s.ctx, "a", queue.FailedFilter{Namespace: "unknown"})
	s.is(err, queue.ErrNotFailed)
}

func namespacesShared(s *fixture) {
	s.keepFailedIn(mail, "bad")
	s.keepFailedIn(spool, "bad")
	s.failIn(mail, "a")
	s.put(spool, "a")
	d := s.take(spool, "a")
	s.refuses(queue.ErrFailedExists, func() error { return errOf(s.Store.Fail(s.ctx, d.Receipt, queue.FailOptions{})) })
	s.failIn("third", "a") // of the default namespace
	s.must(byname.Purge(s.ctx, s.Store, "a", queue.PurgeOptions{Namespace: "bad"}))
	s.fail(d.Receipt, "no")
	s.failedIn("bad", "spool/out a, ")
}

func namespacesStay(s *fixture) {
	s.failIn(mail, "a")
	s.keepFailedIn(mail, "bad")
	s.failIn(mail, "a")
	s.keepFailedIn(mail, "")
	equal(s, "namespace", s.status(mail).FailedNamespace, "")
	s.put(mail, "a")
	d := s.take(mail, "a")
	s.refuses(queue.ErrFailedExists, func() error { return errOf(s.Store.Fail(s.ctx, d.Receipt, queue.FailOptions{})) })
	s.keepFailedIn(mail, "worse")
	s.fail(d.Receipt, "no") // uses the current namespace, not the one at the claim
	s.failedIn("", "mail a, ")
	s.failedIn("bad", "mail a, ")
	s.failedIn("worse", "mail a, ")
	s.wantGauges(mail, gauges{failed: 3})
}

func namespacesCap(s *fixture) {
	s.failIn(mail, "a")
	s.keepFailedIn(spool, "bad")
	s.put(spool, "a")
	r := s.retry(s.take(spool, "a").Receipt, queue.RetryOptions{MaxFailures: 1})
	equal(s, "failed name", r.FailedName, "a") // free in this namespace
	e := s.put(spool, "a")
	s.take(spool, "a")
	s.Advance(minute)
	equal(s, "reaped", reapedIDs(s.reap(queue.ReapOptions{MaxExpiries: 1})), "a→a~"+e.Generation)
	s.failedIn("bad", "spool/out a, spool/out a~"+e.Generation+", ")
}

func namespacesNamed(s *fixture) {
	s.keepFailedIn(mail, "bad")
	s.failIn(mail, "a")
	s.failIn(mail, "b")
	s.refuses(queue.ErrNotFailed, func() error { return byname.Purge(s.ctx, s.Store, "a", queue.PurgeOptions{}) })
	s.refuses(queue.ErrNotFailed, func() error { return byname.Reprocess(s.ctx, s.Store, "a", queue.ReprocessOptions{}) })
	s.must(byname.Purge(s.ctx, s.Store, "a", queue.PurgeOptions{Namespace: "bad"}))
	s.must(byname.Reprocess(s.ctx, s.Store, "b", queue.ReprocessOptions{Namespace: "bad"}))
	s.failedIn("bad", "")
	s.wantGauges(mail, gauges{ready: 1})
	s.wantCounters(mail, queue.Counters{Enqueued: 2, Claimed: 2, Failed: 2, Reprocessed: 1, Purged: 1})
	equal(s, "namespace", s.status(mail).FailedNamespace, "bad")
}

func namespacesListed(s *fixture) {
	for _, id := range []string{"b", "a-1", "a", "B", "a.1", "_"} {
		s.failIn(mail, id)
	}
	s.failIn(spool, "aa")
	s.failIn(spool, "A")
	s.failedIn("", "spool/out A, mail B, mail _, mail a, mail a-1, mail a.1, spool/out aa, mail b, ")
	var got []queue.Entry
	for after := ""; ; {
		page, err := s.Store.ListFailed(s.ctx, queue.FailedFilter{Queue: mail}, queue.ListOptions{After: after, Limit: 2})
		s.must(err)
		if len(page.Entries) > 2 || after != "" && len(page.Entries) == 0 {
			s.Fatalf("a page of %d entries", len(page.Entries))
		}
		got = append(got, page.Entries...)
		after = page.Next
		if after == "" {
			break
		}
	}
	equal(s, "failed of mail", idsOf(got), "B _ a a-1 a.1 b")
	equal(s, "payload in a listing", len(got[0].Payload), 0)
}

func namespacesAll(s *fixture) {
	s.failIn(mail, "c")
	s.failIn(spool, "d")
	s.keepFailedIn(mail, "bad/worse")
	s.failIn(mail, "a")
	s.keepFailedIn(mail, "bad")
	s.failIn(mail, "c")
	for name, want := range map[string]string{"": ":c :d bad:c bad/worse:a ", mail: ":c bad:c bad/worse:a "} {
		got := ""
		o := queue.ListOptions{Limit: 1}
		for more := true; more; more = o.After != "" {
			page, err := s.Store.ListFailed(s.ctx, queue.FailedFilter{Queue: name, AllNamespaces: true}, o)
			s.must(err)
			for _, e := range page.Entries {
				got += e.Namespace + ":" + e.FailedName + " "
			}
			o.After = page.Next
		}
		equal(s, "failed of "+name, got, want)
	}
}

func namespacesRefused(s *fixture) {
	for _, space := range []string{"a//b", "/", "bad/", "..", "x/status"} {
		s.refuses(queue.ErrInvalid, func() error {
			return s.Store.Configure(s.ctx, mail, queue.ConfigureOptions{FailedNamespace: new(space)})
		})
		f := queue.FailedFilter{Namespace: space}
		_, err := s.Store.LookupFailed(s.ctx, "a", f)
		s.is(err, queue.ErrInvalid)
		s.is(byname.Purge(s.ctx, s.Store, "a", queue.PurgeOptions{Namespace: space}), queue.ErrInvalid)
		s.is(byname.Reprocess(s.ctx, s.Store, "a", queue.ReprocessOptions{Namespace: space}), queue.ErrInvalid)
		_, err = s.Store.ListFailed(s.ctx, f, queue.ListOptions{})
		s.is(err, queue.ErrInvalid)
	}
	s.refuses(queue.ErrInvalid, func() error {
		return s.Store.Configure(s.ctx, "mail/ack", queue.ConfigureOptions{FailedNamespace: new("bad")})
	})
}
