//go:build unix

package api

import (
	"encoding/json"
	"errors"
	"net/http"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"example.com/holdfast/internal/wire"
)

func TestInvalidBodies(t *testing.T) {
	s := newFixture(t)
	for name, c := range map[string]struct{ path, body, want string }{
		"nothing":                    {"/v1/ack", " ", "not one JSON object"},
		"not an object":              {"/v1/ack", `["a"]`, "not one JSON object"},
		"truncated object":           {"/v1/ack", `{"receipt":"a"`, "not JSON"},
		"truncated value":            {"/v1/ack", `{"receipt":"a`, "not JSON"},
		"trailing data":              {"/v1/ack", `{"receipt":"a"} {}`, "not JSON"},
		"an unknown field":           {"/v1/ack", `{"receipt":"a","force":true}`, `"force"`},
		"a long name":                {"/v1/ack", `{"` + strings.Repeat("\u00e9", 100) + `":1}`, `\u00e9\u00e9"…`},
		"wrong case":                 {"/v1/ack", `{"Receipt":"a"}`, "receipt"},
		"duplicate field":            {"/v1/ack", `{"receipt":"a","receipt":"b"}`, "receipt occurs twice"},
		"missing field":              {"/v1/ack", `{}`, "receipt is missing"},
		"wrong type":                 {"/v1/ack", `{"receipt":1}`, "receipt must be a string"},
		"a fraction":                 {"/v1/claim", `{"queue":"a","lease_ms":1.5}`, "lease_ms must be"},
		"no lease":                   {"/v1/claim", `{"queue":"a"}`, "lease_ms is missing"},
		"a lease of zero":            {"/v1/claim", `{"queue":"a","lease_ms":0}`, "lease_ms"},
		"unlimited lease":            {"/v1/claim", `{"queue":"a","lease_ms":-1}`, "lease_ms"},
		"lease too long":             {"/v1/load", `{"queue":"a","id":"b","lease_ms":86400001}`, "from 1 to 86400000"},
		"an extension":               {"/v1/extend", `{"receipt":"a","lease_ms":0}`, "lease_ms"},
		"too many":                   {"/v1/claim", `{"queue":"a","lease_ms":1,"max":101}`, "from 1 to 100"},
		"wait too long":              {"/v1/claim", `{"queue":"a","lease_ms":1,"wait_ms":25001}`, "from 0 to 25000"},
		"no payload":                 {"/v1/enqueue", `{"queue":"a"}`, "payload is missing"},
		"both delay and time":        {"/v1/enqueue", `{"queue":"a","payload":1,"delay_ms":5,"not_before":"2026-01-01T00:00:00Z"}`, "not both"},
		"negative delay":             {"/v1/enqueue", `{"queue":"a","payload":1,"delay_ms":-1}`, "delay_ms is -1"},
		"within a batch":             {"/v1/enqueue-batch", `{"queue":"a","messages":[{"payload":1},{"payload":1,"idd":"x"}]}`, `messages[1]: unknown field "idd"`},
		"missing in a batch":         {"/v1/enqueue-batch", `{"queue":"a","messages":[{"id":"x"}]}`, "payload is missing"},
		"an empty batch":             {"/v1/enqueue-batch", `{"queue":"a","messages":[]}`, "from 1 to"},
		"embedded field type":        {"/v1/retry", `{"receipt":1}`, "!receipt must be a string"},
		"in a query":                 {"/v1/claim?max=5", `{"queue":"a","lease_ms":1}`, "query"},
		"batch too large":            {"/v1/enqueue-batch", `{"queue":"a","messages":[` + strings.Repeat(`{"payload":1},`, 10000) + `{"payload":1}]}`, "more than 10000"},
		"null batch":                 {"/v1/enqueue-batch", `{"queue":"a","messages":null}`, "messages must not be null"},
		"batch not an array":         {"/v1/enqueue-batch", `{"queue":"a","messages":{}}`, "messages must be an array"},
		"null":                       {"/v1/reap", `null`, "not one JSON object"},
		"a null filter":              {"/v1/select-failed", `{"pattern":null}`, "pattern"},
		"a bad time":                 {"/v1/enqueue", `{"queue":"a","payload":1,"not_before":"soon"}`, "not_before must be an RFC 3339 time"},
		"duplicate field in a batch": {"/v1/enqueue-batch", `{"queue":"a","messages":[{"payload":null,"payload":1}]}`, "twice"},
	} {
		t.Run(name, func(t *testing.T) {
			status, body := s.post(c.path, c.body)
			if l := refused(t, status, body, http.StatusBadRequest, "invalid"); !strings.Contains("!"+l.Error, c.want) {
				t.Errorf("got %q, want %q in it", l.Error, c.want)
			}
		})
	}
	if status, body := s.get("/v1/status"); must[statusLine](t, status, body).Revision != 0 {
		t.Errorf("a refused request changed the store: %s", body)
	}
}

