//go:build unix

package api

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
)

// The OpenAPI document matches the routes, and describes their arguments.
func TestOpenAPIDocument(t *testing.T) {
	var d struct {
		OpenAPI  string
		Security []map[string][]string
		Paths    map[string]map[string]struct {
			OperationID string
			Summary     string
			RequestBody *struct{ Required bool }
			Parameters  []struct {
				Name, In string
				Required bool
			}
			Responses map[string]json.RawMessage
		}
		Components struct {
			SecuritySchemes map[string]struct{ Type, Scheme string }
			Schemas         map[string]struct {
				Properties map[string]json.RawMessage
				Required   []string
			}
		}
	}
	if err := json.Unmarshal(Description(), &d); err != nil {
		t.Fatal(err)
	}
	if !strings.HasPrefix(d.OpenAPI, "3.1.") || len(d.Security) != 1 || d.Components.SecuritySchemes["token"].Scheme != "bearer" {
		t.Errorf("version %q, security %v", d.OpenAPI, d.Security)
	}
	if len(d.Paths) != len(routes) {
		t.Errorf("%d paths, %d routes", len(d.Paths), len(routes))
	}
	var ids []string
	for _, r := range routes {
		call, ok := d.Paths[r.path][strings.ToLower(r.method)]
		if !ok || call.Summary == "" || call.Responses["200"] == nil || call.Responses["default"] == nil {
			t.Errorf("%s %s is not described: %+v", r.method, r.path, call)
		}
		if (r.body > 0) != (call.RequestBody != nil && call.RequestBody.Required) {
			t.Errorf("%s: its body is not described", r.path)
		}
		if slices.Contains(ids, call.OperationID) {
			t.Errorf("%s: duplicate operation ID %s", r.path, call.OperationID)
		}
		ids = append(ids, call.OperationID)
	}
	if claim := d.Components.Schemas["ClaimIn"]; !slices.Equal(claim.Required, []string{"queue", "lease_ms"}) || claim.Properties["wait_ms"] == nil {
		t.Errorf("a claim's arguments: %v", claim)
	}
	if p := d.Paths["/v1/message"]["get"].Parameters; len(p) != 3 || p[0].Name != "queue" || !p[0].Required || p[0].In != "query" {
		t.Errorf("parameters of messages: %+v", p)
	}
}
