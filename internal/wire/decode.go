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

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"example.com/holdfast/internal/rules"
)

// Decode decodes one JSON object into v, a pointer to a struct. It returns an
// [Error] for an unknown, repeated or missing field at any depth, because
// ignoring a misspelled option would change the call. A json.RawMessage gets a
// copy of the exact bytes, which the store validates.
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
	case v.Kind() == reflect.Struct:
		if err := d.object(v); err != nil {
			return fmt.Errorf("%s: %w", f.JSON, err)
		}
		return nil
	case v.Kind() == reflect.Slice && f.Type.Elem().Kind() == reflect.Struct && d.PeekKind() == '[':
		return d.array(f.JSON, v)
	}
	text, err := d.ReadValue()
	switch {
	case err != nil:
		return err
	case text.Kind() == 'n' && f.Tag.Get("null") == "false":
		return errorf("%s must not be null", f.JSON)
	case f.Type == reflect.TypeFor[stdjson.RawMessage]():
		v.SetBytes(bytes.Clone(text))
	// Replacing invalid UTF-8 would merge distinct keys, so a field must opt in.
	case json.Unmarshal(text, v.Addr().Interface(), jsontext.AllowInvalidUTF8(f.Tag.Get("lossy") == "true")) != nil:
		return errorf("%s must be %s", f.JSON, describe(f.Type))
	}
	return nil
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
		return "an RFC 3339 time"
	}
	return "a 64-bit integer"
}

// A Field is one JSON field of a struct.
type Field struct {
	reflect.StructField
	JSON     string // its name
	Required bool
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
			fields = append(fields, Field{f, name, f.Tag.Get("required") == "true"})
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
