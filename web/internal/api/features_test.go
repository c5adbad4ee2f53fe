//go:build unix

package api

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/internal/rules"
)

// expect sends a POST, or a GET if body is empty, and checks for a successful
// response that contains each of want.
func (s *fixture) expect(route, body string, want ...string) string {
	s.t.Helper()
	method := "POST"
	if body == "" {
		method = "GET"
	}
	status, got := s.send(request(method, "/v1/"+route, body))
	for _, w := range append(want, "") {
		if status != 200 || !strings.Contains(got, w) {
			s.t.Errorf("%s %s: got %d %s, want 200 with %s", route, body, status, got, w)
		}
	}
	return got
}

// take waits for a message of queue q and returns the start of a request that
// has its receipt.
func (s *fixture) take(want ...string) string {
	s.t.Helper()
	got := s.expect("claim", `{"queue":"q","lease_ms":60000,"wait_ms":25000}`, want...)
	return `{"receipt":"` + must[claimedLine](s.t, 200, got).Deliveries[0].Receipt + `"`
}

func withFakeClock(t *testing.T, f func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) { f(t, newFixture(t)) })
}

func TestOutcomeAndMessageOptions(t *testing.T) {
	withFakeClock(t, func(t *testing.T, s *fixture) {
		s.expect("enqueue", `{"queue":"q","payload":0}`)
		s.expect("enqueue", `{"queue":"q","id":"a","payload":1,"priority":5,"kind":"k","headers":{"h":"v"},
			"unique":"42:17","unique_for_ms":120000,"retention_ms":180000}`)
		r := s.take(`"id":"a"`, `"kind":"k","headers":{"h":"v"}`)
		s.expect("extend", r+`,"lease_ms":60000,"progress":40}`, `"cancelling":false`)
		s.expect("message?queue=q&id=a", "", `"priority":5`, `"progress":40`)
		s.expect("wait-outcome", `{"queue":"q","id":"a","wait_ms":10}`, `"state":"processing","progress":40`)
		const result = `"result":{"n":12345678901234567890,"n":"<\ud800"}`
		time.AfterFunc(time.Second, func() { s.expect("ack", r+","+result+"}") })
		s.expect("wait-outcome", `{"queue":"q","id":"a"}`, `"state":"completed"`, result)
		s.expect("outcome?queue=q&id=a&generation=other", "", `"unknown"`)

		s.expect("enqueue", `{"queue":"q","payload":1,"unique":"42:17","if_exists":"keep"}`, `"id":"a"`, `"kept":true`)
		time.Sleep(150 * time.Second)
		s.expect("enqueue", `{"queue":"q","payload":1,"unique":"42:17"}`)
		s.expect("outcome?queue=q&id=a", "", result)
		time.Sleep(time.Minute)
		s.expect("outcome?queue=q&id=a", "", `"unknown"`)
	})
}

func TestOutcomeWaitsAreBoundedAndEndAtShutdown(t *testing.T) {
	withFakeClock(t, func(t *testing.T, s *fixture) {
		s.waits = make(chan struct{}, 1)
		s.expect("enqueue", `{"queue":"q","id":"a","payload":1}`)
		go s.expect("wait-outcome", `{"queue":"q","id":"a"}`, `"ready"`)
		synctest.Wait()
		status, body := s.post("/v1/wait-outcome", `{"queue":"q","id":"a"}`)
		refused(t, status, body, 503, "too_many_waits")
		s.end()
		if synctest.Wait(); len(s.waits) != 0 {
			t.Error("a request still waits")
		}
	})
}

func TestRunNowAndCancel(t *testing.T) {
	for _, route := range []string{"retry", "release", "fail", "reap"} {
		s := newFixture(t)
		s.expect("enqueue", `{"queue":"q","id":"a","payload":1,"delay_ms":3600000}`)
		s.expect("run-now", `{"queue":"q","id":"a"}`)
		r := s.take()
		s.expect("cancel", `{"queue":"q","id":"a"}`, `"running":true`)
		s.expect("extend", r+`,"lease_ms":60000}`, `"cancelling":true`)
		s.expect(route, r+"}", `"cancelled"`)
		s.expect("status", "", `"cancelled":1`)
	}
}

