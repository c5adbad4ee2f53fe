package wire

import (
	"bytes"
	stdjson "encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"example.com/holdfast/internal/rules"
)

// Decode decodes one JSON object into v, a pointer to a struct. It returns an
// [Error] for an unknown, repeated or missing field at any depth, because
// ignoring a misspelled option would change the call. For the same reason it
// refuses null, and the values that [Field.CheckGiven] refuses. A json.RawMessage
// gets a copy of the exact bytes, which the store validates.
func Decode(text []byte, v any) error {
	// The store accepts duplicate names and unpaired surrogates in payloads.
	d := decoder{Decoder: jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))}
	err := d.object(reflect.ValueOf(v).Elem())
	if e, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return errorf("not JSON: at byte %d: %v", e.ByteOffset, e.Err)
	}
	if err != nil {
		return Error(err.Error())
	}
	if _, err := d.ReadToken(); err != io.EOF {
		return Error("not JSON: unexpected text after the object")
	}
	return nil
}

type decoder struct {
	*jsontext.Decoder
	elements int // objects in arrays so far; limited before they are allocated
	flows    int // levels of a flow that are being decoded
}

func (d *decoder) object(v reflect.Value) error {
	if t, err := d.ReadToken(); err != nil || t.Kind() != '{' {
		return Error("not one JSON object")
	}
	if v.Type() == reflect.TypeFor[Flow]() {
		d.flows++
		defer func() { d.flows-- }()
	}
	fields := Fields(v.Type())
	seen := make([]bool, len(fields))
	for {
		t, err := d.ReadToken()
		if err != nil {
			return err
		}
		if t.Kind() == '}' {
			break
		}
		i, err := FindField(fields, "field", t.String())
		if err != nil {
			return err
		}
		if seen[i] {
			return errorf("the field %s occurs twice", fields[i].JSON)
		}
		seen[i] = true
		if err := d.field(fields[i], v.FieldByIndex(fields[i].Index)); err != nil {
			return err
		}
	}
	for i, f := range fields {
		if f.Required && !seen[i] {
			return errorf("the field %s is missing", f.JSON)
		}
	}
	return nil
}

func (d *decoder) field(f Field, v reflect.Value) error {
	switch {
	case v.Kind() == reflect.Struct && f.Type != reflect.TypeFor[time.Time]():
		if err := d.object(v); err != nil {
			return fmt.Errorf("%s: %w", f.JSON, err)
		}
		return nil
	case v.Kind() == reflect.Slice && f.Type.Elem().Kind() == reflect.Struct && d.PeekKind() == '[':
		return d.array(f.JSON, v)
	}
	text, err := d.ReadValue()
	if err != nil {
		return err
	}
	if f.Type == reflect.TypeFor[stdjson.RawMessage]() {
		v.SetBytes(bytes.Clone(text))
		return nil
	}
	// Replacing invalid UTF-8 would merge distinct keys, so a field must opt in.
	err = json.Unmarshal(text, v.Addr().Interface(), jsontext.AllowInvalidUTF8(f.Tag.Get("lossy") == "true"))
	switch {
	case err != nil:
		return errorf("%s must be %s", f.JSON, describe(f.Type))
	case f.Output:
		return nil
	case text.Kind() == 'n':
		return f.refuse("null")
	case containsNull(text):
		return errorf("%s must not contain null", f.JSON)
	}
	return f.CheckGiven(v)
}

// containsNull reports whether an array or object has a null at any depth.
func containsNull(text jsontext.Value) bool {
	if text.Kind() != '[' && text.Kind() != '{' {
		return false
	}
	d := jsontext.NewDecoder(bytes.NewBuffer(text))
	for {
		t, err := d.ReadToken()
		if err != nil {
			return false
		}
		if t.Kind() == 'n' {
			return true
		}
	}
}

