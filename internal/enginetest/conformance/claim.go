package conformance

import (
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

var claimCases = []testCase{
	{"nothing due is an empty result", claimNothing},
	{"delivery fields", claimDelivery},
	{"Max", claimMax},
	{"MaxBytes", claimMaxBytes},
	{"leases", claimLeases},
	{"a lease expires at its deadline", claimExpires},
	{"skips leased and overdue messages", claimSkipsLeased},
	{"a label is shown", claimLabel},
	{"refused options", claimRefused},
	{"the payload is copied", claimCopiesPayload},
}

func claimNothing(s *fixture) {
	before := s.snapshot()
	s.takes("unknown", 5, "")
	s.unchanged(before)
	s.put(mail, "a")
	s.ack(s.take(mail, "a").Receipt)
	before = s.snapshot()
	s.takes(mail, 5, "")
	s.unchanged(before)
	s.wantCounters(mail, queue.Counters{Enqueued: 1, Claimed: 1, Completed: 1})
}

func claimDelivery(s *fixture) {
	e := s.put(mail, "a", key("k"))
	enqueued := s.Now()
	s.Advance(time.Second)
	ds := s.claim(mail, queue.ClaimOptions{Lease: 90 * time.Second})
	equal(s, "claimed", ids(ds), "a")
	d := ds[0]
	want := queue.Receipt{Store: d.Receipt.Store, Queue: mail, ID: "a", Generation: e.Generation, Attempt: 1, Nonce: d.Receipt.Nonce}
	if d.Receipt != want || d.Receipt.Store == "" {
		s.Fatalf("got receipt %s, want %s", d.Receipt, want)
	}
	equal(s, "payload", string(d.Payload), string(payloadOf("a")))
	equal(s, "key", d.Key, "k")
	equal(s, "last error", d.Error, "")
	equal(s, "failures and expiries", d.Failures+d.Expiries, 0)
	equal(s, "attempt", d.Attempt(), 1)
	s.sameTime("deadline", d.Deadline, s.Now().Add(90*time.Second))
	s.sameTime("enqueued at", d.EnqueuedAt, enqueued)
	if d.Fence == 0 {
		s.Fatal("Fence is 0, want a positive number")
	}
	got := s.entry(mail, "a")
	equal(s, "state", got.State, queue.Processing)
	equal(s, "receipt", got.Receipt, d.Receipt)
	equal(s, "fence", got.Fence, d.Fence)
	s.sameTime("deadline shown", got.Deadline, d.Deadline)
	s.sameTime("not before", got.NotBefore, time.Time{})
	read, err := queue.ParseReceipt(d.Receipt.String())
	s.must(err)
	s.ack(read)
	s.wantGauges(mail, gauges{})
}

func claimMax(s *fixture) {
	s.puts(mail, "a", "b", "c", "d", "e", "f")
	equal(s, "claimed", ids(s.claim(mail, queue.ClaimOptions{})), "a")
	equal(s, "claimed", ids(s.claim(mail, queue.ClaimOptions{Max: 2})), "b c")
	equal(s, "claimed", ids(s.claim(mail, queue.ClaimOptions{Max: rules.MaxClaim})), "d e f")
	s.wantGauges(mail, gauges{processing: 6})
	s.wantCounters(mail, queue.Counters{Enqueued: 6, Claimed: 6})
}

// MaxBytes limits the total. A small message does not overtake one that is too
// large.
func claimMaxBytes(s *fixture) {
	for _, id := range []string{"a", "b", "c", "d", "e"} {
		payload := `"four"`
		if id == "d" {
			payload = `"much more than four"`
		}
		s.put(mail, id, withPayload(payload))
	}
	four := int64(len(`"four"`))
	for _, c := range []struct {
		most int64
		want string
	}{
		{3*four - 1, "a b"}, {3 * four, "a b c"}, {4 * four, "a b c"},
		{1, "a"}, {rules.DefaultMaxPayloadBytes, "a b c d e"}, {0, "a b c d e"},
	} {
		ds := s.claim(mail, queue.ClaimOptions{Max: 9, MaxBytes: c.most})
		if got := ids(ds); got != c.want {
			s.Fatalf("Claim with MaxBytes %d: got %q, want %q", c.most, got, c.want)
		}
		for _, d := range ds {
			s.must(s.Store.Release(s.ctx, d.Receipt, queue.ReleaseOptions{}))
		}
	}
	equal(s, "claimed", ids(s.claim(mail, queue.ClaimOptions{MaxBytes: 1})), "a")
}

func claimLeases(s *fixture) {
	for _, lease := range []time.Duration{0, time.Millisecond, time.Hour, rules.MaxLease, queue.NoDeadline} {
		deadline := s.ends(lease)
		s.put(mail, "")
		d := s.claim(mail, queue.ClaimOptions{Lease: lease})[0]
		s.sameTime("deadline of the claim", d.Deadline, deadline)
		s.sameTime("deadline shown", s.entry(mail, d.Receipt.ID).Deadline, deadline)
		s.ack(d.Receipt)

		id := s.put(mail, "").ID
		d, err := s.Store.Load(s.ctx, mail, id, queue.LoadOptions{Lease: lease})
		s.must(err)
		s.sameTime("deadline of the load", d.Deadline, deadline)
	}
}

// ends returns the deadline of a lease that starts now.
func (s *fixture) ends(lease time.Duration) time.Time {
	switch lease {
	case 0:
		return s.Now().Add(queue.DefaultLease)
	case queue.NoDeadline:
		return time.Time{}
	}
	return s.Now().Add(lease)
}

func claimExpires(s *fixture) {
	s.put(mail, "a")
	s.take(mail, "a")
	s.Advance(minute - time.Millisecond)
	s.wantGauges(mail, gauges{processing: 1})
	s.Advance(time.Millisecond)
	s.wantGauges(mail, gauges{processing: 1, overdue: 1})
	equal(s, "overdue", s.entry(mail, "a").Overdue, true)
	s.put(mail, "b")
	s.claim(mail, queue.ClaimOptions{Lease: queue.NoDeadline})
	s.Advance(10 * queue.DefaultLease)
	s.wantGauges(mail, gauges{processing: 2, overdue: 1})
}

func claimSkipsLeased(s *fixture) {
	s.puts(mail, "a", "b")
	d := s.take(mail, "a")
	s.Advance(time.Hour)
	s.takes(mail, 5, "b")
	s.takes(mail, 5, "")
	s.ack(d.Receipt) // the receipt is valid after the deadline
	s.wantCounters(mail, queue.Counters{Enqueued: 2, Claimed: 2, Completed: 1})
}

func claimLabel(s *fixture) {
	s.puts(mail, "a", "b")
	d := s.claim(mail, queue.ClaimOptions{Label: "worker 1 \U0001f4ec"})[0]
	equal(s, "label", s.entry(mail, "a").Label, "worker 1 \U0001f4ec")
	s.release(d.Receipt, 0)
	equal(s, "label", s.entry(mail, "a").Label, "")
	_, err := s.Store.Load(s.ctx, mail, "b", queue.LoadOptions{Label: "b's"})
	s.must(err)
	equal(s, "label", s.entry(mail, "b").Label, "b's")
}

func claimRefused(s *fixture) {
	s.put(mail, "a")
	for _, o := range []queue.ClaimOptions{
		{Max: -1}, {Max: rules.MaxClaim + 1}, {Max: 1, MaxBytes: -1},
		{Lease: -2}, {Lease: time.Millisecond - 1}, {Lease: rules.MaxLease + 1},
		{Label: strings.Repeat("l", rules.MaxNameBytes+1)}, {Label: "a\x1bb"},
	} {
		s.refuses(queue.ErrInvalid, func() error { return errOf(s.Store.Claim(s.ctx, mail, o)) })
		if o.Max == 0 {
			s.refuses(queue.ErrInvalid, func() error {
				return errOf(s.Store.Load(s.ctx, mail, "a", queue.LoadOptions{Lease: o.Lease, Label: o.Label}))
			})
		}
	}
	s.refuses(queue.ErrInvalid, func() error { return errOf(s.Store.Claim(s.ctx, "mail/ack", queue.ClaimOptions{})) })
}

func claimCopiesPayload(s *fixture) {
	s.put(mail, "a", withPayload(`"before"`))
	d := s.take(mail, "a")
	copy(d.Payload, "xxxxxxxx")
	equal(s, "payload shown", string(s.entry(mail, "a").Payload), `"before"`)
	s.release(d.Receipt, 0)
	d = s.load(mail, "a")
	equal(s, "payload", string(d.Payload), `"before"`)
	copy(d.Payload, "xxxxxxxx")
	equal(s, "payload shown", string(s.entry(mail, "a").Payload), `"before"`)
}
