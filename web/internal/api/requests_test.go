//go:build unix

package api

import (
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
)

// A shape is the part of a JSON schema from which the test derives values.
type shape struct {
	Ref                 string `json:"$ref"`
	Type, Format        string
	Enum, Examples      []string
	Minimum             *int
	MinLength, MinItems int
	ReadOnly            bool
	AnyOf               []*shape
	Items               *shape
	Properties          map[string]*shape
	Required            []string
}

// A fieldTest sends values for the fields of one route.
type fieldTest struct {
	*fixture
	method, path string
	schemas      map[string]*shape
	receipt      string
	entered      map[*shape]bool // the objects being tested; a flow contains itself
}

// Every field and parameter in the OpenAPI document accepts a value that its
// schema allows, and refuses those that it forbids.
//
// If a new field fails because its text has a syntax, give it an example tag.
func TestEveryRequestField(t *testing.T) {
	var document struct {
		Paths map[string]map[string]struct {
			RequestBody struct {
				Content map[string]struct{ Schema *shape }
			}
			Parameters []struct {
				Name     string
				Required bool
				Schema   *shape
			}
		}
		Components struct{ Schemas map[string]*shape }
	}
	if err := json.Unmarshal(Description(), &document); err != nil {
		t.Fatal(err)
	}
	for path, methods := range document.Paths {
		for method, call := range methods {
			t.Run(strings.TrimPrefix(path, "/v1/"), func(t *testing.T) {
				in := call.RequestBody.Content["application/json"].Schema
				if in == nil {
					in = &shape{Type: "object", Properties: map[string]*shape{}}
				}
				for _, p := range call.Parameters {
					in.Properties[p.Name] = p.Schema
					if p.Required {
						in.Required = append(in.Required, p.Name)
					}
				}
				f := &fieldTest{fixture: newFixture(t), method: method, path: path, schemas: document.Components.Schemas, entered: map[*shape]bool{}}
				f.Close() // no request waits
				f.testObject(in, func(o object) object { return o })
			})
		}
	}
}

// testObject tests each field of an object. wrap puts the object into a request.
func (f *fieldTest) testObject(of *shape, wrap func(object) object) {
	of = f.resolve(of)
	if f.entered[of] {
		return
	}
	f.entered[of] = true
	defer delete(f.entered, of)

	for name, field := range of.Properties {
		valid, ok := f.findAccepted(of, name, wrap)
		if !ok {
			continue
		}
		for _, value := range f.invalid(field) {
			status, body := f.call(wrap(with(valid, name, value)))
			if status != http.StatusBadRequest || !strings.Contains(strings.ToLower(body), name) && value != malformed {
				f.t.Errorf("%s is %s: got %d %s, want 400 and the field's name", name, value, status, body)
			}
		}
		if field.ReadOnly {
			continue
		}
		switch field := f.resolve(field); {
		case field.Properties != nil:
			f.testObject(field, func(o object) object { return wrap(with(valid, name, o)) })
		case field.Items != nil && f.resolve(field.Items).Properties != nil:
			f.testObject(field.Items, func(o object) object { return wrap(with(valid, name, []any{o})) })
		}
	}
}

// findAccepted returns an object that has the named field and that the server
// accepts. Some fields need others, so it tries adding up to two.
func (f *fieldTest) findAccepted(of *shape, name string, wrap func(object) object) (object, bool) {
	f.store.Store = memory.New(nil)
	f.receipt = f.leased("a")
	firstRefusal := ""
	for others := range f.objects(of, 2) {
		for _, value := range f.valid(name, of.Properties[name]) {
			o := with(others, name, value)
			status, body := f.call(wrap(o))
			// The last two are about the state of the store, not about the request.
			if status == http.StatusOK || status == http.StatusNotFound || status == http.StatusConflict {
				return o, true
			}
			if firstRefusal == "" {
				firstRefusal = fmt.Sprintf("%v got %d %s", o, status, body)
			}
		}
	}
	f.t.Errorf("no value of %s was accepted: %s", name, firstRefusal)
	return nil, false
}

// objects yields objects with the required fields and up to n others, fewest first.
func (f *fieldTest) objects(of *shape, n int) iter.Seq[object] {
	return func(yield func(object) bool) {
		least := object{}
		for _, name := range of.Required {
			least[name] = f.valid(name, of.Properties[name])[0]
		}
		if !yield(least) || n == 0 {
			return
		}
		for smaller := range f.objects(of, n-1) {
			for _, name := range slices.Sorted(maps.Keys(of.Properties)) {
				field := f.resolve(of.Properties[name])
				if smaller[name] != nil || field.Type == "array" || field.Type == "object" {
					continue
				}
				if !yield(with(smaller, name, f.valid(name, field)[0])) {
					return
				}
			}
		}
	}
}

