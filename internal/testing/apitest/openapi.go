package apitest

import (
	"cmp"
	"encoding/json/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"rescind/internal/base/problem"
	"rescind/internal/server/forwardauth"
)

type operation struct {
	Responses map[string]struct {
		Content map[string]any `json:"content"`
		Headers map[string]any `json:"headers"`
	} `json:"responses"`
}

// Description holds the parts of openapi.json that tests compare with the API.
type Description struct {
	OpenAPI    string                          `json:"openapi"`
	Paths      map[string]map[string]operation `json:"paths"`
	Components struct {
		Schemas struct {
			Problem struct {
				Properties struct {
					Type struct {
						Enum []string `json:"enum"`
					} `json:"type"`
				} `json:"properties"`
			}
		} `json:"schemas"`
	} `json:"components"`
}

// parsed caches the description, which is the same for every API.
var parsed struct {
	once sync.Once
	Description
}

// Described returns the OpenAPI description that h serves.
func Described(h http.Handler) Description {
	parsed.once.Do(func() {
		rec := httptest.NewRecorder()
		h.ServeHTTP(rec, httptest.NewRequest(http.MethodGet, "/openapi.json", nil))
		if err := json.Unmarshal(rec.Body.Bytes(), &parsed.Description); err != nil {
			panic(err)
		}
	})
	return parsed.Description
}

// checkDescribed asserts that the document knows an answer: its status at that
// path, its media type, and its problem type.
func checkDescribed(t testing.TB, d Description, req *http.Request, rec *httptest.ResponseRecorder) {
	t.Helper()
	media, _, _ := strings.Cut(rec.Header().Get("Content-Type"), ";")
	if media == "application/problem+json" {
		var p problem.Body
		if json.Unmarshal(rec.Body.Bytes(), &p) == nil &&
			!slices.Contains(d.Components.Schemas.Problem.Properties.Type.Enum, p.Type) {
			t.Errorf("openapi.json lacks the problem type %s", p.Type)
		}
	}
	path, method := cmp.Or(req.Pattern, req.URL.Path), strings.ToLower(req.Method)
	if method == "head" && path != forwardauth.Path {
		method = "get"
	}
	op, ok := d.Paths[path][method]
	if !ok || rec.Code == http.StatusMethodNotAllowed {
		return // 404, 405, or a method that OpenAPI has no word for
	}
	answer, ok := op.Responses[strconv.Itoa(rec.Code)]
	if !ok {
		t.Errorf("openapi.json lacks status %d of %s %s: %s", rec.Code, req.Method, path, rec.Body)
		return
	}
	if _, ok := answer.Content[media]; !ok && rec.Body.Len() > 0 {
		t.Errorf("openapi.json lacks the media type %s in status %d of %s %s", media, rec.Code, req.Method, path)
	}
	if _, ok := answer.Headers["Retry-After"]; !ok && rec.Header().Get("Retry-After") != "" && rec.Code == 503 {
		t.Errorf("openapi.json lacks Retry-After in status %d of %s %s", rec.Code, req.Method, path)
	}
}