func (d *decoder) array(name string, v reflect.Value) error {
	if _, err := d.ReadToken(); err != nil {
		return err
	}
	v.Set(reflect.MakeSlice(v.Type(), 0, 0)) // an empty array differs from a missing one
	for i := 0; d.PeekKind() != ']' && d.PeekKind() != 0; i++ {
		d.elements++
		if d.elements > rules.MaxUpdate {
			return errorf("%s has more than %d elements", name, rules.MaxUpdate)
		}
		if d.flows == rules.MaxFlowDepth {
			return errorf("%s is nested more than %d levels deep", name, rules.MaxFlowDepth)
		}
		v.Grow(1)
		v.SetLen(i + 1)
		if err := d.object(v.Index(i)); err != nil {
			return fmt.Errorf("%s[%d]: %w", name, i, err)
		}
	}
	_, err := d.ReadToken()
	return err
}

func describe(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Pointer:
		return describe(t.Elem())
	case reflect.Uint64:
		return "an unsigned 64-bit integer"
	case reflect.String:
		return "a string of valid UTF-8"
	case reflect.Bool:
		return "true or false"
	case reflect.Slice:
		if t.Elem().Kind() == reflect.String {
			return "an array of strings"
		}
		return "an array"
	case reflect.Map:
		return "an object with distinct names and UTF-8 strings as values"
	case reflect.Struct:
		if t == reflect.TypeFor[time.Time]() {
			return "an RFC 3339 time, such as 2030-01-31T08:00:00Z"
		}
		return "an object"
	}
	return "a 64-bit integer"
}

// A Field is one JSON field of a struct.
type Field struct {
	reflect.StructField
	JSON     string // its name
	Required bool   // it has the tag required:"true"

	// MayBeEmpty is set by the tag empty:"true", for a field in which the empty
	// string has a meaning, and by lossy:"true", which marks free text.
	MayBeEmpty bool

	// Output is set by the tag output:"true". A request may have the field only so
	// that a response can be sent back.
	Output bool
}

// CheckGiven returns an [Error] if v, the value that a caller gave for f, cannot
// be told from a missing one: an empty string, an empty list of strings or the
// zero time. Such a value usually comes from an unset variable. Taking it for
// "not set" would drop a filter, and so widen a purge.
func (f Field) CheckGiven(v reflect.Value) error {
	v = reflect.Indirect(v)
	if v.Kind() == reflect.String && v.Len() == 0 && !f.MayBeEmpty {
		return f.refuse("empty")
	}
	switch v := v.Interface().(type) {
	case time.Time:
		if v.IsZero() {
			return f.refuse("the zero time")
		}
	case []string:
		if len(v) == 0 {
			return f.refuse("empty")
		}
		if slices.Contains(v, "") {
			return errorf("%s must not contain an empty string", f.JSON)
		}
	}
	return nil
}

func (f Field) refuse(what string) error {
	if f.Required {
		return errorf("%s must not be %s", f.JSON, what)
	}
	return errorf("%s must not be %s; give it a value or leave it out", f.JSON, what)
}

var fieldCache sync.Map // reflect.Type to []Field

// Fields returns the JSON fields of a struct type, including embedded ones.
func Fields(t reflect.Type) (fields []Field) {
	if cached, ok := fieldCache.Load(t); ok {
		return cached.([]Field)
	}
	for _, f := range reflect.VisibleFields(t) {
		if !f.Anonymous {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			has := func(tag string) bool { return f.Tag.Get(tag) == "true" }
			fields = append(fields, Field{
				StructField: f, JSON: name, Required: has("required"), MayBeEmpty: has("empty") || has("lossy"), Output: has("output"),
			})
		}
	}
	fieldCache.Store(t, fields)
	return fields
}

// FindField returns the index of the named field, or an [Error] that lists the
// valid names. noun is what the error calls a field.
func FindField(fields []Field, noun, name string) (int, error) {
	if i := slices.IndexFunc(fields, func(f Field) bool { return f.JSON == name }); i >= 0 {
		return i, nil
	}
	const limit = 64
	quoted := strconv.QuoteToASCII(name[:min(len(name), limit)])
	if len(name) > limit {
		quoted += "…"
	}
	var names []string
	for _, f := range fields {
		names = append(names, f.JSON)
	}
	return 0, errorf("unknown %s %s; valid %[1]ss: %[3]s", noun, quoted, strings.Join(names, ", "))
}