func TestFlow(t *testing.T) {
	s := newFixture(t)
	s.expect("enqueue-flow", `{"queue":"q","id":"p","payload":0,"children":[
		{"id":"a","payload":1},{"queue":"other","id":"b","payload":2,"optional":true}]}`, `"queue":"other","id":"b"`)
	s.expect("cancel", `{"queue":"other","id":"b"}`, `"running":false`)
	s.expect("status", "", `"waiting":1`)
	s.expect("messages?queue=q", "", `"children":2,"live_children":1`, `"parent":{"queue":"q","id":"p"`)
	_, metrics := s.get("/metrics")
	for _, want := range []string{`waiting_messages{queue="q"} 1`, `cancelled_total{queue="other"} 1`} {
		if !strings.Contains(metrics, want) {
			t.Errorf("the metrics lack %s", want)
		}
	}
	s.expect("ack", s.take(`"id":"a"`)+`,"result":7}`)
	s.take(`"id":"p"`, `"children":2`)
	s.expect("children?queue=q&id=p", "", `"result":7`, `"cancelled"`)
}

func TestClaimsFireTicks(t *testing.T) {
	withFakeClock(t, func(t *testing.T, s *fixture) {
		set := s.expect("set-periodic", `{"queue":"q","name":"n","every_ms":7000,"message":{"payload":1,"kind":"k"}}`, `00:00:07Z`)
		s.expect("set-periodic", set, set)
		s.expect("periodic?queue=q", "", strings.TrimSpace(set))
		s.expect("set-periodic", `{"queue":"other","name":"n","every_ms":6000,"message":{"payload":1}}`)
		s.take(`"kind":"k"`, `"enqueued_at":"2000-01-01T00:00:07Z"`)
		s.expect("status?queue=other", "", `"ready":1`, `"periodic":1`)
		s.expect("delete-periodic", `{"queue":"q","name":"n"}`)
		s.expect("periodic?queue=q", "", `[]`)
	})
}

func TestClaimSleepsOnLimitedQueue(t *testing.T) {
	withFakeClock(t, func(t *testing.T, s *fixture) {
		s.expect("configure", `{"queue":"q","rate":1,"per_ms":4000}`)
		s.expect("configure", `{"queue":"q","concurrency":1}`, `"concurrency":1,"rate":1,"per_ms":4000`)
		s.expect("enqueue-batch", `{"queue":"q","messages":[{"payload":1},{"payload":2}]}`)
		r, waits, start := s.take(), 0, time.Now()
		s.store.waits = func(ctx context.Context, q ...string) error {
			if waits++; waits > 1 {
				t.Error("the claim polls")
				<-ctx.Done()
			}
			return s.store.Store.WaitDue(ctx, q...)
		}
		time.AfterFunc(time.Second, func() { s.expect("ack", r+"}") })
		if s.take(); time.Since(start) < 4*time.Second {
			t.Errorf("claimed after %v", time.Since(start))
		}
		s.expect("configure", `{"queue":"q","rate":0,"retention_ms":5}`)
		s.expect("status", "", `{"retention_ms":5,"max_pending":0,"concurrency":1,"rate":0,"per_ms":0`)
	})
}

