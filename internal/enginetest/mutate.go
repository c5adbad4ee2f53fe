package enginetest

import (
	"fmt"
	"math"
	"reflect"
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// overLimit is longer than any list that every engine accepts.
const overLimit = rules.MaxUpdate + 1

var extremeStrings = []string{
	"", " ", "\t", "\n", "\x00", "\xff", "\xff\xff", "a b", "a\tb", "a\x00b", "a\xc3", "\u009b", "\u2028", "\U0010ffff", "\ufffd",
	".", "..", "/", "a/", "a/b", "~", "a~b", "a~b~c", ":", "@", "*", "%s", "'", `"`, `\`, "-", "_", "NUL", "ack", "header",
	"0", "-1", "007", "9007199254740991", "9007199254740992", "18446744073709551615",
	"ready", "failed", "rate", "UTC", "Local", "../UTC", "@daily", "* * * * *", "0 0 30 2 *", "*/0 * * * *",
	"*/9223372036854775807 * * * *", strings.Repeat("0,", 1<<15) + "0 * * * *",
	strings.Repeat("x", 100), strings.Repeat("x", rules.MaxNameBytes), strings.Repeat("x", rules.MaxNameBytes+1),
	strings.Repeat(`"`, rules.MaxNameBytes), strings.Repeat("x/", rules.MaxQueueBytes/2-1) + "xx",
	strings.Repeat("\x00", rules.MaxCursorBytes), strings.Repeat("é", 1<<17),
}

var extremeIntegers = []int64{
	math.MinInt64, math.MinInt32, -1, 0, 1, 2, 3, rules.MaxPriority, rules.MaxPriority + 1, rules.MaxClaim, rules.MaxClaim + 1,
	math.MaxInt32, math.MaxInt32 + 1, 1<<53 - 1, 1 << 53, 1<<53 + 1, math.MaxInt64,
}

var extremeDurations = []time.Duration{
	math.MinInt64, -time.Second, -2, -1, 0, 1, time.Millisecond - 1, time.Millisecond, time.Second,
	rules.MaxLease - 1, rules.MaxLease, rules.MaxLease + 1, math.MaxInt64,
}

var extremeTimes = []time.Time{
	{}, time.Time{}.Add(1), time.Unix(0, -1), time.Unix(0, 0), time.Unix(0, 1), time.Unix(0, math.MaxInt64),
	time.UnixMilli(math.MinInt64), time.UnixMilli(math.MaxInt64), time.Unix(math.MinInt64, 0), time.Unix(math.MaxInt64, 0),
	time.Date(9999, 12, 31, 23, 59, 59, 999e6, time.UTC), time.Date(9999, 12, 31, 23, 59, 59, 999e6+1, time.UTC),
	time.Date(9999, 12, 31, 23, 0, 0, 0, time.FixedZone("", -24*3600)),
}

var extremeBytes = [][]byte{
	nil, {}, {0}, {0xff}, []byte(" "), []byte("0"), []byte("1 1"), []byte("1e999999"), []byte(`"\ud800"`), []byte("\"\xff\""), []byte(`"\u0000"`),
	nested(rules.DefaultMaxPayloadDepth), nested(rules.DefaultMaxPayloadDepth + 1), nested(1 << 16),
	digits(rules.MaxProgressBytes), digits(rules.MaxProgressBytes + 1), digits(rules.MaxInlineBytes), digits(rules.MaxInlineBytes + 1),
}

func nested(depth int) []byte { return []byte(strings.Repeat("[", depth) + strings.Repeat("]", depth)) }
func digits(n int) []byte     { return []byte(strings.Repeat("1", n)) }

// embeddedChange satisfies queue.Change without being one of its types.
type embeddedChange struct{ queue.Change }

// valid returns a value of type t that a call is likely to accept. text is used
// for a string.
func (p *program) valid(t reflect.Type, text string) reflect.Value {
	v := reflect.New(t).Elem()
	switch x := v.Addr().Interface().(type) {
	case *string:
		*x = text
	case *int:
		*x = p.count()
	case *[]byte:
		*x = p.payload()
	case *func([]byte) ([]byte, error):
		*x = migrateTo(p.payload())
	case *queue.Receipt:
		*x = recent(p, p.receipts)
	case *queue.Ref:
		*x = p.ref()
	case *queue.Message:
		*x = p.message()
	case *queue.Flow:
		*x = p.flow(0)
	case *queue.Periodic:
		*x = p.periodic()
	case *queue.ConfigureOptions:
		*x = p.settings()
	case *queue.Change:
		*x, _, _ = p.change()
	case **queue.UncertainError:
		store := recent(p, p.receipts).Store
		*x = &queue.UncertainError{Revision: 1, Commit: pick(p, store+":"+store, "0."+store+".1.1.lane")}
	default:
		if t.Kind() == reflect.Slice {
			for range 1 + p.IntN(3) {
				v.Set(reflect.Append(v, p.valid(t.Elem(), text)))
			}
		}
	}
	return v
}

// mutate replaces v, or one of its parts, with an extreme value. It writes only
// to v itself, and copies what v refers to. It reports whether it made a list
// longer than some engine allows.
func (p *program) mutate(v reflect.Value) (long bool) {
	switch x := v.Addr().Interface().(type) {
	case *time.Time:
		*x = pick(p, extremeTimes...)
		return false
	case *time.Duration:
		*x = pick(p, extremeDurations...)
		return false
	case *[]byte:
		*x = pick(p, extremeBytes...)
		return false
	case *func([]byte) ([]byte, error):
		*x = migrateTo(pick(p, extremeBytes...))
		return false
	case *map[string]string:
		*x = p.extremeMap()
		return false
	case *queue.Flow:
		if p.IntN(8) == 0 {
			*x = deepFlow(*x, pick(p, rules.MaxFlowDepth-1, rules.MaxFlowDepth, 10000))
			return false
		}
	case *queue.Receipt:
		// Only some engines use a nonce, so it is never removed or appended to. Nor
		// may the receipt name another real attempt, which only a nonce would refuse.
		nonce, attempt := x.Nonce, x.Attempt
		x.Nonce = ""
		defer func() {
			if x.Nonce == "" && x.Store != "" {
				x.Nonce = nonce
			}
			if x.Attempt != attempt && x.Attempt >= 1 && x.Attempt < rules.MaxClaim {
				x.Attempt += rules.MaxClaim
			}
		}()
	}
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(!v.Bool())
	case reflect.String:
		suffix := pick(p, " ", "\t", "\x00", "\xff", "x", "/x", ".")
		v.SetString(pick(p, v.String()+suffix, pick(p, extremeStrings...), pick(p, extremeStrings...)))
	case reflect.Int, reflect.Int64:
		v.SetInt(pick(p, extremeIntegers...))
	case reflect.Uint32, reflect.Uint64:
		v.SetUint(uint64(pick(p, extremeIntegers...)))
	case reflect.Struct:
		field := v.Field(p.IntN(v.NumField()))
		if p.IntN(12) == 0 || !field.CanSet() {
			v.SetZero()
			return false
		}
		return p.mutate(field)
	case reflect.Slice:
		return p.mutateSlice(v)
	case reflect.Pointer:
		return p.mutatePointer(v)
	case reflect.Interface:
		return p.mutateInterface(v)
	default:
		panic("no extreme values for " + v.Type().String())
	}
	return false
}

