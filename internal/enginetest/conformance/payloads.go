package conformance

import (
	"fmt"
	"strings"

	"example.com/holdfast/queue"
)

var payloadCases = []testCase{
	{"the same bytes at every stage", payloadsEveryStage},
	{"unusual JSON", payloadsOdd},
	{"big messages", payloadsBig},
	{"the largest", payloadsLargest},
	{"the deepest", payloadsDeepest},
	{"refused messages", payloadsRefused},
}

// fragilePayload would change if it were decoded and encoded again.
const fragilePayload = `{ "b":9007199254740993, "a":1.0, "z":-0, "e":1e400, "s":"<a&b>` + "\u2028" + `" }`

// blank returns a payload of the given size.
func blank(bytes int) string { return `"` + strings.Repeat("x", bytes-2) + `"` }

// nested returns a payload of the given depth.
func nested(depth int) string {
	return strings.Repeat(`[{"a":`, depth/2) + strings.Repeat("[", depth%2) +
		strings.Repeat("]", depth%2) + strings.Repeat("0", 1-depth%2) + strings.Repeat("}]", depth/2)
}

func payloadsEveryStage(s *fixture) {
	intact := func(what string, got []byte) {
		s.Helper()
		equal(s, what, string(got), fragilePayload)
	}
	s.put(mail, "a", withPayload(fragilePayload))
	intact("shown", s.entry(mail, "a").Payload)
	intact("peeked", s.peek(mail, 1)[0].Payload)
	d := s.take(mail, "a")
	intact("claimed", d.Payload)
	s.retry(d.Receipt, queue.RetryOptions{Error: fragilePayload})
	intact("shown after retry", s.entry(mail, "a").Payload)
	d = s.load(mail, "a")
	intact("loaded", d.Payload)
	equal(s, "last error", d.Error, fragilePayload)
	s.Advance(minute)
	s.reapOne()
	intact("shown after reap", s.entry(mail, "a").Payload)
	s.release(d.Receipt, 0)
	d = s.take(mail, "a")
	s.fail(d.Receipt, "no")
	intact("failed", s.showFailed("a").Payload)
	s.reprocess("a")
	intact("shown after reprocess", s.entry(mail, "a").Payload)
	intact("claimed after reprocess", s.take(mail, "a").Payload)

	s.enqueueBatch(mail, message("x", withPayload(fragilePayload)), message("y", withPayload(fragilePayload+"\n")))
	out := s.update(queue.EnqueueChange{Queue: mail, Message: message("z", withPayload(fragilePayload))},
		queue.ClaimChange{Queue: mail, Options: queue.ClaimOptions{Max: 3, Lease: minute}})
	ds := out[1].Claimed.Deliveries
	equal(s, "claimed", ids(ds), "x y z")
	intact("of a batch", ds[0].Payload)
	equal(s, "of a batch", string(ds[1].Payload), fragilePayload+"\n")
	intact("of an update", ds[2].Payload)
	s.migrate(ds[1].Receipt, fragilePayload)
	intact("replaced", s.entry(mail, "y").Payload)
}

func payloadsOdd(s *fixture) {
	odd := []string{
		`null`, `0`, `""`, `[]`, `{}`, `-0`, `-0.0e-0`, `1E400`, strings.Repeat("9", 400),
		` 1`, "\t[ 1 , 2 ]\r\n", "\n\n{}\n\n", `{"a":1,"a":2,"A":3}`, `{"":{"":""}}`,
		`"\ud800"`, `"\udc00\ud83d"`, `"\u0000\u001f\u007f"`, "\"\u2028\u2029\ufeff\ufffd\U0010ffff\"", `"<script>&amp;'` + "`" + `"`,
		`"é" `, `"e` + "\u0301" + `"`, `"\/\u002F"`, `"]\",\"["`, `[[[[]],{}],"]"]`, `{"payload":"}{"}`,
	}
	var ms []queue.Message
	for i, p := range odd {
		ms = append(ms, message(fmt.Sprint("m", i), withPayload(p)))
	}
	s.enqueueBatch(mail, ms...)
	for i, d := range s.claim(mail, queue.ClaimOptions{Max: len(odd)}) {
		equal(s, "claimed", string(d.Payload), odd[i])
		equal(s, "shown", string(s.entry(mail, d.Receipt.ID).Payload), odd[i])
		equal(s, "bytes", s.entry(mail, d.Receipt.ID).PayloadBytes, int64(len(odd[i])))
		s.migrate(d.Receipt, odd[len(odd)-1-i])
		s.fail(d.Receipt, "no")
		equal(s, "replaced and failed", string(s.showFailed(d.Receipt.ID).Payload), odd[len(odd)-1-i])
		s.must(s.Store.Purge(s.ctx, ref(mail, d.Receipt.ID)))
	}
}