func TestInvalidQueries(t *testing.T) {
	s := newFixture(t)
	for path, want := range map[string]string{
		"/v1/message":                     "queue is missing",
		"/v1/messages?queue=a&limit=x":    "limit",
		"/v1/messages?queue=a&limit=1001": "from 1 to 1000",
		"/v1/messages?queue=a&queue=b":    "twice",
		"/v1/messages?queue=a&color=x":    `"color"`,
		"/v1/status?oldest=perhaps":       "oldest",
		"/v1/history?range=week":          "range",
		"/v1/message?queue=a%zz&id=b":     "query",
	} {
		status, body := s.get(path)
		if l := refused(t, status, body, http.StatusBadRequest, "invalid"); !strings.Contains(l.Error, want) {
			t.Errorf("%s: got %q, want it to contain %q", path, l.Error, want)
		}
	}
}

func TestMediaTypeAndSize(t *testing.T) {
	s := newFixture(t)
	r := request("POST", "/v1/ack", "{}")
	r.Header.Set("Content-Type", "text/plain")
	status, body := s.send(r)
	refused(t, status, body, http.StatusUnsupportedMediaType, "media_type")
	status, body = s.post("/v1/release", `{"receipt":"`+strings.Repeat("x", smallBody)+`"}`)
	refused(t, status, body, http.StatusRequestEntityTooLarge, "too_large")
	status, body = s.post("/v1/enqueue", `{"queue":"mail","payload":"`+strings.Repeat("x", 16<<20)+`"}`)
	refused(t, status, body, http.StatusRequestEntityTooLarge, "too_large")
}

// An invalid batch is rejected without allocating all its elements.
func TestInvalidBatchAllocatesLittle(t *testing.T) {
	body := []byte(`{"queue":"a","messages":[` + strings.Repeat("0,", 1<<20) + `0]}`)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if err := wire.Decode(body, &enqueueBatchIn{}); err == nil {
		t.Fatal("the invalid batch was accepted")
	}
	runtime.ReadMemStats(&after)
	if took := after.TotalAlloc - before.TotalAlloc; took > 16*uint64(len(body)) {
		t.Errorf("a body of %d bytes took %d bytes of memory", len(body), took)
	}
}

// Decoding never panics, and accepted input has only known and all required
// fields.
func FuzzDecodeRequest(f *testing.F) {
	var ins []reflect.Type
	for _, r := range routes {
		if r.body > 0 {
			ins = append(ins, r.in)
		}
	}
	for i, body := range []string{
		`{"queue":"a","payload":{"n":12345678901234567890}}`, `{"queue":"a","messages":[{"payload":null,"id":"b"}]}`,
		`{"queue":"a","lease_ms":1000,"wait_ms":5}`, `{"queue":"a","id":"b","lease_ms":1}`, `{"receipt":"s:a:b:g:1"}`,
		`{"receipt":"r","delay_ms":1}`, `{"receipt":"r","receipt":"s"}`, `{"Receipt":"r"}`, `[]`, `{}{}`,
	} {
		f.Add(uint8(i), []byte(body))
	}
	f.Fuzz(func(t *testing.T, which uint8, body []byte) {
		in := ins[int(which)%len(ins)]
		v := reflect.New(in)
		if err := wire.Decode(body, v.Interface()); err != nil {
			if !errors.As(err, new(wire.Error)) {
				t.Errorf("unexpected error type: %v", err)
			}
			return
		}
		var fields map[string]json.RawMessage
		if err := json.Unmarshal(body, &fields); err != nil {
			t.Fatalf("accepted a non-object: %v", err)
		}
		for name := range fields {
			if _, err := wire.FindField(wire.Fields(in), "field", name); err != nil {
				t.Errorf("accepted the unknown field %q", name)
			}
		}
		for _, field := range wire.Fields(in) {
			if _, exists := fields[field.JSON]; field.Required && !exists {
				t.Errorf("accepted a body without the required field %s", field.JSON)
			}
		}
	})
}

func TestDecodingKeepsPayloads(t *testing.T) {
	for _, payload := range []string{`null`, `{"a":1, "a":2}`, `"\ud800"`, `1e999`, "\"\xff\""} {
		var one enqueueIn
		var batch enqueueBatchIn
		err := errors.Join(
			wire.Decode([]byte(`{"queue":"q","payload":`+payload+`}`), &one),
			wire.Decode([]byte(`{"queue":"q","messages":[{"payload":`+payload+`}]}`), &batch))
		if err != nil || string(one.Payload) != payload || string(batch.Messages[0].Payload) != payload {
			t.Errorf("%q: got %q, %+v, %v", payload, one.Payload, batch.Messages, err)
		}
	}
}