func TestErrorsNameTheField(t *testing.T) {
	s := newFixture(t)
	nested := func(levels int) string {
		return strings.Repeat(`{"queue":"q","payload":1,"children":[`, levels) + strings.Repeat("]}", levels)
	}
	for _, c := range []struct{ route, body, field, text string }{
		{"configure", `{"queue":"q","rate":1}`, "rate", "rate and per_ms"},
		{"configure", `{"queue":"q","per_ms":0}`, "", "rate and per_ms"}, // must not remove the rate
		{"configure", `{"queue":"q","group_rate":1}`, "group_rate", "group_rate and group_per_ms"},
		{"configure", `{"queue":"q","retention_ms":9223372036854775807}`, "", "retention_ms is"},
		{"enqueue", `{"queue":"q","payload":1,"unique_for_ms":1}`, "unique_for_ms", "requires unique"},
		{"enqueue", `{"queue":"q","payload":1,"unique_forever":true}`, "", "unique_forever requires unique"},
		{"enqueue", `{"queue":"q","payload":1,"unique":"u","unique_for_ms":0,"unique_forever":true}`, "", "not both"},
		{"enqueue", `{"queue":"q","payload":1,"unique":"\ud800"}`, "", "unique must be"},
		{"enqueue", `{"queue":"q","payload":1,"headers":{"a":"1","a":"2"}}`, "", "headers must be"},
		{"enqueue-batch", `{"queue":"q","messages":[{"payload":1,"priority":-1}]}`, "priority", "priority is -1"},
		{"enqueue-flow", `{"queue":"q","payload":1,"children":[{}]}`, "", "children[0]: the field payload"},
		{"enqueue-flow", nested(rules.MaxFlowDepth + 1), "", "16 levels"},
		{"set-periodic", `{"queue":"q","name":"n","cron":"0 0 30 2 *","zone":"UTC","message":{"payload":1}}`, "cron", "cron "},
		{"set-periodic", `{"queue":"q","name":"n","message":{"unique":"u"}}`, "", `message: unknown field "unique"`},
	} {
		status, body := s.post("/v1/"+c.route, c.body)
		if l := must[errorLine](t, 200, body); status != 400 || l.Field != c.field || !strings.Contains(l.Error, c.text) {
			t.Errorf("%+v: got %d %s", c, status, body)
		}
	}
	s.expect("status", "", `"revision":0`)
	s.expect("enqueue-flow", nested(rules.MaxFlowDepth))
}

func TestUniqueWhileLive(t *testing.T) {
	s := newFixture(t)
	const body = `{"queue":"q","payload":1,"unique":"u","unique_for_ms":0}`
	s.expect("enqueue", body)
	status, text := s.post("/v1/enqueue", body)
	refused(t, status, text, 409, "duplicate")
	s.expect("ack", s.take()+"}")
	s.expect("enqueue", body)
}

func TestUniqueForever(t *testing.T) {
	s := newFixture(t)
	const body = `{"queue":"q","payload":1,"unique":"a é","unique_forever":true,"if_exists":"keep"}`
	const key = `{"queue":"q","unique":"a é"}`
	s.expect("enqueue", body)
	status, text := s.post("/v1/free-unique", key)
	refused(t, status, text, 409, "duplicate")
	s.expect("fail", s.take()+"}")
	s.expect("enqueue", body, `"kept":true,"state":"failed"`)
	s.expect("free-unique", key)
	status, text = s.post("/v1/free-unique", key)
	refused(t, status, text, 404, "not_found")
}

func TestReleaseForASleep(t *testing.T) {
	withFakeClock(t, func(t *testing.T, s *fixture) {
		const schedule = `{"queue":"q","name":"n"`
		s.expect("set-periodic", schedule+`,"every_ms":3600000,"message":{"payload":1}}`)
		s.expect("run-periodic", schedule+"}")
		s.expect("release", s.take()+`,"delay_ms":60000,"sleep":true}`)
		time.Sleep(time.Second) // a run by hand is named after its time
		if _, text := s.post("/v1/run-periodic", schedule+"}"); strings.Contains(text, "kept") {
			t.Errorf("the sleeping message held up its schedule: %s", text)
		}
	})
}

func TestReleaseOfAnUnhandledKind(t *testing.T) {
	s := newFixture(t)
	s.expect("enqueue", `{"queue":"q","id":"a","payload":1,"kind":"resize"}`)
	s.expect("release", s.take()+`,"unhandled":true,"delay_ms":60000}`)
	s.expect("message?queue=q&id=a", "", `"blocker":{"reason":"unhandled_kind"`, `"returned":"unhandled"`)
}

func TestSnoozeIsCountedAndKeepsItsReason(t *testing.T) {
	s := newFixture(t)
	s.expect("enqueue", `{"queue":"q","id":"a","payload":1}`)
	s.expect("release", s.take()+`,"error":"stopping"}`)
	s.expect("release", s.take()+`,"error":"no such host","delay_ms":60000}`)
	s.expect("message?queue=q&id=a", "", `"error":"stopping"`, `"error":"no such host"`)
	s.expect("load", `{"queue":"q","id":"a","lease_ms":60000}`, `"snoozes":1`)
}

