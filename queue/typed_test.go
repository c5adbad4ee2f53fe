package queue_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/queue"
)

type typedMail struct {
	To   string  `json:"to"`
	Size float64 `json:"size,omitempty"`
}

func typedStore(t *testing.T) *memory.Store {
	t.Helper()
	s := memory.New(nil)
	t.Cleanup(func() { s.Close() })
	return s
}

// typedPayload returns the stored payload.
func typedPayload(t *testing.T, s queue.Store, id string) string {
	t.Helper()
	shown, err := s.Show(t.Context(), queue.Ref{Queue: "mail", ID: id})
	if err != nil {
		t.Fatalf("show %s: %v, %v", id, shown, err)
	}
	return string(shown.Payload)
}

func TestTypedValues(t *testing.T) {
	ctx := t.Context()
	s := typedStore(t)
	q := queue.New[typedMail](s, "mail")
	if q.Name() != "mail" || q.Store() == nil {
		t.Fatalf("a handle on %q of %v", q.Name(), q.Store())
	}
	want := typedMail{To: "<a&b>@example.org\u2028", Size: 1.5}
	due := time.Now().Add(-time.Hour)
	e, err := q.Enqueue(ctx, want, queue.EnqueueOptions{ID: "a", Key: "k", NotBefore: due})
	if err != nil || e.ID != "a" || e.Queue != "mail" {
		t.Fatalf("enqueued %+v, %v", e, err)
	}
	// encoding/json always escapes U+2028.
	if got := typedPayload(t, s, "a"); got != `{"to":"<a&b>@example.org\u2028","size":1.5}` {
		t.Errorf("the payload is %s", got)
	}
	if _, err := q.Enqueue(ctx, want, queue.EnqueueOptions{ID: "a"}); !errors.Is(err, queue.ErrDuplicate) {
		t.Errorf("enqueued again: %v", err)
	}
	if e, err := q.Enqueue(ctx, want, queue.EnqueueOptions{ID: "a", IfExists: queue.Keep}); err != nil || !e.Kept {
		t.Errorf("enqueued with keep: %+v, %v", e, err)
	}
	if got := claimValues(t, q); !slices.Equal(got, []typedMail{want}) {
		t.Errorf("received %+v", got)
	}
}

// claimValues claims, decodes and acks all ready messages.
func claimValues[T any](t *testing.T, q queue.Queue[T]) (values []T) {
	t.Helper()
	claimed, err := q.Store().Claim(t.Context(), q.Name(), queue.ClaimOptions{Max: 100})
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range claimed.Deliveries {
		value, err := q.Decode(d)
		if err := errors.Join(err, q.Store().Ack(t.Context(), d.Receipt)); err != nil {
			t.Fatal(err)
		}
		values = append(values, value)
	}
	return values
}

func TestTypedBatch(t *testing.T) {
	ctx := t.Context()
	q := queue.New[float64](typedStore(t), "mail")
	es, err := q.EnqueueBatch(ctx, []float64{3, 1, 2}, queue.EnqueueOptions{})
	if err != nil || len(es) != 3 || es[0].Revision != es[2].Revision {
		t.Fatalf("enqueued %+v, %v", es, err)
	}
	_, err = q.EnqueueBatch(ctx, []float64{4, math.NaN(), 5, math.Inf(1)}, queue.EnqueueOptions{})
	var refused *queue.BatchError
	if !errors.As(err, &refused) || len(refused.Refused) != 2 || refused.Refused[0].Index != 1 || refused.Refused[1].Index != 3 ||
		!errors.Is(err, queue.ErrInvalidPayload) {
		t.Errorf("a batch that does not encode: %v", err)
	}
	if got := claimValues(t, q); !slices.Equal(got, []float64{3, 1, 2}) {
		t.Errorf("received %v", got)
	}
}

func TestValueThatCannotBeEncodedIsRefusedByEveryCall(t *testing.T) {
	ctx, s := t.Context(), typedStore(t)
	q, o := queue.New[any](s, "mail"), queue.EnqueueOptions{}
	bad := func() {}
	errOf := func(_ any, err error) error { return err }
	for call, err := range map[string]error{
		"Enqueue":     errOf(q.Enqueue(ctx, bad, o)),
		"Update":      errOf(s.Update(ctx, q.Change(1, o), q.Change(bad, o))),
		"Flow":        errOf(s.Update(ctx, q.Flow(1, o, q.Flow(bad, o)))),
		"SetPeriodic": errOf(q.SetPeriodic(ctx, bad, queue.Periodic{Name: "tick", Every: time.Hour})),
	} {
		if _, ok := errors.AsType[*json.UnsupportedTypeError](err); !ok || !errors.Is(err, queue.ErrInvalidPayload) {
			t.Errorf("%s: got %v, want ErrInvalidPayload and its cause", call, err)
		}
	}
	if got := claimValues(t, q); got != nil {
		t.Errorf("enqueued %v", got)
	}
}

