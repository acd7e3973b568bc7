package apitest

import (
	"encoding/json/v2"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/internal/base/problem"
)

// WantCheck asserts the status that /v1/check returns for the token.
func (r *Rig) WantCheck(raw string, status int) {
	r.T.Helper()
	WantStatus(r.T, r.Do("GET", "/v1/check", raw, "", ""), status)
}

// CheckRevocation asserts that rev is valid and expires within the default maximum lifetime.
func CheckRevocation(t *testing.T, rev rescind.Revocation) {
	t.Helper()
	if err := rev.Validate(); err != nil {
		t.Fatal(err)
	}
	_, expires, err := rev.Times(time.Now(), 30*24*time.Hour)
	if err != nil || expires.Time().After(time.Now().Add(30*24*time.Hour+2*rescind.MaxLeeway)) {
		t.Fatal(expires, err)
	}
}

// WantOAuthError asserts that the response is an RFC 6749 error with this status and code.
func WantOAuthError(t testing.TB, rec *httptest.ResponseRecorder, status int, code string) {
	t.Helper()
	WantStatus(t, rec, status)
	got := Decode[problem.OAuthBody](t, rec.Body)
	if got.Error != code || strings.ContainsAny(got.Description, `"\`) {
		t.Errorf("error %+v, want %s", got, code)
	}
}

// checkAnswer asserts what every response guarantees: the security and caching headers, a challenge with 401,
// Retry-After with 503, and well-formed problems.
func checkAnswer(t testing.TB, rec *httptest.ResponseRecorder) {
	t.Helper()
	if got := rec.Header().Get("X-Content-Type-Options"); got != "nosniff" {
		t.Errorf("X-Content-Type-Options is %q", got)
	}
	isJSON := strings.Contains(rec.Header().Get("Content-Type"), "json")
	if body := rec.Body.String(); isJSON && body != "" && !strings.HasSuffix(body, "\n") {
		t.Errorf("the JSON does not end with a newline: %.200s", body)
	}
	if rec.Header().Get("Cache-Control") == "" {
		t.Error("no Cache-Control")
	}
	if rec.Code == http.StatusUnauthorized && rec.Header().Get("WWW-Authenticate") == "" {
		t.Error("401 without WWW-Authenticate")
	}
	if rec.Code == http.StatusServiceUnavailable && rec.Header().Get("Retry-After") == "" {
		t.Error("503 without Retry-After")
	}
	if rec.Header().Get("Content-Type") != "application/problem+json" {
		return
	}
	var p problem.Body
	if err := json.Unmarshal(rec.Body.Bytes(), &p, json.RejectUnknownMembers(true)); err != nil {
		t.Fatalf("problem: %v in %s", err, rec.Body)
	}
	if p.Status != rec.Code || p.Title == "" || p.Detail == "" || !strings.HasPrefix(p.Type, "urn:rescind:problem:") {
		t.Errorf("status %d with the problem %+v", rec.Code, p)
	}
}

// Decode parses a JSON body, and fails the test if it cannot.
func Decode[T any](t testing.TB, body io.Reader) T {
	t.Helper()
	var v T
	if err := json.UnmarshalRead(body, &v); err != nil {
		t.Fatal(err)
	}
	return v
}

// WantProblem asserts that the response is a problem of this kind about this field.
func WantProblem(t testing.TB, rec *httptest.ResponseRecorder, k problem.Kind, field string) {
	t.Helper()
	if rec.Code != k.Status {
		t.Fatalf("status %d, want %d: %s", rec.Code, k.Status, rec.Body)
	}
	p := Decode[problem.Body](t, rec.Body)
	if p.Type != "urn:rescind:problem:"+k.Name || p.Field != field {
		t.Errorf("problem %s of field %q, want %s of %q (%s)", p.Type, p.Field, k.Name, field, p.Detail)
	}
}

// WantStatus stops the test unless the response has this status.
func WantStatus(t testing.TB, rec *httptest.ResponseRecorder, status int) {
	t.Helper()
	if rec.Code != status {
		t.Fatalf("status %d, want %d: %s", rec.Code, status, rec.Body)
	}
}
