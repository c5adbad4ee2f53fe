//go:build unix

package api

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

func (s *fixture) failedIDs(filter string) []string {
	entries := query[pageLine](s, "/v1/messages?state=failed&"+filter, "").Entries
	return slices.Sorted(slices.Values(convert(entries, func(l listedLine) string { return l.ID })))
}

// With each filter, a bulk action changes the messages that the list shows and
// no others.
func TestBulkActsOnWhatIsListed(t *testing.T) {
	for _, field := range wire.Fields(reflect.TypeFor[filterIn]()) {
		for _, action := range []string{"reprocess", "purge"} {
			now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
			s := newFixture(t)
			s.store.Store = memory.New(&memory.Options{Now: func() time.Time { return now }})
			for _, id := range []string{"old", "new"} {
				query[nothing](s, "/v1/enqueue", fmt.Sprintf(`{"queue":%q,"id":%[1]q,"key":%[1]q,"group":%[1]q,"kind":%[1]q,"payload":1}`, id))
				d := query[deliveryLine](s, "/v1/load", fmt.Sprintf(`{"queue":%q,"id":%[1]q,"lease_ms":1000}`, id))
				query[nothing](s, "/v1/fail", fmt.Sprintf(`{"receipt":%q,"error":"%ser error"}`, d.Receipt, id))
				now = now.Add(24 * time.Hour)
			}
			value, chosen, spared := "new", []string{"new"}, []string{"old"}
			switch field.JSON {
			case "since":
				value = "2030-01-01T13:00:00+01:00"
			case "until":
				value, chosen, spared = "2030-01-01T12:00:00.000Z", spared, chosen
			case "pattern":
				value = query[failuresOut](s, "/v1/failures?q=new", "").Patterns[0].ID
			case "namespace":
				chosen, spared = nil, []string{"new", "old"}
			}
			filter := field.JSON + "=" + url.QueryEscape(value)
			listed := s.failedIDs(filter)
			counted := query[failuresOut](s, "/v1/failures?"+filter, "").Total
			s.finish(action, s.selected(fmt.Sprintf(`{%q:%q}`, field.JSON, value), len(chosen)))
			if left := s.failedIDs(""); !slices.Equal(listed, chosen) || counted != len(chosen) || !slices.Equal(left, spared) {
				t.Errorf("%s %s: listed %q, counted %d and left %q", action, filter, listed, counted, left)
			}
		}
	}
}

// The request test takes its expectations from the schema, so it would not notice
// if both the schema and the server allowed these.
func TestEmptyFiltersAreRefused(t *testing.T) {
	s := newFixture(t)
	for _, field := range wire.Fields(reflect.TypeFor[filterIn]()) {
		if field.JSON != "namespace" { // the default namespace has an empty name
			status, body := s.post("/v1/select-failed", `{"`+field.JSON+`":""}`)
			refused(t, status, body, http.StatusBadRequest, "invalid")
		}
	}
}

// A showCounter counts the payloads that are read, and has lost the message "gone".
type showCounter struct {
	queue.Store
	reads int
}

func (s *showCounter) Show(ctx context.Context, ref queue.Ref) (queue.Entry, error) {
	s.reads++
	if ref.ID == "gone" {
		return queue.Entry{}, queue.ErrNotFound
	}
	return s.Store.Show(ctx, ref)
}

func TestPreviews(t *testing.T) {
	s := newFixture(t)
	store := &showCounter{Store: s.store.Store}
	s.store.Store = store
	cases := []struct{ id, payload, want string }{
		{"short", "{\n \"to\": \"a b\" }", `{"to":"a b"}`},
		{"long", `"` + strings.Repeat("é", 200) + `"`, `"` + strings.Repeat("é", 119) + "…"},
		{"large", `"` + strings.Repeat("x", maxPreviewBytes) + `"`, ""},
		{"gone", "1", ""},
	}
	for _, c := range cases {
		query[nothing](s, "/v1/enqueue", `{"queue":"q","id":"`+c.id+`","payload":`+c.payload+`}`)
	}
	query[nothing](s, "/v1/enqueue-batch", `{"queue":"q","messages":[`+strings.Repeat(`{"payload":1},`, maxPreviews)+`{"payload":1}]}`)

	query[pageLine](s, "/v1/messages?limit=1", "")
	if store.reads != 0 {
		t.Errorf("a listing without previews read %d payloads", store.reads)
	}
	entries := query[pageLine](s, "/v1/messages?preview=true&limit=1000", "").Entries
	for i, c := range cases {
		if got := entries[i].Preview; got != c.want {
			t.Errorf("%s: got %q, want %q", c.id, got, c.want)
		}
	}
	if want := maxPreviews - 1; store.reads != want {
		t.Errorf("read %d payloads, want %d", store.reads, want)
	}
	s.failWith("short", "no")
	if got := query[failuresOut](s, "/v1/failures?preview=true", "").Patterns[0].Preview; got != cases[0].want {
		t.Errorf("the pattern's preview is %q", got)
	}
}
