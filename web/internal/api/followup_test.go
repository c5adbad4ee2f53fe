//go:build unix

package api

import (
	"strings"
	"testing"

	"example.com/holdfast/internal/rules"
)

func TestAckWithFollowUps(t *testing.T) {
	s := newFixture(t)
	s.expect("configure", `{"queue":"q","max_pending":1}`)
	s.expect("enqueue", `{"queue":"q","id":"a","payload":0}`)
	r := s.take()
	s.expect("enqueue", `{"queue":"q","id":"taken","payload":0}`)
	status, body := s.post("/v1/enqueue", `{"queue":"q","payload":0}`)
	if l := refused(t, status, body, 429, "queue_full"); !strings.Contains(l.Error, "follow_ups") {
		t.Errorf("the refusal does not name follow-ups: %s", l.Error)
	}

	const first = `,"follow_ups":[{"queue":"q","id":"a","payload":1},`
	for _, c := range []struct {
		second string
		status int
		code   string
	}{
		{`{"queue":"q","id":"taken","payload":2}`, 409, "duplicate"},
		{`{"queue":"q","priority":-1,"payload":2}`, 400, "invalid"},
		{`{"payload":2}`, 400, "invalid"},
	} {
		status, body := s.post("/v1/ack", r+first+c.second+"]}")
		if l := refused(t, status, body, c.status, c.code); len(l.Refused) != 1 || l.Refused[0].Index != 1 {
			t.Errorf("%s: the response does not name follow-up 1: %s", c.second, body)
		}
	}

	deepest := `{"queue":"next",` + strings.Repeat(`"payload":3,"children":[{`, rules.MaxFlowDepth-1) +
		`"payload":3` + strings.Repeat("}]", rules.MaxFlowDepth-1) + "}"
	ack := r + first + `{"queue":"q","id":"taken","if_exists":"replace","payload":2},` + deepest + "]}"
	s.expect("ack", ack)
	status, body = s.post("/v1/ack", ack)
	refused(t, status, body, 409, "gone")
	s.expect("status?queue=q", "", `"ready":2,`, `"completed":1,`)
	s.expect("status?queue=next", "", `"enqueued":16,`)
}

func TestAckAcceptsAsMuchAsABatch(t *testing.T) {
	s := newFixture(t)
	s.expect("enqueue", `{"queue":"q","payload":0}`)
	r := s.take()
	ack := func(followUps int) string {
		const one = `{"queue":"next","payload":1}`
		return r + `,"follow_ups":[` + strings.Repeat(one+",", followUps-1) + one + "]}"
	}
	status, body := s.post("/v1/ack", ack(rules.MaxUpdate+1))
	refused(t, status, body, 400, "invalid")
	status, body = s.post("/v1/ack", ack(rules.MaxUpdate))
	must[any](t, status, body)
	s.expect("status?queue=next", "", `"ready":10000,`)
}
