//go:build unix

package api

import (
	"encoding/json"
	"net/http"
	"reflect"
	"strings"
	"sync"
	"time"

	"example.com/holdfast/internal/forms"
)

type object = map[string]any

// Description returns the OpenAPI document, generated from the route table and
// its types.
var Description = sync.OnceValue(func() []byte {
	schemas := object{}
	schemaOf(reflect.TypeFor[errorLine](), schemas)
	paths := object{}
	failure := object{
		"description": "an error, with a stable code",
		"content":     jsonContent(object{"$ref": "#/components/schemas/Error"}),
	}
	for _, r := range routes {
		call := object{
			"operationId": strings.ReplaceAll(strings.TrimPrefix(r.path, "/v1/"), "-", "_"),
			"summary":     r.summary,
			"responses": object{
				"200":     object{"description": "success", "content": jsonContent(schemaOf(r.out, schemas))},
				"default": failure,
			},
		}
		if r.body > 0 {
			call["requestBody"] = object{"required": true, "content": jsonContent(schemaOf(r.in, schemas))}
		} else if parameters := parametersOf(r.in, schemas); len(parameters) > 0 {
			call["parameters"] = parameters
		}
		paths[r.path] = object{strings.ToLower(r.method): call}
	}
	text, err := json.MarshalIndent(object{
		"openapi": "3.1.0",
		"info": object{
			"title": "Holdfast", "version": "1",
			"description": "A durable JSON queue. Under holdfast serve, every request needs a bearer token; in another program, that program decides. Read-only access allows only GET. Fields that end in _ms are milliseconds. See docs/reference/http.md for leases, errors and retries.",
		},
		"servers":  []any{object{"url": "."}}, // relative to this document, under any prefix
		"security": []any{object{"token": []string{}}},
		"paths":    paths,
		"components": object{
			"securitySchemes": object{"token": object{"type": "http", "scheme": "bearer"}},
			"schemas":         schemas,
		},
	}, "", " ")
	if err != nil {
		panic(err) // maps of strings always encode
	}
	return append(text, '\n')
})

func serveDescription() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(Description()) // fails only if the client is gone
	})
}

func jsonContent(schema object) object { return object{"application/json": object{"schema": schema}} }

func parametersOf(t reflect.Type, schemas object) (all []object) {
	for _, f := range forms.Fields(t) {
		all = append(all, object{
			"name": f.JSON, "in": "query", "required": f.Required, "description": f.Tag.Get("doc"),
			"schema": schemaOf(f.Type, schemas),
		})
	}
	return all
}

// schemaOf returns the schema of a type. Structs are defined once and
// referenced by name.
func schemaOf(t reflect.Type, schemas object) object {
	switch {
	case t == reflect.TypeFor[time.Time]():
		return object{"type": "string", "format": "date-time"}
	case t == reflect.TypeFor[json.RawMessage]():
		return object{"description": "any JSON value"}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return object{"anyOf": []any{schemaOf(t.Elem(), schemas), object{"type": "null"}}}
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
		return object{"type": "array", "items": schemaOf(t.Elem(), schemas)}
	case reflect.Map:
		return object{"type": "object", "additionalProperties": schemaOf(t.Elem(), schemas)}
	case reflect.Struct:
		name := strings.TrimSuffix(t.Name(), "Line")
		name = strings.ToUpper(name[:1]) + name[1:]
		if _, known := schemas[name]; !known {
			schemas[name] = nil // stops recursion
			schemas[name] = structOf(t, schemas)
		}
		return object{"$ref": "#/components/schemas/" + name}
	}
	panic("no JSON schema for the type " + t.String())
}

func structOf(t reflect.Type, schemas object) object {
	properties := object{}
	must := []string{}
	for _, f := range forms.Fields(t) {
		schema := schemaOf(f.Type, schemas)
		if doc := f.Tag.Get("doc"); doc != "" {
			schema["description"] = doc
		}
		properties[f.JSON] = schema
		if f.Required {
			must = append(must, f.JSON)
		}
	}
	s := object{"type": "object", "properties": properties, "additionalProperties": false}
	if len(must) > 0 {
		s["required"] = must
	}
	return s
}
