package conformance

import (
	"example.com/holdfast/queue"
)

var namespaceCases = []testCase{
	{"namespaces are independent", namespacesIndependent},
	{"queues of one namespace share its names", namespacesShared},
	{"failed messages keep their namespace", namespacesStay},
	{"generated names are per namespace", namespacesCap},
	{"Reprocess and Purge", namespacesNamed},
	{"listed in order and by queue", namespacesListed},
	{"one name in all namespaces", namespacesAll},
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
	page, err := s.Store.List(s.ctx, "", queue.ListOptions{Namespace: new(space)})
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
	es := s.page("", queue.ListOptions{FailedName: "a", Namespace: new("spooled/bad")}).Entries
	equal(s, "named", len(es), 1)
	equal(s, "payload", string(s.shown(es[0].Ref()).Payload), `"spool/out a"`)
	equal(s, "named elsewhere", len(s.page("", queue.ListOptions{FailedName: "a", Namespace: new("unknown")}).Entries), 0)
}

func namespacesShared(s *fixture) {
	s.keepFailedIn(mail, "bad")
	s.keepFailedIn(spool, "bad")
	s.failIn(mail, "a")
	s.put(spool, "a")
	d := s.take(spool, "a")
	s.refuses(queue.ErrFailedExists, func() error { return errOf(s.Store.Fail(s.ctx, d.Receipt, queue.FailOptions{})) })
	s.failIn("third", "a") // of the default namespace
	s.must(s.Store.Purge(s.ctx, ref(mail, "a")))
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
	s.must(s.Store.Purge(s.ctx, ref(mail, "a")))
	s.must(s.Store.Reprocess(s.ctx, ref(mail, "b")))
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
		page, err := s.Store.List(s.ctx, mail, queue.ListOptions{Namespace: new(""), After: after, Limit: 2})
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
	s.keepFailedIn(spool, "z")
	s.failIn(spool, "c")
	s.keepFailedIn(mail, "bad/worse")
	s.failIn(mail, "c")
	s.keepFailedIn(mail, "bad")
	s.failIn(mail, "c")
	for name, want := range map[string]string{"": ":c bad:c bad/worse:c z:c ", mail: ":c bad:c bad/worse:c "} {
		got := ""
		o := queue.ListOptions{FailedName: "c", Limit: 1}
		for more := true; more; more = o.After != "" {
			page, err := s.Store.List(s.ctx, name, o)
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
		s.is(errOf(s.Store.List(s.ctx, "", queue.ListOptions{Namespace: &space})), queue.ErrInvalid)
	}
	s.refuses(queue.ErrInvalid, func() error {
		return s.Store.Configure(s.ctx, "mail/ack", queue.ConfigureOptions{FailedNamespace: new("bad")})
	})
}