func TestTypedValueWithAPointerMarshaler(t *testing.T) {
	type payment struct{ Amount big.Int }
	m := queue.New[payment](nil, "q").Message(payment{*big.NewInt(42)}, queue.EnqueueOptions{})
	if got, want := string(m.Payload), `{"Amount":42}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestTypedRawMessage(t *testing.T) {
	ctx := t.Context()
	s := typedStore(t)
	q := queue.New[json.RawMessage](s, "mail")
	for _, raw := range []string{
		`{ "b":9007199254740993, "a":1.0, "z":-0, "e":1e400, "s":"<a&b>` + "\u2028" + `" }`, " [1 , 2]\n", `"\ud800"`, `null`,
	} {
		if _, err := q.Enqueue(ctx, json.RawMessage(raw), queue.EnqueueOptions{ID: "a"}); err != nil {
			t.Fatal(err)
		}
		if got := typedPayload(t, s, "a"); got != raw {
			t.Errorf("the payload is %q, want %q", got, raw)
		}
		if got := claimValues(t, q); len(got) != 1 || string(got[0]) != raw {
			t.Errorf("received %q, want %q", got, raw)
		}
	}
	for _, raw := range []string{"", "{", "1 2"} {
		if _, err := q.Enqueue(ctx, json.RawMessage(raw), queue.EnqueueOptions{}); !errors.Is(err, queue.ErrInvalidPayload) {
			t.Errorf("%q: %v", raw, err)
		}
	}
}

func TestTypedFlowAndSchedule(t *testing.T) {
	ctx, s := t.Context(), typedStore(t)
	mail, sizes := queue.New[typedMail](s, "mail"), queue.New[int](s, "sizes")
	var o queue.EnqueueOptions
	if _, err := s.Update(ctx, mail.Flow(typedMail{To: "x"}, o, sizes.Flow(1, o), sizes.Flow(2, o))); err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(claimValues(t, mail), claimValues(t, sizes), claimValues(t, mail))
	if want := "[] [1 2] [{x 0}]"; got != want {
		t.Errorf("received %s, want %s", got, want)
	}

	if _, err := sizes.SetPeriodic(ctx, 7, queue.Periodic{Name: "tick", Every: time.Hour, Message: queue.Message{Kind: "k"}}); err != nil {
		t.Fatal(err)
	}
	list, err := s.ListPeriodic(ctx, "sizes")
	if err != nil || len(list) != 1 || string(list[0].Message.Payload) != "7" || list[0].Message.Kind != "k" {
		t.Errorf("the schedules are %+v, %v", list, err)
	}
}

func TestDecodeErrorNamesTheDefectButNotTheValue(t *testing.T) {
	type order struct {
		Count int8
		Due   time.Time
		Total int `json:",string"`
	}
	for payload, want := range map[string]string{
		`{"Count":4711}`:    "Count",
		`{"Count":"4711"}`:  "int8",
		`{"Due":"4711"}`:    "time",
		`{"Total":"x4711"}`: "string",
	} {
		_, err := queue.New[order](nil, "q").Decode(queue.Delivery{Payload: []byte(payload)})
		if text := fmt.Sprint(err); !strings.Contains(text, want) || strings.Contains(text, "4711") {
			t.Errorf("%s: got %q, want %q without the value", payload, text, want)
		}
	}
}

func TestMessageHasEveryOption(t *testing.T) {
	o := queue.EnqueueOptions{
		ID: "a", Key: "b", NotBefore: time.Unix(1, 0), Delay: 2, IfExists: queue.Keep, Unique: "c",
		UniqueFor: 3, Priority: 4, Retention: 5, Kind: "d", Headers: map[string]string{"e": "f"},
		Group: "g", NotAfter: time.Unix(6, 0), TTL: 7,
	}
	m := reflect.ValueOf(queue.New[int](nil, "mail").Message(1, o))
	for field, got := range m.Fields() {
		if field.Name == "Payload" || !field.IsExported() {
			continue
		}
		want := reflect.ValueOf(o).FieldByName(field.Name)
		if !want.IsValid() || want.IsZero() || !reflect.DeepEqual(got.Interface(), want.Interface()) {
			t.Errorf("%s is %v, want the option %v", field.Name, got, want)
		}
	}
}