func (p *program) mutateSlice(v reflect.Value) (long bool) {
	length := max(v.Len(), 1)
	switch p.IntN(24) {
	case 0, 1:
		v.SetZero()
		return false
	case 2:
		v.Set(reflect.MakeSlice(v.Type(), 0, 0))
		return false
	case 3:
		length = 300
	case 4:
		length = overLimit
	}
	list := reflect.MakeSlice(v.Type(), length, length)
	filler := p.valid(v.Type().Elem(), p.queue())
	for i := reflect.Copy(list, v); i < length; i++ {
		list.Index(i).Set(filler)
	}
	v.Set(list)
	if length >= 300 {
		return length >= overLimit
	}
	return p.mutate(list.Index(p.IntN(length)))
}

func (p *program) mutatePointer(v reflect.Value) (long bool) {
	if p.IntN(4) == 0 {
		v.SetZero()
		return false
	}
	target := p.valid(v.Type().Elem(), "")
	if !v.IsNil() {
		target.Set(v.Elem())
	}
	v.Set(target.Addr())
	return p.mutate(target)
}

func (p *program) mutateInterface(v reflect.Value) (long bool) {
	change, ok := v.Interface().(queue.Change)
	if !ok {
		return false
	}
	copied := reflect.New(v.Elem().Type())
	copied.Elem().Set(v.Elem())
	if copied.Elem().Kind() != reflect.Struct {
		return false // it is a pointer already
	}
	switch p.IntN(30) {
	case 0:
		v.SetZero()
	case 1:
		v.Set(copied)
	case 2:
		v.Set(reflect.Zero(copied.Type()))
	case 3:
		v.Set(reflect.ValueOf(embeddedChange{change}))
	default:
		long = p.mutate(copied.Elem())
		v.Set(copied.Elem())
	}
	return long
}

func (p *program) extremeMap() map[string]string {
	m := map[string]string{}
	if p.flip() {
		m[pick(p, "name", pick(p, extremeStrings...))] = pick(p, extremeStrings...)
		return m
	}
	for i := range pick(p, 0, rules.MaxHeaders, rules.MaxHeaders+1, overLimit) {
		m[fmt.Sprint(i)] = ""
	}
	return m
}

// deepFlow returns a chain of descendants below the message of root.
func deepFlow(root queue.Flow, descendants int) queue.Flow {
	var children []queue.Flow
	for i := range descendants {
		m := queue.Message{ID: fmt.Sprint("deep", i), Payload: []byte("1")}
		children = []queue.Flow{{Message: m, Children: children}}
	}
	root.Children = children
	return root
}
