package httpapi_test

import (
	"encoding/json/v2"
	"net/http"
	"slices"
	"strings"
	"testing"

	"rescind/internal/base/problem"
	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
)

// TestOpenAPI holds the document against the routes, in both directions.
func TestOpenAPI(t *testing.T) {
	r := apitest.New(t)
	rec := r.Do("GET", "/openapi.json", "", "", "")
	apitest.WantStatus(t, rec, http.StatusOK)
	document := slices.Clone(rec.Body.Bytes())
	d := apitest.Decode[apitest.Description](t, rec.Body)
	if !strings.HasPrefix(d.OpenAPI, "3.1") {
		t.Errorf("version %s", d.OpenAPI)
	}
	routes := map[string]httpapi.Route{}
	for _, rt := range r.API.Routes() {
		if rt.Path() == httpapi.DashboardPath {
			continue // pages for people are no API
		}
		routes[rt.Path()] = rt
		for _, method := range []string{"get", "post", "put", "patch", "delete", "options"} {
			if _, there := d.Paths[rt.Path()][method]; there != takes(r.API.Routes(),
				rt.Path(), strings.ToUpper(method)) {
				t.Errorf("%s %s: in the document %v, in the routes %v", method, rt.Path(), there, !there)
			}
		}
	}
	for path := range d.Paths {
		if _, ok := routes[path]; !ok {
			t.Errorf("the document has %s, which is not a route", path)
		}
	}
	// Every reference leads somewhere.
	var tree map[string]any
	if err := json.Unmarshal(document, &tree); err != nil {
		t.Fatal(err)
	}
	var walk func(any)
	walk = func(v any) {
		switch v := v.(type) {
		case map[string]any:
			if ref, ok := v["$ref"].(string); ok {
				var at any = tree
				for part := range strings.SplitSeq(strings.TrimPrefix(ref, "#/"), "/") {
					next, _ := at.(map[string]any)
					at = next[part]
				}
				if at == nil {
					t.Errorf("%s leads nowhere", ref)
				}
			}
			for _, child := range v {
				walk(child)
			}
		case []any:
			for _, child := range v {
				walk(child)
			}
		}
	}
	walk(tree)
}

// TestProblemTypesAreDocumented: openapi.json lists each, and no other.
func TestProblemTypesAreDocumented(t *testing.T) {
	d := apitest.Described(apitest.New(t).Handler)
	enum := slices.Sorted(slices.Values(d.Components.Schemas.Problem.Properties.Type.Enum))
	var known []string
	for _, k := range problem.Kinds() {
		if k.Name != "" && !slices.Contains(known, k.Type()) {
			known = append(known, k.Type())
		}
	}
	slices.Sort(known)
	if !slices.Equal(enum, known) {
		t.Errorf("the document has\n%v\nthere are\n%v", enum, known)
	}
}

func TestProblemHeaderIsDocumented(t *testing.T) {
	type operation struct {
		Responses map[string]struct {
			Headers map[string]any `json:"headers"`
		} `json:"responses"`
	}
	var document struct {
		Paths struct {
			Check map[string]operation `json:"/v1/check"`
		} `json:"paths"`
	}
	r := apitest.New(t)
	if err := json.Unmarshal(r.Do("GET", "/openapi.json", "", "", "").Body.Bytes(), &document); err != nil {
		t.Fatal(err)
	}
	const header = "Rescind-Problem"
	if r.Do("GET", "/v1/check", "", "", "").Header().Get(header) == "" || len(document.Paths.Check) == 0 {
		t.Fatalf("a denial lacks %s, or the document lacks /v1/check", header)
	}
	for method, op := range document.Paths.Check {
		for status, response := range op.Responses {
			if documented := response.Headers[header] != nil; documented != (status != "200") {
				t.Errorf("%s %s: %s is documented: %v", method, status, header, documented)
			}
		}
	}
}