func payloadsBig(s *fixture) {
	var b strings.Builder
	b.WriteString("[\n")
	for i := range 100_000 {
		fmt.Fprintf(&b, "  {\"n\": %d.0, \"s\": \"<é>\\u2028\"},\n", i)
	}
	b.WriteString("  {} ]\n")
	big := b.String()
	edge := []int{64<<10 - 1, 64 << 10, 64<<10 + 1, 1<<20 - 2, 1 << 20, 5 << 20}
	var ms []queue.Message
	for _, n := range edge {
		ms = append(ms, message(fmt.Sprint("m", n), withPayload(blank(min(n, s.MaxPayloadBytes)))))
	}
	if len(big) <= s.MaxPayloadBytes {
		ms = append(ms, message("lines", withPayload(big)))
	}
	s.enqueueBatch(mail, ms...)
	s.put(spool, "small")
	for i, d := range s.claim(mail, queue.ClaimOptions{Max: len(ms)}) {
		if string(d.Payload) != string(ms[i].Payload) {
			s.Fatalf("%s: stored %d bytes, got %d different bytes", ms[i].ID, len(ms[i].Payload), len(d.Payload))
		}
		s.retry(d.Receipt, queue.RetryOptions{MaxFailures: 1})
	}
	for _, m := range ms {
		s.reprocess(m.ID)
		if got := s.entry(mail, m.ID).Payload; string(got) != string(m.Payload) {
			s.Fatalf("%s: stored %d bytes, Show returned %d different bytes", m.ID, len(m.Payload), len(got))
		}
	}
	equal(s, "beside big ones", string(s.take(spool, "small").Payload), string(payloadOf("small")))
}

func payloadsLargest(s *fixture) {
	s.refuses(queue.ErrTooLarge, func() error {
		return errOf(s.Store.Enqueue(s.ctx, mail, message("a", withPayload(blank(s.MaxPayloadBytes+1)))))
	})
	s.put(mail, "a", withPayload(blank(s.MaxPayloadBytes)))
	d := s.take(mail, "a")
	equal(s, "bytes", len(d.Payload), s.MaxPayloadBytes)
	s.ack(d.Receipt)
	s.refusedAt(0, queue.ErrTooLarge, queue.EnqueueChange{Queue: mail, Message: message("a", withPayload(blank(s.MaxPayloadBytes+1)))})
	s.batchRefused([]queue.Message{message("a"), message("b", withPayload(blank(s.MaxPayloadBytes+1)))}, map[int]error{1: queue.ErrTooLarge})
}

func payloadsDeepest(s *fixture) {
	s.refuses(queue.ErrInvalidPayload, func() error {
		return errOf(s.Store.Enqueue(s.ctx, mail, message("a", withPayload(nested(s.MaxPayloadDepth+1)))))
	})
	s.put(mail, "a", withPayload(nested(s.MaxPayloadDepth)))
	s.put(mail, "b", withPayload(nested(s.MaxPayloadDepth-1)))
	ds := s.takes(mail, 2, "a b")
	equal(s, "deepest", string(ds[0].Payload), nested(s.MaxPayloadDepth))
}

func payloadsRefused(s *fixture) {
	s.put(mail, "live")
	for _, p := range []string{
		"", " ", "{", "}", "1 2", "[1,]", `{"a":1,}`, "'a'", "NaN", "01", "1.", "\"\n\"", "\"\xff\"", "\"\xed\xa0\x80\"", "\ufeff{}", "{}\x00", `"\u12"`,
	} {
		s.refuses(queue.ErrInvalidPayload, func() error { return errOf(s.Store.Enqueue(s.ctx, mail, message("a", withPayload(p)))) })
	}
}