func TestRunPeriodic(t *testing.T) {
	withFakeClock(t, func(t *testing.T, s *fixture) {
		s.expect("set-periodic", `{"queue":"q","name":"p","every_ms":7000,"message":{"id":"a","payload":1}}`)
		s.expect("run-periodic", `{"queue":"q","name":"p"}`, `"id":"a"`)
		s.expect("run-periodic", `{"queue":"q","name":"p"}`, `"id":"a"`, `"kept":true`)
		listed := s.expect("periodic", "", `"next":"2000-01-01T00:00:07Z"`, `"last_run":"2000-01-01T00:00:00Z"`, `"state":"ready"`)
		s.expect("set-periodic", strings.TrimSuffix(strings.TrimPrefix(listed, `{"periodic":[`), "]}\n"))
	})
}

func TestSkippedTicks(t *testing.T) {
	withFakeClock(t, func(t *testing.T, s *fixture) {
		s.expect("set-periodic", `{"queue":"q","name":"p","every_ms":1000,"message":{"payload":1}}`)
		s.expect("set-periodic", `{"queue":"all","name":"p","every_ms":1000,"keep_all":true,"message":{"payload":1}}`)
		for range 3 {
			time.Sleep(time.Second)
			s.expect("reap", "{}")
		}
		s.expect("periodic?queue=q", "", `"keep_all":false`, `"skipped":2`)
		s.expect("periodic?queue=all", "", `"keep_all":true`, `"skipped":0`)
	})
}

func TestGroups(t *testing.T) {
	withFakeClock(t, func(t *testing.T, s *fixture) {
		s.expect("configure", `{"queue":"q","group_concurrency":2,"group_rate":1,"group_per_ms":1000}`, `"group_concurrency":2,"group_rate":1,"group_per_ms":1000`)
		s.expect("pause", `{"queue":"q","group":"b"}`)
		s.expect("enqueue-batch", `{"queue":"q","messages":[{"id":"b1","group":"b","payload":1},{"id":"a1","group":"a","payload":1}]}`)
		s.expect("claim", `{"queue":"q","lease_ms":1000}`, `"id":"a1"`, `"group":"a"`)
		s.expect("message?queue=q&id=b1", "", `"reason":"group_paused"`)
		s.expect("groups?queue=q&limit=1", "", `[{"name":"a","pending":0,"ready":0,"processing":1,"paused":false,"limited":true,"limited_until":`, `"next":"a"`)
		s.expect("groups?queue=q&after=a", "", `[{"name":"b","pending":1,"ready":1,"processing":0,"paused":true,"limited":false}]`, `"next":""`)
		s.expect("resume", `{"queue":"q","group":"b"}`)
		s.expect("claim", `{"queue":"q","lease_ms":1000}`, `"id":"b1"`)
	})
}

func TestBackPressure(t *testing.T) {
	withFakeClock(t, func(t *testing.T, s *fixture) {
		s.expect("configure", `{"queue":"q","max_pending":1}`, `"max_pending":1`)
		s.expect("enqueue", `{"queue":"q","id":"a","payload":1,"ttl_ms":90000}`)
		status, body := s.post("/v1/enqueue", `{"queue":"q","payload":2}`)
		refused(t, status, body, 429, "queue_full")

		s.expect("release", s.take()+`,"pause_ms":60000}`)
		s.expect("status", "", `"paused":true,"paused_until":"2000-01-01T00:01:00Z"`)
		time.Sleep(time.Minute)
		r := s.take()
		s.expect("pause", `{"queue":"q","for_ms":1000}`)
		s.expect("status", "", `"paused_until":"2000-01-01T00:01:01Z"`)

		time.Sleep(30 * time.Second)
		s.expect("retry", r+"}", `"result":"expired"`)
		s.expect("outcome?queue=q&id=a", "", `"state":"expired"`)
	})
}
