package redis

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/tinylib/msgp/msgp"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// Arguments and results travel as MessagePack. The mapping follows the Go types,
// so a new field or call needs no code here:
//
//	struct          table by field name; a result may omit zero fields, and an
//	                argument does if its type is in sparse
//	nil             false; in a result, false and {} are any type's zero value
//	time.Time       Unix milliseconds, rounded up; 0 for the zero time
//	time.Duration   microseconds, rounded up; 0 for queue.NoDeadline
//	queue.IfExists  its name
//	[]byte          string; in a result, also a position in the reply's payloads
//	interface       {name of the dynamic type, value}
//	error           {name in refusals, arguments...}

// sparse lists the structs whose fields are mostly zero. Lua sees those as nil.
var sparse = []reflect.Type{
	reflect.TypeFor[queue.Message](), reflect.TypeFor[queue.AckChange](),
	reflect.TypeFor[core.Meta](), reflect.TypeFor[core.Settings](),
	reflect.TypeFor[core.OutcomeNote](), reflect.TypeFor[core.UniqueNote](), reflect.TypeFor[core.ChildNote](),
	reflect.TypeFor[core.FlowNote](),
	reflect.TypeFor[core.Attempt](),
}

func encodeCall(c core.Call) string {
	b := msgp.AppendString(make([]byte, 0, 1024), c.Name)
	for _, arg := range c.Args {
		b = encode(b, reflect.ValueOf(arg))
	}
	return string(b)
}

func encode(b []byte, v reflect.Value) []byte {
	switch v.Type() {
	case reflect.TypeFor[time.Time]():
		return msgp.AppendInt64(b, max(0, v.Interface().(time.Time).Add(time.Millisecond-1).UnixMilli()))
	case reflect.TypeFor[time.Duration]():
		return msgp.AppendInt64(b, (v.Int()+999)/1000)
	case reflect.TypeFor[queue.IfExists]():
		return msgp.AppendString(b, queue.IfExists(v.Int()).String())
	case reflect.TypeFor[[]byte]():
		return msgp.AppendStringFromBytes(b, v.Bytes()) // the server's decoder has no binary type
	}
	switch v.Kind() {
	case reflect.Bool:
		return msgp.AppendBool(b, v.Bool())
	case reflect.String:
		return msgp.AppendString(b, v.String())
	case reflect.Int, reflect.Int64:
		return msgp.AppendInt64(b, v.Int())
	case reflect.Uint32, reflect.Uint64:
		// Lua numbers are doubles. No stored number reaches this limit.
		return msgp.AppendUint64(b, min(v.Uint(), core.MaxNumber+1))
	case reflect.Pointer, reflect.Interface:
		if v.IsNil() {
			return msgp.AppendBool(b, false)
		}
		if v.Kind() == reflect.Interface {
			b = msgp.AppendString(msgp.AppendArrayHeader(b, 2), v.Elem().Type().Name())
		}
		return encode(b, v.Elem())
	case reflect.Slice:
		b = msgp.AppendArrayHeader(b, uint32(v.Len()))
		for i := range v.Len() {
			b = encode(b, v.Index(i))
		}
		return b
	case reflect.Map:
		b = msgp.AppendMapHeader(b, uint32(v.Len()))
		for key, value := range v.Seq2() {
			b = encode(encode(b, key), value)
		}
		return b
	case reflect.Struct:
		fields := make([]int, 0, 16)
		all := !slices.Contains(sparse, v.Type())
		for i := range v.NumField() {
			if f := v.Field(i); all || !f.IsZero() && (f.Kind() != reflect.Map || f.Len() > 0) {
				fields = append(fields, i)
			}
		}
		b = msgp.AppendMapHeader(b, uint32(len(fields)))
		for _, i := range fields {
			b = encode(msgp.AppendString(b, v.Type().Field(i).Name), v.Field(i))
		}
		return b
	}
	panic("cannot encode " + v.Type().String())
}

// recordTypes lists the dynamic types of core.Record.Value.
var recordTypes = map[string]any{
	"Slot": core.Slot{}, "Failed": core.Failed{}, "Queue": core.Queue{}, "Periodic": core.Periodic{}, "Group": core.Group{}, "uint64": uint64(0),
	"OutcomeNote": core.OutcomeNote{}, "UniqueNote": core.UniqueNote{}, "ChildNote": core.ChildNote{}, "FlowNote": core.FlowNote{},
	"HistoryNote": core.HistoryNote{},
}

// decodeResult returns an operation's refusal, or stores its result.
func decodeResult(data string, payloads []string, result any) (refusal, err error) {
	d := &decoder{rest: []byte(data), payloads: payloads}
	d.decode(reflect.ValueOf(&refusal).Elem())
	if result != nil {
		d.decode(reflect.ValueOf(result).Elem())
	}
	if d.err != nil {
		return nil, fmt.Errorf("decoding the script's reply: %w", d.err)
	}
	return refusal, nil
}

