//go:build unix

package api

import (
	"cmp"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/google/jsonschema-go/jsonschema"
)

// responseSchema returns one schema made from the OpenAPI document. It accepts
// an object that maps a route's path, or "error", to a response body.
var responseSchema = sync.OnceValues(func() (*jsonschema.Resolved, error) {
	var document struct {
		Paths map[string]map[string]struct {
			Responses map[string]struct {
				Content map[string]struct{ Schema *jsonschema.Schema }
			}
		}
		Components struct{ Schemas map[string]*jsonschema.Schema }
	}
	text := strings.ReplaceAll(string(Description()), "#/components/schemas/", "#/$defs/")
	if err := json.Unmarshal([]byte(text), &document); err != nil {
		return nil, err
	}
	root := jsonschema.Schema{Defs: document.Components.Schemas, Properties: map[string]*jsonschema.Schema{}}
	for path, methods := range document.Paths {
		for _, call := range methods {
			root.Properties[path] = call.Responses["200"].Content["application/json"].Schema
			root.Properties["error"] = call.Responses["default"].Content["application/json"].Schema
		}
	}
	return root.Resolve(nil)
})

// checkResponse validates a response against the OpenAPI document. The fixture
// calls it for every request of every test.
func checkResponse(path string, status int, body string) error {
	if !IsRoute(path) {
		return nil
	}
	if status != http.StatusOK {
		path = "error"
	}
	schema, err := responseSchema()
	if err != nil {
		return err
	}
	var value any
	if err := json.Unmarshal([]byte(body), &value); err != nil {
		return err
	}
	return schema.Validate(map[string]any{path: value})
}

func TestResponsesThatDeviateAreCaught(t *testing.T) {
	s := newFixture(t)
	s.post("/v1/enqueue", `{"queue":"q","id":"a","payload":1}`)
	for _, c := range []struct{ name, target, old, new string }{
		{"missing field", "/v1/outcome?queue=q&id=a", `"id":"a",`, ``},
		{"unknown field", "/v1/outcome?queue=q&id=a", `"id":"a",`, `"id":"a","colour":1,`},
		{"wrong type", "/v1/outcome?queue=q&id=a", `"id":"a"`, `"id":1`},
		{"unknown state", "/v1/outcome?queue=q&id=a", `"ready"`, `"asleep"`},
		{"null for an omitted field", "/v1/outcome?queue=q&id=a", `"id":"a",`, `"id":"a","ended_at":null,`},
		{"null for an array", "/v1/message?queue=q&id=a", `"ancestors":[]`, `"ancestors":null`},
		{"unknown nested value", "/v1/message?queue=q&id=a", `"reason":"workers"`, `"reason":"weather"`},
		{"unknown error code", "/v1/message?queue=q&id=b", `"not_found"`, `"missing"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			status, body := s.get(c.target)
			path, _, _ := strings.Cut(c.target, "?")
			if changed := strings.Replace(body, c.old, c.new, 1); checkResponse(path, status, changed) == nil {
				t.Errorf("the document accepts %s", changed)
			}
		})
	}
}

// Tests do not provoke every value, so compare the enums with the source.
func TestEnumsMatchConstants(t *testing.T) {
	for _, c := range []struct{ enum, dir, typeOrPrefix string }{
		{"State", "queue", "State"},
		{"BlockerReason", "queue", "BlockerReason"},
		{"FindingCode", "queue", "FindingCode"},
		{"ReapCause", "queue", "ReapCause"},
	} {
		want, err := stringConstants(filepath.Join("../../..", c.dir), c.typeOrPrefix)
		if err != nil {
			t.Fatal(err)
		}
		listed := enums[c.enum]
		if c.enum == "State" { // some states are only filters
			listed = slices.Concat(listed, enums["StateFilter"])
		}
		if got := slices.Compact(slices.Sorted(slices.Values(listed))); !slices.Equal(got, want) {
			t.Errorf("enums.go lists %q as %s, but %s has %q", got, c.enum, c.dir, want)
		}
	}
}

// stringConstants returns the sorted values of a package's string constants
// whose type or, if they have none, whose name starts with prefix.
func stringConstants(dir, prefix string) (values []string, err error) {
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		return nil, err
	}
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		for node := range ast.Preorder(file) {
			spec, ok := node.(*ast.ValueSpec)
			if !ok || len(spec.Values) != 1 {
				continue
			}
			literal, ok := spec.Values[0].(*ast.BasicLit)
			label := fmt.Sprint(cmp.Or[ast.Expr](spec.Type, spec.Names[0]))
			if !ok || literal.Kind != token.STRING || !strings.HasPrefix(label, prefix) {
				continue
			}
			value, err := strconv.Unquote(literal.Value)
			if err != nil {
				return nil, err
			}
			values = append(values, value)
		}
	}
	slices.Sort(values)
	return values, nil
}
