//go:build unix

package api

import (
	"encoding/json"
	"net/http"
	"reflect"
	"strings"
	"sync"

	"example.com/holdfast/internal/wire"
)

type object = map[string]any

// Description returns the OpenAPI document, generated from the route table and
// its types.
var Description = sync.OnceValue(func() []byte {
	schemas := newSchemaSet()
	paths := object{}
	failure := object{
		"description": "an error, with a stable code",
		"content":     jsonContent(schemas.of(reflect.TypeFor[errorLine](), inResponse)),
	}
	for _, r := range routes {
		call := object{
			"operationId": strings.ReplaceAll(strings.TrimPrefix(r.path, "/v1/"), "-", "_"),
			"summary":     r.summary,
			"responses": object{
				"200":     object{"description": "success", "content": jsonContent(schemas.of(r.out, inResponse))},
				"default": failure,
			},
		}
		if r.body > 0 {
			call["requestBody"] = object{"required": true, "content": jsonContent(schemas.of(r.in, inRequest))}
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
			"schemas":         schemas.named,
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

func parametersOf(t reflect.Type, schemas *schemaSet) (all []object) {
	for _, f := range wire.Fields(t) {
		all = append(all, object{
			"name": f.JSON, "in": "query", "required": f.Required, "description": f.Tag.Get("doc"),
			"schema": schemas.ofField(f, inRequest),
		})
	}
	return all
}
