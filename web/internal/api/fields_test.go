//go:build unix

package api

import (
	"encoding/json"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/enginetest/everyfield"
	"example.com/holdfast/queue"
)

var wordStart = regexp.MustCompile(`([a-z])([A-Z])`)

// jsonField returns the JSON name and text that a field of m must have.
func jsonField(t *testing.T, m queue.Message, f reflect.StructField) (name string, text json.RawMessage) {
	name = strings.ToLower(wordStart.ReplaceAllString(f.Name, "${1}_$2"))
	value := reflect.ValueOf(m).FieldByIndex(f.Index).Interface()
	switch v := value.(type) {
	case []byte:
		return name, v
	case time.Duration:
		name += "_ms"
		value = v.Milliseconds()
	case queue.IfExists:
		value = v.String()
	}
	text, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return name, text
}

// setFields returns the fields of m that are not zero, as JSON. If in is not nil,
// it returns only those that the struct in has too.
func setFields(t *testing.T, m queue.Message, in any) map[string]json.RawMessage {
	fields := map[string]json.RawMessage{}
	for _, f := range everyfield.Fields() {
		if reflect.ValueOf(m).FieldByIndex(f.Index).IsZero() {
			continue
		}
		if in != nil && !reflect.ValueOf(in).FieldByName(f.Name).IsValid() {
			continue
		}
		name, text := jsonField(t, m, f)
		fields[name] = text
	}
	return fields
}

// Every field of a message can be enqueued, and is returned wherever the Go API
// returns it.
func TestEveryFieldOverHTTP(t *testing.T) {
	for variant, m := range everyfield.Messages(t, time.Now()) {
		t.Run(variant, func(t *testing.T) {
			now := time.Now().Truncate(time.Millisecond)
			s := newFixture(t)
			s.store.Store = memory.New(&memory.Options{Now: func() time.Time { return now }})
			ok := func(status int, body string) string {
				t.Helper()
				must[any](t, status, body)
				return body
			}
			wantFields := func(body string, in any) {
				t.Helper()
				for name, text := range setFields(t, m, in) {
					if field := `"` + name + `":` + string(text); !strings.Contains(body, field) {
						t.Errorf("%s is not in %s", field, body)
					}
				}
			}
			enqueue := func(name string) {
				fields := setFields(t, m, nil)
				fields["queue"] = json.RawMessage(`"` + name + `"`)
				body, err := json.Marshal(fields)
				if err != nil {
					t.Fatal(err)
				}
				ok(s.post("/v1/enqueue", string(body)))
			}

			enqueue("checked")
			enqueue("claimed")
			wantFields(ok(s.get("/v1/message?queue=claimed&id="+m.ID)), queue.Entry{})
			wantFields(ok(s.post("/v1/load", `{"queue":"claimed","id":"`+m.ID+`","lease_ms":1000}`)), queue.Delivery{})
			everyfield.Check(t, s.store, "checked", m, func(d time.Duration) { now = now.Add(d) })
		})
	}
}
