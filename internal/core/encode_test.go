package core

import (
	"reflect"
	"testing"

	"github.com/go-json-experiment/json"
)

// fill gives every field that v reaches a value of its own.
func fill(v reflect.Value, n *int) {
	*n++
	switch {
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), n)
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i), n)
		}
	case v.Kind() == reflect.String:
		v.SetString("\"\\\t<é\u2028" + number(int64(*n)))
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(int64(*n))
	case v.CanUint():
		v.SetUint(uint64(*n))
	case v.Kind() == reflect.Map:
		v.Set(reflect.ValueOf(map[string]string{"name": "value"}))
	default:
		v.SetBytes([]byte("1")) // panics for a new kind of field
	}
}

func TestAppendJSONEqualsMarshal(t *testing.T) {
	var full Slot
	fill(reflect.ValueOf(&full).Elem(), new(int))
	for name, s := range map[string]Slot{
		"every field":  full,
		"zero fields":  {Claimed: &Message{Payload: &Payload{}, Meta: &Meta{}, Lease: &Lease{}}},
		"nil pointers": {Pending: &Message{Payload: &Payload{}}},
	} {
		got, err := s.AppendJSON(nil)
		if want := must(json.Marshal(s)); err != nil || string(got) != string(want) {
			t.Errorf("%s: %v\n got %s\nwant %s", name, err, got, want)
		}
	}
	for _, m := range []*Message{{Payload: &Payload{}, Key: "\xff"}, {Payload: &Payload{}, Meta: &Meta{Kind: "\xff"}}} {
		if text, err := (Slot{Pending: m}).AppendJSON(nil); err == nil {
			t.Errorf("encoded invalid UTF-8: %s", text)
		}
	}
}
