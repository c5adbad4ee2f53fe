//go:build unix

package api

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

// A direction says who writes a value. It decides which fields are required.
type direction int

const (
	inRequest  direction = iota // those with the tag required:"true"
	inResponse                  // those without omitempty or omitzero
)

// A schemaSet derives JSON schemas from Go types. Structs and enums are defined
// once and referenced by name.
type schemaSet struct {
	named object
	types map[string]reflect.Type // the struct behind each name
}

func newSchemaSet() *schemaSet {
	s := &schemaSet{named: object{}, types: map[string]reflect.Type{}}
	for name, values := range enums {
		s.named[name] = object{"type": "string", "enum": values}
	}
	return s
}

func refTo(name string) object { return object{"$ref": "#/components/schemas/" + name} }

// of returns the schema of a type.
func (s *schemaSet) of(t reflect.Type, d direction) object {
	switch t {
	case reflect.TypeFor[time.Time]():
		return object{"type": "string", "format": "date-time"}
	case reflect.TypeFor[json.RawMessage]():
		return object{"description": "any JSON value"}
	case reflect.TypeFor[queue.State]():
		return refTo("State")
	}
	switch t.Kind() {
	case reflect.Pointer:
		return object{"anyOf": []any{s.of(t.Elem(), d), object{"type": "null"}}}
	case reflect.String:
		return object{"type": "string"}
	case reflect.Bool:
		return object{"type": "boolean"}
	case reflect.Int, reflect.Int64:
		return object{"type": "integer"}
	case reflect.Float64:
		return object{"type": "number"}
	case reflect.Uint64:
		return object{"type": "integer", "minimum": 0}
	case reflect.Slice:
		return object{"type": "array", "items": s.of(t.Elem(), d)}
	case reflect.Map:
		return object{"type": "object", "propertyNames": s.of(t.Key(), d), "additionalProperties": s.of(t.Elem(), d)}
	case reflect.Struct:
		return refTo(s.define(t, d))
	}
	panic("no JSON schema for the type " + t.String())
}

// define adds the schema of a struct and returns its name. The name of a request
// ends in "In", because some structs are used in both directions.
func (s *schemaSet) define(t reflect.Type, d direction) string {
	name := strings.TrimSuffix(t.Name(), "Line")
	name = strings.ToUpper(name[:1]) + name[1:]
	if d == inRequest && !strings.HasSuffix(name, "In") {
		name += "In"
	}
	if s.types[name] == t {
		return name
	}
	if _, taken := s.named[name]; taken {
		panic(fmt.Sprintf("the schema name %s is taken: rename the type %s", name, t))
	}

	properties := object{}
	schema := object{"type": "object", "properties": properties, "additionalProperties": false}
	s.types[name] = t
	s.named[name] = schema
	var required []string
	for _, f := range wire.Fields(t) {
		properties[f.JSON] = s.ofField(f, d)
		if d == inRequest && f.Required || d == inResponse && !omitted(f) {
			required = append(required, f.JSON)
		}
	}
	if len(required) > 0 {
		schema["required"] = required
	}
	return name
}

func (s *schemaSet) ofField(f wire.Field, d direction) object {
	t := f.Type
	given := d == inRequest && !f.Output // wire.Decode refuses null and empty values
	if t.Kind() == reflect.Pointer && (given || d == inResponse && omitted(f)) {
		t = t.Elem() // nil is left out, so the field is never null
	}
	schema := s.of(t, d)
	switch {
	case d == inRequest && f.Output:
		schema["readOnly"] = true
	case given && schema["type"] == "string" && !f.MayBeEmpty:
		schema["minLength"] = 1
	case given && t == reflect.TypeFor[[]string]():
		schema["minItems"] = 1
		schema["items"] = object{"type": "string", "minLength": 1}
	}
	if name := f.Tag.Get("enum"); name != "" {
		if enums[name] == nil || t.Kind() != reflect.String {
			panic(fmt.Sprintf("the field %s must be a string, and %s must be in enums", f.JSON, name))
		}
		schema = refTo(name)
	}
	if example := f.Tag.Get("example"); example != "" && d == inRequest {
		schema["examples"] = []string{example}
	}
	if doc := f.Tag.Get("doc"); doc != "" {
		schema["description"] = doc
	}
	return schema
}

// omitted reports whether encoding/json may leave the field out.
func omitted(f wire.Field) bool {
	options := strings.Split(f.Tag.Get("json"), ",")[1:]
	return slices.Contains(options, "omitempty") || slices.Contains(options, "omitzero")
}
