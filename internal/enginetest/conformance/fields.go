package conformance

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"example.com/holdfast/internal/enginetest/everyfield"
	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

var fieldCases = []testCase{
	{"every field, with Delay", everyField("Delay")},
	{"every field, with NotBefore", everyField("NotBefore")},
	{"kind and headers", fieldsKept},
	{"the largest values", fieldsLargest},
	{"an invalid field is named", fieldsInvalid},
}

func everyField(variant string) func(*fixture) {
	return func(s *fixture) {
		m := everyfield.Messages(s.T, s.Now())[variant]
		s.enqueueBatch(mail, m)
		everyfield.Check(s.T, s.Store, mail, m, s.Advance)
	}
}

func fieldsKept(s *fixture) {
	headers := map[string]string{"trace": "\"é\"\x00\n/", "1": ""}
	p := every(time.Second)
	p.Message.Kind = "send mail"
	p.Message.Headers = maps.Clone(headers)
	s.setPeriodic(p)
	s.enqueueBatch(mail, p.Message)
	clear(p.Message.Headers)
	s.fires(time.Second, 1)
	check := func(kind string, got map[string]string) {
		s.Helper()
		equal(s, "kind and headers", fmt.Sprint(kind, got), fmt.Sprint("send mail", headers))
		clear(got) // the store must have its own copy
	}
	for _, d := range s.claim(mail, queue.ClaimOptions{Max: 2}) {
		check(d.Kind, d.Headers)
		e := s.showFailed(s.fail(d.Receipt, "no"))
		check(e.Kind, e.Headers)
		s.reprocess(e.FailedName)
		d = s.take(mail, e.ID)
		check(d.Kind, d.Headers)
	}
	s.wantGauges(mail, gauges{processing: 2})
}

// headersOf returns n headers of size bytes each.
func headersOf(n, size int) map[string]string {
	headers := map[string]string{}
	for i := range n {
		headers[fmt.Sprintf("%02d", i)] = strings.Repeat("\x01", size-2)
	}
	return headers
}

func digits(n int) []byte { return []byte(strings.Repeat("1", n)) }

func fieldsLargest(s *fixture) {
	m := message("a", retain(rules.MaxLease), unique("u", rules.MaxLease))
	m.Headers = headersOf(rules.MaxHeaders, rules.MaxHeaderBytes/rules.MaxHeaders)
	s.enqueueBatch(mail, m)
	d := s.take(mail, "a")
	result := digits(rules.MaxInlineBytes)
	equal(s, "same headers", maps.Equal(d.Headers, m.Headers), true)
	s.update(queue.ExtendChange{Receipt: d.Receipt, Progress: digits(rules.MaxProgressBytes)})
	s.update(queue.AckChange{Receipt: d.Receipt, Result: result})
	s.wantOutcome(d.Receipt.Ref(), queue.Completed, string(result))
}

func fieldsInvalid(s *fixture) {
	s.configure(mail, queue.Settings{Concurrency: 5})
	s.setPeriodic(every(minute))
	s.put(mail, "a")
	r := s.running()
	type (
		M = queue.Message
		P = queue.Periodic
		S = queue.Settings
		R = queue.Rate
	)
	before := s.snapshot()
	for field, values := range map[string][]any{
		"Retention":   {S{Retention: -1}, M{Retention: -1}},
		"Concurrency": {S{Concurrency: -1}},
		"Rate.Count":  {S{Rate: R{Count: -1, Per: minute}}, S{Rate: R{Count: 1}}, S{Rate: R{Per: minute}}},
		"Rate.Per":    {S{Rate: R{Count: 1, Per: -1}}},
		"Priority":    {M{Priority: -1}, M{Priority: rules.MaxPriority + 1}, P{Every: minute, Message: M{Priority: -1}}},
		"UniqueFor":   {M{UniqueFor: minute}, M{Unique: "u", UniqueFor: -2}},
		"Kind":        {M{Kind: "a\n"}},
		"Headers": {
			M{Headers: headersOf(rules.MaxHeaders+1, 2)}, M{Headers: headersOf(1, rules.MaxHeaderBytes+1)},
			M{Headers: map[string]string{"": "a"}}, M{Headers: map[string]string{"a": "\xff"}},
		},
		"Name":     {P{Name: "/", Every: minute}},
		"Cron":     {P{}, P{Cron: "@daily", Zone: "UTC", Every: minute}, P{Cron: "0 0 30 2 *", Zone: "UTC"}},
		"Zone":     {P{Cron: "@daily"}, P{Cron: "@daily", Zone: "Local"}},
		"Every":    {P{Every: time.Millisecond}, P{Every: minute + 1}},
		"Message":  {P{Every: minute, Message: M{Delay: 1}}, P{Every: minute, Message: M{Unique: "u"}}},
		"Result":   {queue.AckChange{Receipt: r, Result: []byte("{")}, queue.AckChange{Receipt: r, Result: digits(rules.MaxInlineBytes + 1)}},
		"Progress": {queue.ExtendChange{Receipt: r, Progress: digits(rules.MaxProgressBytes + 1)}},
		"Children": {chain(rules.MaxFlowDepth + 1), node(desk, "p", leaves(desk, rules.MaxFlowMessages)...)},
		"IfExists": {with(node(desk, "p"), ifExists(queue.Replace)), node(desk, "p", with(node(desk, "c"), ifExists(queue.Keep)))},
	} {
		for i, value := range values {
			var err error
			switch v := value.(type) {
			case S:
				err = s.Store.Configure(s.ctx, mail, history.Replacing(v))
			case M:
				v.Payload = digits(1)
				_, err = s.Store.Enqueue(s.ctx, mail, v)
			case P:
				v.Queue = mail
				v.Name = "job" + v.Name
				v.Message.Payload = digits(1)
				_, err = s.Store.SetPeriodic(s.ctx, v)
			case queue.Change:
				_, err = s.Store.Update(s.ctx, v)
			}
			if e, ok := errors.AsType[*queue.FieldError](err); !ok || e.Field != field || !errors.Is(err, queue.ErrInvalid) {
				s.Errorf("%s, value %d: got %v, want a *queue.FieldError for that field", field, i, err)
			}
		}
	}
	s.unchanged(before)
}