// valid returns values that a schema allows. Other rules may exclude some of them.
func (f *fieldTest) valid(name string, s *shape) (values []any) {
	switch s = f.resolve(s); {
	case name == "receipt":
		return []any{&f.receipt} // encoded when it is sent, so it is that of the current store
	case s.Examples != nil:
		return []any{s.Examples[0]}
	case s.Enum != nil:
		return []any{s.Enum[0]}
	case s.Format == "date-time":
		return []any{time.Now().Add(time.Hour).Format(time.RFC3339)}
	case s.Type == "string" && s.MinLength == 0:
		return []any{"1", ""}
	case s.Type == "string":
		return []any{"a"}
	case s.Type == "integer":
		return []any{1000, 1}
	case s.Type == "boolean":
		return []any{true}
	case s.Type == "array":
		for _, item := range f.valid(name, s.Items) {
			values = append(values, []any{item})
		}
		return values
	case s.Properties != nil:
		for o := range f.objects(s, 1) {
			values = append(values, o)
		}
		return values
	case s.Type == "object":
		return []any{object{"a": "b"}}
	case s.Type == "":
		return []any{object{"any": "JSON"}}
	}
	f.t.Fatalf("the test has no values for %s: %+v", name, s)
	return nil
}

// A literal is sent as it is: as JSON text in a body, or as a parameter's value.
type literal string

func (l literal) MarshalJSON() ([]byte, error) { return []byte(l), nil }

// malformed stands for text that is not JSON, which json.Marshal would refuse.
const malformed literal = `"malformed"`

// invalid returns values that a schema forbids.
func (f *fieldTest) invalid(field *shape) (values []literal) {
	s := f.resolve(field)
	if f.method == "get" {
		return invalidParameters(s)
	}
	if s.Type == "" {
		return []literal{malformed}
	}
	for kind, samples := range map[string][]literal{
		"string": {`"1"`, `""`}, "integer": {`1`, `0`}, "number": {`1.5`}, "boolean": {`true`, `false`}, "array": {`[]`, `["a"]`}, "object": {`{}`},
	} {
		if kind != s.Type {
			values = append(values, samples...)
		}
	}
	if field.ReadOnly { // only its type is checked
		return values
	}
	values = append(values, `null`)
	switch {
	case s.Enum != nil:
		values = append(values, `""`, `"other"`)
	case s.Format == "date-time":
		values = append(values, `""`, `"soon"`, `"0001-01-01T00:00:00Z"`)
	case s.MinLength > 0:
		values = append(values, `""`)
	case s.Minimum != nil:
		values = append(values, literal(fmt.Sprint(*s.Minimum-1)))
	case s.MinItems > 0:
		values = append(values, `[]`, `[""]`, `[null]`, `[{}]`)
	case s.Type == "array":
		values = append(values, `[null]`, `[[]]`)
	case s.Type == "object":
		values = append(values, `{"other":null}`, `{"other":1}`)
	}
	return values
}

// invalidParameters is like invalid for a query, in which every value is text.
func invalidParameters(s *shape) []literal {
	switch {
	case s.Format == "date-time":
		return []literal{"", "null", "{}", "0001-01-01T00:00:00Z"}
	case s.Enum != nil, s.Type == "integer", s.Type == "boolean":
		return []literal{"", "null", "1.5"}
	case s.MinLength > 0, s.MinItems > 0:
		return []literal{""}
	}
	return []literal{repeated}
}

// repeated stands for a parameter that occurs twice.
const repeated literal = "repeated"

// resolve follows a reference, and picks the type of a field that may be null.
func (f *fieldTest) resolve(s *shape) *shape {
	if s.AnyOf != nil {
		s = s.AnyOf[0]
	}
	if name, ok := strings.CutPrefix(s.Ref, "#/components/schemas/"); ok {
		return f.schemas[name]
	}
	return s
}

func (f *fieldTest) call(in object) (status int, body string) {
	if f.method == "post" {
		text, err := json.Marshal(in)
		if err != nil {
			f.t.Fatal(err)
		}
		return f.post(f.path, strings.ReplaceAll(string(text), string(malformed), `{"a":}`))
	}
	query := url.Values{}
	for name, value := range in {
		if list, ok := value.([]any); ok {
			value = list[0]
		}
		query.Add(name, fmt.Sprint(value))
		if value == repeated {
			query.Add(name, fmt.Sprint(value))
		}
	}
	return f.get(f.path + "?" + query.Encode())
}

// with returns a copy of o in which the named field has the value.
func with(o object, name string, value any) object {
	o = maps.Clone(o)
	o[name] = value
	return o
}