// A decoder stops at its first error.
type decoder struct {
	rest     []byte
	payloads []string
	err      error
}

func next[T any](d *decoder, read func([]byte) (T, []byte, error)) (value T) {
	if d.err == nil {
		value, d.rest, d.err = read(d.rest)
	}
	return value
}

func (d *decoder) expect(ok bool, what string) bool {
	if !ok && d.err == nil {
		d.err = fmt.Errorf("unexpected %s", what)
	}
	return d.err == nil
}

// length reads the header of an array or map.
func (d *decoder) length(read func([]byte) (uint32, []byte, error)) int {
	if n := next(d, read); d.expect(int64(n) <= int64(len(d.rest)), "length") {
		return int(n)
	}
	return 0
}

func (d *decoder) decodeNew(t reflect.Type) reflect.Value {
	v := reflect.New(t).Elem()
	d.decode(v)
	return v
}

func (d *decoder) decode(v reflect.Value) {
	const luaFalse, emptyTable = 0xc2, 0x90
	v.SetZero()
	if !d.expect(len(d.rest) > 0, "end") {
		return
	}
	if d.rest[0] == luaFalse || d.rest[0] == emptyTable {
		d.rest = d.rest[1:]
		return
	}
	switch p := v.Addr().Interface().(type) {
	case *time.Time:
		if millis := next(d, msgp.ReadInt64Bytes); millis != 0 {
			*p = time.UnixMilli(millis)
		}
	case *time.Duration:
		*p = time.Duration(next(d, msgp.ReadInt64Bytes)) * time.Microsecond
	case *[]byte:
		if msgp.NextType(d.rest) == msgp.StrType {
			*p = append(*p, next(d, msgp.ReadStringZC)...)
		} else if i := next(d, msgp.ReadIntBytes); d.expect(0 < i && i <= len(d.payloads), "payload") {
			*p = []byte(d.payloads[i-1])
		}
	case *error:
		*p = d.refusal()
	case *any:
		n := d.length(msgp.ReadArrayHeaderBytes)
		name := next(d, msgp.ReadStringBytes)
		if d.expect(n == 2 && recordTypes[name] != nil, name) {
			v.Set(d.decodeNew(reflect.TypeOf(recordTypes[name])))
		}
	case *[]queue.Delivery:
		// A reply that is sent again lacks the payloads of messages that someone
		// else has finished in the meantime, and checkpoints that were replaced.
		d.decodeKind(v)
		*p = slices.DeleteFunc(*p, func(m queue.Delivery) bool {
			return len(m.Payload) == 0 || m.Checkpoint != nil && len(m.Checkpoint) == 0
		})
	default:
		d.decodeKind(v)
	}
}

func (d *decoder) decodeKind(v reflect.Value) {
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(next(d, msgp.ReadBoolBytes))
	case reflect.String:
		v.SetString(next(d, msgp.ReadStringBytes))
	case reflect.Int, reflect.Int64:
		v.SetInt(next(d, msgp.ReadInt64Bytes))
	case reflect.Uint32, reflect.Uint64:
		v.SetUint(next(d, msgp.ReadUint64Bytes))
	case reflect.Pointer:
		v.Set(d.decodeNew(v.Type().Elem()).Addr())
	case reflect.Slice:
		n := d.length(msgp.ReadArrayHeaderBytes)
		v.Set(reflect.MakeSlice(v.Type(), n, n))
		for i := range n {
			d.decode(v.Index(i))
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for range d.length(msgp.ReadMapHeaderBytes) {
			v.SetMapIndex(d.decodeNew(v.Type().Key()), d.decodeNew(v.Type().Elem()))
		}
	case reflect.Struct:
		for range d.length(msgp.ReadMapHeaderBytes) {
			name := next(d, msgp.ReadStringBytes)
			if field := v.FieldByName(name); d.expect(field.CanSet(), name) {
				d.decode(field)
			}
		}
	default:
		panic("cannot decode " + v.Type().String())
	}
}

func (d *decoder) refusal() error {
	n := d.length(msgp.ReadArrayHeaderBytes)
	name := next(d, msgp.ReadStringBytes)
	build := reflect.ValueOf(refusals()[name])
	if !d.expect(build.IsValid() && build.Type().NumIn() == n-1, name) {
		return nil
	}
	var args []reflect.Value
	for t := range build.Type().Ins() {
		args = append(args, d.decodeNew(t))
	}
	if d.err != nil {
		return nil
	}
	return build.Call(args)[0].Interface().(error)
}
