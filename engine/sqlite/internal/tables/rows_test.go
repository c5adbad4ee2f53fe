package tables

import (
	"fmt"
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// fill gives every field of v a different value.
func fill(v reflect.Value, n *int64) {
	switch *n++; v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), n)
	case reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i), n)
		}
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Map:
		v.Set(reflect.ValueOf(map[string]string{"n": fmt.Sprint(*n)}))
	case reflect.Slice:
		if v.Type() == reflect.TypeFor[[]byte]() {
			return // Payload.Data is stored apart from the row
		}
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	default:
		v.Set(reflect.ValueOf(*n).Convert(v.Type()))
	}
}

// A field that is added to a record fails this test until it has a column.
func TestEveryFieldHasAColumn(t *testing.T) {
	var r struct {
		Queue    core.Queue
		Slot     core.Slot
		Failed   core.Failed
		Outcome  core.OutcomeNote
		History  core.HistoryNote
		Unique   core.UniqueNote
		Child    core.ChildNote
		Flow     core.FlowNote
		Removal  core.RemovalNote
		Periodic core.Periodic
		Group    core.Group
	}
	fill(reflect.ValueOf(&r).Elem(), new(int64))
	r.Queue.Import = core.OpenImport{} // only the file engine opens imports
	pending, failed := r.Slot.Pending, r.Failed.Message
	pending.Lease, pending.Returned = nil, ""
	failed.Lease, failed.Returned, failed.DelayedAt, failed.State = nil, "", 0, queue.Failed
	retained := r.Outcome.Message
	retained.Lease, retained.Returned, retained.DelayedAt, retained.State = nil, "", 0, queue.Completed
	retained.Key, retained.Attempts, retained.Meta = "k", 1000, &core.Meta{Kind: "kind"}
	r.Outcome.State, r.Outcome.Generation = retained.State, retained.Generation

	records := map[string]any{
		"group q a": r.Group, "queue q": r.Queue, "slot q a": r.Slot, "failed n a": r.Failed, "periodic q a": r.Periodic,
		"note q last:a": r.Outcome, "note q unique:a": r.Unique, "note q child:a:0000": r.Child,
		"note q history:a": r.History, "note q flow:a": r.Flow, "note q removal": r.Removal,
	}
	for key, want := range records {
		for m := range core.Refs(key, want) {
			m.Payload.Object, m.Payload.Sum, m.Payload.Data = "", 0, nil
		}
		var got any
		for _, written := range rowsOf(nil, key, want) {
			encodeMeta(nil, written)
			read := rangeFrom(key).newRow()
			for i, c := range read.columns(nil) {
				reflect.ValueOf(c.value).Elem().Set(reflect.ValueOf(written.columns(nil)[i].value).Elem())
			}
			got = read.record(got)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", key, diff)
		}
	}
}
