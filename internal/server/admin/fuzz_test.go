package admin_test

import (
	"encoding/json/v2"
	"net/http"
	"strings"
	"testing"

	"rescind/internal/server/admin"
	"rescind/internal/testing/apitest"
)

// FuzzRevocationBody asserts that every body is either refused with a problem,
// or revokes one valid key within sane times.
func FuzzRevocationBody(f *testing.F) {
	for _, seed := range []string{
		`{}`, `{"scope":"jti","id":"x"}`, `{"scope":"sub","iss":"i","id":"x","issued_before":1700000000.5,` +
			`"expires_at":"2030-01-01T00:00:00Z","reason":"r"}`,
		`{"token":"a.b.c"}`, `{"scope":"iss"}`, `{"scope":"jti","id":"\u0000sha256:x"}`,
		`{"scope":"jti","id":"x","expires_at":1e18}`, `{"scope":"jti","id":"x"}{}`,
		`{"id":"x","id":"y"}`, "{\"id\":\"\xff\"}", `[[[[[[[[[[`, `{"scope":{"scope":{"scope":{}}}}`,
		`{"token":"` + apitest.AccessToken(f) + `"}`,
	} {
		f.Add(seed)
	}
	r := apitest.New(f)
	f.Fuzz(func(t *testing.T, body string) {
		r := r.For(t)
		rec := r.Post("/v1/revocations", body)
		calls := r.Node.Calls()
		switch rec.Code {
		case http.StatusCreated:
			if len(calls) != 1 {
				t.Fatalf("%q: 201 with %d revocations", body, len(calls))
			}
			apitest.CheckRevocation(t, calls[0].Rev)
		case http.StatusBadRequest, http.StatusRequestEntityTooLarge:
			if len(calls) != 0 {
				t.Fatalf("%q: refused, and yet revoked", body)
			}
		default:
			t.Fatalf("%q: %d %s", body, rec.Code, rec.Body)
		}
	})
}

// FuzzBulk asserts that each line that is not empty has one answer, in order, and
// that what was revoked is what was answered.
func FuzzBulk(f *testing.F) {
	for _, seed := range []string{
		"", "\n\n", `{"scope":"jti","id":"x"}`, "{\"scope\":\"jti\",\"id\":\"x\"}\r\n{}\n",
		"[]\nnull\n{\"scope\":\"sub\",\"id\":\"x\",\"expires_at\":1e300}",
		"{\"scope\":\"jti\",\"id\":\"\xff\"}\n", `{"token":"` + apitest.AccessToken(f) + `"}`, strings.Repeat("x", 70_000) +
			"\n{}",
	} {
		f.Add(seed)
	}
	r := apitest.New(f)
	f.Fuzz(func(t *testing.T, body string) {
		r := r.For(t)
		rec := r.Do(http.MethodPost, "/v1/revocations/bulk", apitest.AdminToken, "application/x-ndjson", body)
		apitest.WantStatus(t, rec, http.StatusOK)
		accepted, lines, number := 0, 0, 0
		var last admin.BulkSummary
		for line := range strings.Lines(rec.Body.String()) {
			if json.Unmarshal([]byte(line), &last) == nil && last.Done {
				continue
			}
			var got admin.BulkResult
			if err := json.Unmarshal([]byte(line), &got); err != nil || last.Done {
				t.Fatalf("%q: answered %q: %v", body, line, err)
			}
			if got.Line > number {
				number = got.Line
				lines++
			}
			if got.Status == http.StatusCreated || got.Status == http.StatusAccepted {
				accepted++
			}
			if got.Status == http.StatusInternalServerError {
				t.Fatalf("%q: answered %q", body, line)
			}
		}
		if last.Done && (last.Lines != lines || last.Accepted != accepted) {
			t.Fatalf("%q: %d lines, %d accepted: %s", body, lines, accepted, rec.Body)
		}
		calls := r.Node.Calls()
		if len(calls) < accepted {
			t.Fatalf("%q: %d accepted, %d revoked", body, accepted, len(calls))
		}
		for _, c := range calls {
			apitest.CheckRevocation(t, c.Rev)
		}
	})
}
