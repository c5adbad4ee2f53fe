package conformance

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

var batchCases = []testCase{
	{"in order and in one commit", batchInOrder},
	{"empty batch", batchEmpty},
	{"a thousand messages", batchThousand},
	{"reports every invalid message", batchInvalid},
	{"reports every duplicate", batchLive},
	{"one ID twice", batchTwice},
	{"Keep succeeds", batchKeep},
	{"payloads are copied", batchCopiesPayloads},
}

func (s *fixture) enqueueBatch(name string, ms ...queue.Message) []queue.Enqueued {
	s.Helper()
	es, err := s.Store.EnqueueBatch(s.ctx, name, ms)
	s.must(err)
	if len(es) != len(ms) {
		s.Fatalf("%d results for %d messages", len(es), len(ms))
	}
	return es
}

func batchInOrder(s *fixture) {
	es := s.enqueueBatch(mail, message("b"), message("", withPayload("2")), message("a", key("k")), message("c", s.after(minute)))
	generated := es[1].ID
	for i, e := range es {
		if e.Queue != mail || e.Revision != es[0].Revision || e.Kept || e.Generation == "" {
			s.Fatalf("result %d is %+v", i, e)
		}
	}
	equal(s, "IDs", fmt.Sprint(es[0].ID, es[2].ID, es[3].ID), fmt.Sprint("b", "a", "c"))
	s.wantGauges(mail, gauges{ready: 3, scheduled: 1})
	s.wantCounters(mail, queue.Counters{Enqueued: 4})
	ds := s.takes(mail, 10, "b "+generated+" a")
	equal(s, "payload", string(ds[1].Payload), "2")
	equal(s, "key", ds[2].Key, "k")
	for i, d := range ds {
		equal(s, "generation", d.Receipt.Generation, es[i].Generation)
	}
}

func batchEmpty(s *fixture) {
	before := s.snapshot()
	es, err := s.Store.EnqueueBatch(s.ctx, mail, nil)
	s.must(err)
	equal(s, "answers", len(es), 0)
	s.unchanged(before)
}

func batchThousand(s *fixture) {
	var ms []queue.Message
	var want []string
	for i := range 1000 {
		id := fmt.Sprintf("m%d", (i*7919)%1000) // not in order of the IDs
		ms = append(ms, message(id))
		want = append(want, id)
	}
	s.enqueueBatch(mail, ms...)
	s.wantGauges(mail, gauges{ready: 1000})
	ds := s.takes(mail, 300, strings.Join(want[:300], " "))
	for _, d := range ds {
		equal(s, "payload", string(d.Payload), string(payloadOf(d.Receipt.ID)))
	}
	s.takes(mail, rules.MaxClaim, strings.Join(want[300:], " "))
}

// batchRefused checks that a batch changes nothing and which indexes it reports.
func (s *fixture) batchRefused(ms []queue.Message, want map[int]error) {
	s.Helper()
	before := s.snapshot()
	es, err := s.Store.EnqueueBatch(s.ctx, mail, ms)
	var refused *queue.BatchError
	if !errors.As(err, &refused) || len(es) > 0 {
		s.Fatalf("got %v, %v, want a *queue.BatchError", es, err)
	}
	s.unchanged(before)
	var named []int
	for _, r := range refused.Refused {
		named = append(named, r.Index)
		if !errors.Is(r.Err, want[r.Index]) || !errors.Is(err, want[r.Index]) {
			s.Fatalf("message %d: got %v, want %v", r.Index, r.Err, want[r.Index])
		}
	}
	if len(named) != len(want) || !slices.IsSorted(named) || len(slices.Compact(named)) != len(want) {
		s.Fatalf("the BatchError has indexes %v, want %v", named, want)
	}
}

func batchInvalid(s *fixture) {
	s.put(mail, "live")
	s.batchRefused([]queue.Message{
		message("a"), message("b/c"), message("live"), message("d", withPayload("nul")), message("e", key("\x00")), message("f"),
	}, map[int]error{1: queue.ErrInvalid, 3: queue.ErrInvalidPayload, 4: queue.ErrInvalid})
	before := s.snapshot()
	_, err := s.Store.EnqueueBatch(s.ctx, "no/./queue", []queue.Message{message("a")})
	s.is(err, queue.ErrInvalid)
	s.unchanged(before)
}

func batchLive(s *fixture) {
	s.puts(mail, "pending", "leased")
	s.claim(mail, queue.ClaimOptions{Max: 2})
	s.put(mail, "leased", ifExists(queue.Replace))
	s.batchRefused([]queue.Message{message("a"), message("pending"), message("b"), message("leased")},
		map[int]error{1: queue.ErrDuplicate, 3: queue.ErrDuplicate})
	s.enqueueBatch(mail, message("a"), message("b"))
}

func batchTwice(s *fixture) {
	s.batchRefused([]queue.Message{message("a"), message("b"), message("a")}, map[int]error{2: queue.ErrDuplicate})
	es := s.enqueueBatch(mail, message("a", withPayload("1")), message("b"), message("a", withPayload("2"), ifExists(queue.Keep)))
	if !es[2].Kept || es[2].Generation != es[0].Generation || es[2].Revision != es[0].Revision {
		s.Fatalf("got %+v, want %+v kept", es[2], es[0])
	}
	es = s.enqueueBatch(mail, message("c", withPayload("1")), message("d"), message("c", withPayload("2"), ifExists(queue.Replace)))
	if es[2].Kept || es[2].Generation == es[0].Generation {
		s.Fatalf("got %+v after %+v, want another generation", es[2], es[0])
	}
	s.wantCounters(mail, queue.Counters{Enqueued: 5, Superseded: 1})
	ds := s.takes(mail, 10, "a b d c")
	equal(s, "payload", string(ds[0].Payload)+string(ds[3].Payload), "12")
}

func batchKeep(s *fixture) {
	live := s.put(mail, "a", withPayload("1"))
	es := s.enqueueBatch(mail, message("b"), message("a", ifExists(queue.Keep)))
	if es[0].Kept || !es[1].Kept || es[1].Generation != live.Generation {
		s.Fatalf("got %+v", es)
	}
	s.wantCounters(mail, queue.Counters{Enqueued: 2})
	before := s.snapshot()
	s.enqueueBatch(mail, message("a", ifExists(queue.Keep)))
	s.unchanged(before)
}

func batchCopiesPayloads(s *fixture) {
	ms := []queue.Message{message("a", withPayload(`"before"`)), message("b", withPayload(`"before"`))}
	s.enqueueBatch(mail, ms...)
	for _, m := range ms {
		copy(m.Payload, "xxxxxxxx")
	}
	for _, d := range s.takes(mail, 2, "a b") {
		equal(s, "payload", string(d.Payload), `"before"`)
	}
}
