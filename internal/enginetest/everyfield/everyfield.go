// Package everyfield builds messages in which every field is set, and checks
// that a store has kept each field. It finds the fields by reflection, so a new
// one fails the tests until engines, HTTP and copy all carry it. Only tests
// import it.
package everyfield

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"example.com/holdfast/queue"
)

// Fields returns the fields of queue.Message that a producer sets.
func Fields() []reflect.StructField {
	return slices.DeleteFunc(reflect.VisibleFields(reflect.TypeFor[queue.Message]()), func(f reflect.StructField) bool {
		return !f.IsExported() || f.Type == reflect.TypeFor[error]()
	})
}

// Messages returns two messages, named for how they are delayed. One has the
// durations Delay and TTL, and the other the times NotBefore and NotAfter. Every
// other field is set in both.
func Messages(t testing.TB, now time.Time) map[string]queue.Message {
	t.Helper()
	var m queue.Message
	for i, f := range Fields() {
		value := valueOf(f, i+1, now)
		if value == nil {
			t.Fatalf("cannot fill Message.%s: add its type to valueOf", f.Name)
		}
		reflect.ValueOf(&m).Elem().FieldByIndex(f.Index).Set(reflect.ValueOf(value).Convert(f.Type))
	}
	delayed, dated := m, m
	delayed.NotBefore = time.Time{}
	delayed.NotAfter = time.Time{}
	dated.Delay = 0
	dated.TTL = 0
	return map[string]queue.Message{"Delay": delayed, "NotBefore": dated}
}

// valueOf returns a valid value for field number n that no other field has, or nil.
func valueOf(f reflect.StructField, n int, now time.Time) any {
	hours := time.Duration(n) * time.Hour
	switch f.Type {
	case reflect.TypeFor[time.Time]():
		return now.Add(hours).Truncate(time.Millisecond).UTC()
	case reflect.TypeFor[time.Duration]():
		return hours
	case reflect.TypeFor[queue.IfExists]():
		return queue.Keep
	case reflect.TypeFor[[]byte]():
		return fmt.Appendf(nil, `{"field":%q}`, f.Name)
	case reflect.TypeFor[map[string]string]():
		return map[string]string{"field": f.Name}
	}
	switch f.Type.Kind() {
	case reflect.String:
		return "my-" + f.Name
	case reflect.Bool:
		return true
	case reflect.Int, reflect.Int64, reflect.Uint64:
		return n
	}
	return nil
}

// byEffect lists the fields that no read returns. Check observes what they do.
var byEffect = []string{"Delay", "TTL", "IfExists", "Unique", "UniqueFor", "Retention"}

// Check requires that the queue holds want, which was just enqueued, and
// completes it. advance moves the store's clock.
func Check(t testing.TB, s queue.Store, name string, want queue.Message, advance func(time.Duration)) {
	t.Helper()
	ctx := t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	again, err := s.Enqueue(ctx, name, want)
	must(err)
	if !again.Kept {
		t.Fatal("IfExists: the message was enqueued a second time")
	}

	shown, err := s.Show(ctx, queue.Ref{Queue: name, ID: want.ID})
	must(err)
	entry := shown
	if want.Delay != 0 {
		want.NotBefore = entry.EnqueuedAt.Add(want.Delay)
		want.NotAfter = entry.EnqueuedAt.Add(want.TTL)
	}
	seen := compare(t, want, entry)

	advance(want.NotBefore.Sub(entry.EnqueuedAt))
	delivery, err := s.Load(ctx, name, want.ID, queue.LoadOptions{})
	must(err)
	seen = append(seen, compare(t, want, delivery)...)
	must(s.Ack(ctx, delivery.Receipt))

	moments := []time.Duration{want.UniqueFor - time.Millisecond, want.UniqueFor, want.Retention - time.Millisecond, want.Retention}
	slices.Sort(moments)
	var elapsed time.Duration
	for _, moment := range moments {
		advance(moment - elapsed)
		elapsed = moment

		probe, err := s.Enqueue(ctx, name, queue.Message{ID: "probe", Payload: []byte("1"), Unique: want.Unique, IfExists: queue.Keep})
		must(err)
		if held := probe.ID == want.ID; held != (elapsed < want.UniqueFor) {
			t.Errorf("Unique, UniqueFor %s: after %s the key is held: %v", want.UniqueFor, elapsed, held)
		}
		outcome, err := s.Outcome(ctx, delivery.Receipt.Ref())
		must(err)
		if kept := outcome.State == queue.Completed; kept != (elapsed < want.Retention) {
			t.Errorf("Retention %s: after %s the outcome is kept: %v", want.Retention, elapsed, kept)
		}
	}

	for _, f := range Fields() {
		if !slices.Contains(seen, f.Name) && !slices.Contains(byEffect, f.Name) {
			t.Errorf("Message.%s is in neither Entry nor Delivery: return it there, or check its effect here", f.Name)
		}
	}
}

// compare checks the fields that the struct got shares with want, and returns
// their names.
func compare(t testing.TB, want queue.Message, got any) (names []string) {
	t.Helper()
	for _, f := range Fields() {
		field := reflect.ValueOf(got).FieldByName(f.Name)
		if !field.IsValid() {
			continue
		}
		names = append(names, f.Name)
		wanted := reflect.ValueOf(want).FieldByIndex(f.Index).Interface()
		if !equal(field.Interface(), wanted) {
			t.Errorf("%T.%s is %v, want %v", got, f.Name, field, wanted)
		}
	}
	return names
}

func equal(a, b any) bool {
	if at, ok := a.(time.Time); ok {
		return at.Equal(b.(time.Time))
	}
	return reflect.DeepEqual(a, b)
}
