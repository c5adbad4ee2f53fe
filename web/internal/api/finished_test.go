//go:build unix

package api

import (
	"fmt"
	"strings"
	"testing"
)

func TestFinishedMessages(t *testing.T) {
	s := newFixture(t)
	load := func(id string) string {
		return query[deliveryLine](s, "/v1/load", `{"queue":"h","id":"`+id+`","label":"w1","lease_ms":60000}`).Receipt
	}
	for _, id := range []string{"a", "b", "c"} {
		query[nothing](s, "/v1/enqueue", `{"queue":"h","id":"`+id+`","kind":"k`+id+`","group":"g`+id+`","payload":1,"retention_ms":3600000}`)
	}
	query[nothing](s, "/v1/retry", `{"receipt":"`+load("a")+`","error":"501","delay_ms":0}`)
	query[nothing](s, "/v1/ack", `{"receipt":"`+load("a")+`"}`)
	query[nothing](s, "/v1/fail", `{"receipt":"`+load("b")+`"}`)

	listed := func(filter string) string {
		var ids []string
		for _, e := range query[pageLine](s, "/v1/messages?"+filter, "").Entries {
			ids = append(ids, e.ID)
		}
		return strings.Join(ids, " ")
	}
	for filter, want := range map[string]string{
		"state=finished":             "b a",
		"state=completed&queue=h":    "a",
		"state=finished&kind=ka":     "a",
		"state=finished&group=gb":    "b",
		"group=gc":                   "c",
		"kind=kc":                    "c",
		"since=2000-01-01T00:00:00Z": "b a",
		"until=2000-01-01T00:00:00Z": "",
	} {
		if got := listed(filter); got != want {
			t.Errorf("%s: got %q, want %q", filter, got, want)
		}
	}
	var got []string
	for _, a := range query[messageOut](s, "/v1/message?queue=h&id=a", "").Entry.History {
		got = append(got, fmt.Sprint(a.Number, a.Worker, a.Ended, a.Error))
	}
	if want := "[1w1retried501 2w1completed]"; fmt.Sprint(got) != want {
		t.Errorf("history: got %v, want %v", got, want)
	}
	query[nothing](s, "/v1/forget", `{"queue":"h","id":"a"}`)
	if got := listed("state=finished"); got != "b" {
		t.Errorf("after forget: got %q", got)
	}
}
