package httpapi_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"rescind/internal/base/problem"
	"rescind/internal/server/wire"
	"rescind/internal/testing/apitest"
)

func TestCharsets(t *testing.T) {
	const form = "application/x-www-form-urlencoded; charset="
	for _, charset := range []string{"ISO-8859-1", `"iso-8859-1"`, "US-ASCII", "Utf-8"} {
		r, raw := apitest.New(t), apitest.AccessToken(t)
		apitest.WantStatus(t, r.Do("POST", "/oauth2/revoke", apitest.AdminToken, form+charset, "token="+raw), 200)
		apitest.WantStatus(t, r.Ask("/v1/check", raw), 401)
		apitest.WantStatus(t, r.Do("POST", "/v1/revocations", apitest.AdminToken, "application/json; charset="+charset,
			`{"scope":"jti","id":"x"}`), 201)
	}
	apitest.WantProblem(t, apitest.New(t).Do("POST", "/v1/revocations", apitest.AdminToken,
		"application/json; charset=ISO-8859-1",
		`{"scope":"sub","id":"rené"}`), problem.MediaType, "")

	for _, c := range []struct{ charset, value, want string }{
		{"ISO-8859-1", "ren%E9", "rené"},
		{"ISO-8859-1", "ren\xe9", "rené"},
		{"UTF-8", "ren%C3%A9", "rené"},
		{"US-ASCII", "ren%E9", ""},
		{"UTF-16", "x", ""},
	} {
		req := httptest.NewRequest(http.MethodPost, "/", strings.NewReader("v="+c.value))
		req.Header.Set("Content-Type", form+c.charset)
		got, err := wire.ReadForm(httptest.NewRecorder(), req)
		if got.Get("v") != c.want || c.want == "" && problem.Of(err) != problem.MediaType {
			t.Errorf("%q in %s is %q, error %v", c.value, c.charset, got.Get("v"), err)
		}
	}
}

func TestBodiesAreBounded(t *testing.T) {
	big := `{"scope":"jti","id":"` + strings.Repeat("x", wire.MaxBody) + `"}`
	r := apitest.New(t)
	apitest.WantProblem(t, r.Post("/v1/revocations", big), problem.TooLarge, "")
	req := httptest.NewRequest("POST", "/v1/revocations", strings.NewReader(big))
	req.ContentLength = -1 // chunked
	req.Header.Set("Authorization", "Bearer "+apitest.AdminToken)
	req.Header.Set("Content-Type", "application/json")
	apitest.WantProblem(t, r.Send(req), problem.TooLarge, "")
	for _, target := range []string{"/oauth2/revoke", "/oauth2/introspect"} {
		apitest.WantStatus(t, r.Form(target, apitest.AdminToken, "token="+strings.Repeat("x", wire.MaxBody)),
			http.StatusRequestEntityTooLarge)
	}
}

func TestMediaTypes(t *testing.T) {
	const body = `{"scope":"jti","id":"x"}`
	for mediaType, ok := range map[string]bool{
		"application/json":                    true,
		"Application/JSON; charset=UTF-8":     true,
		"":                                    false,
		"text/plain":                          false,
		"application/x-www-form-urlencoded":   false,
		"application/json; charset=utf-16":    false,
		"application/json, application/json":  false,
		"application/problem+json":            false,
		"multipart/form-data; boundary=xxxxx": false,
	} {
		rec := apitest.New(t).Do("POST", "/v1/revocations", apitest.AdminToken, mediaType, body)
		if got := rec.Code == http.StatusCreated; got != ok {
			t.Errorf("%q: %d", mediaType, rec.Code)
		}
		if !ok {
			apitest.WantProblem(t, rec, problem.MediaType, "")
		}
	}
	for _, target := range []string{"/v1/revocations", "/oauth2/revoke", "/oauth2/introspect"} {
		for _, coding := range []string{"gzip", "identity", ""} {
			req := httptest.NewRequest("POST", target, strings.NewReader("token=x"))
			req.Header.Set("Authorization", "Bearer "+apitest.AdminToken)
			req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			req.Header["Content-Encoding"] = []string{coding}
			apitest.WantStatus(t, apitest.New(t).Send(req), http.StatusUnsupportedMediaType)
		}
		apitest.WantStatus(t, apitest.New(t).Do("POST", target, apitest.AdminToken, "text/plain", "token=x"),
			http.StatusUnsupportedMediaType)
	}
}
