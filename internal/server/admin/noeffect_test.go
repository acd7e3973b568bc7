package admin_test

import (
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"rescind"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/testing/apitest"
	"rescind/token"
	"rescind/token/signing"
)

func wantAnswer(t *testing.T, rec *httptest.ResponseRecorder, status int, text string) {
	t.Helper()
	if rec.Code != status || !strings.Contains(rec.Body.String(), text) {
		t.Errorf("got %d %s, want %d and %q", rec.Code, rec.Body, status, text)
	}
}

func trust(t *testing.T, r *apitest.Rig, issuers ...token.TrustedIssuer) {
	t.Helper()
	if err := r.Config.Verifier.SetIssuers(issuers); err != nil {
		t.Fatal(err)
	}
}

func TestARevocationThatCanEndNothingIsNotStored(t *testing.T) {
	t.Parallel()
	r, node := apitest.NewSuspensionRig(t)
	stray := `"iss":"` + apitest.Issuer + `/"`
	for body, cause := range map[string]string{
		`{"scope":"sub","id":"alice",` + stray + `}`:            "closest trusted issuer",
		`{"scope":"iss",` + stray + `}`:                         "closest trusted issuer",
		`{"scope":"iss","withdraw":true,` + stray + `}`:         "closest trusted issuer",
		`{"scope":"kid","id":"k"}`:                              "can write any kid",
		`{"scope":"jti","id":"` + apitest.AccessToken(t) + `"}`: "whole JWT",
	} {
		wantAnswer(t, r.Post("/v1/revocations", body), http.StatusBadRequest, cause)
		bulk := r.Do("POST", "/v1/revocations/bulk", apitest.AdminToken, "application/x-ndjson", body)
		wantAnswer(t, bulk, http.StatusOK, cause)
		wantAnswer(t, bulk, http.StatusOK, `"failed":1`)
	}
	for _, path := range []string{apitest.SuspendAlice, "/v1/subjects/alice/password-changed"} {
		wantAnswer(t, r.Post(path, "{"+stray+"}"), http.StatusBadRequest, "closest trusted issuer")
	}

	held := maps.Clone(node.Holdings())
	for _, issuer := range recordfmt.InternalIssuers() { // The list has a record of its own creation.
		delete(held, node.Digest(rescind.Key{Scope: rescind.ScopeIss, Issuer: issuer}).Issuer())
	}
	if len(held) > 0 {
		t.Errorf("the node has stored %v", held)
	}
	if strings.Contains(r.Log.String(), "eyJ") {
		t.Error("the log holds a token")
	}
}

func TestRequestsThatNeedNoTrustedIssuer(t *testing.T) {
	t.Parallel()
	r, node := apitest.NewSuspensionRig(t)
	if _, err := node.Suspend(t.Context(), rescind.Suspension{Issuer: "former", Subject: "alice"}, 0); err != nil {
		t.Fatal(err)
	}
	apitest.WantStatus(t, r.Post(apitest.ReinstateAlice, `{"iss":"former"}`), http.StatusCreated)
	if _, isSuspended := node.SuspendedUntil("former", "alice"); isSuspended {
		t.Error("the ban under an untrusted issuer stays")
	}
	apitest.WantStatus(t, r.Post("/v1/revocations", `{"scope":"iss","iss":"removed","withdraw":true}`), http.StatusCreated)

	trust(t, r)
	apitest.WantStatus(t, r.Post(apitest.SuspendAlice, `{"iss":"any"}`), http.StatusCreated)
	apitest.WantStatus(t, r.Post("/v1/revocations", `{"scope":"kid","id":"k","iss":"any"}`), http.StatusCreated)
}

func TestAKeyWithANameCanBeRevoked(t *testing.T) {
	keys, err := signing.Generate()
	if err != nil {
		t.Fatal(err)
	}
	r := apitest.New(t)
	trust(t, r, token.TrustedIssuer{Issuer: apitest.Issuer, Algorithms: []string{"EdDSA", "ES256"}, Keys: keys})
	apitest.WantStatus(t, r.Post("/v1/revocations", `{"scope":"kid","id":"k"}`), http.StatusCreated)
}

func TestARevocationThatMatchesNoTokenIsStoredAndFails(t *testing.T) {
	t.Parallel()
	r, node := apitest.NewSuspensionRig(t)
	wantAnswer(t, r.Post("/v1/subjects/42%0A/suspend", "{}"), http.StatusBadRequest, "line break")
	wantAnswer(t, r.Post("/v1/subjects/1e+06/password-changed", "{}"), http.StatusBadRequest, "float64")

	r.WantCheck(apitest.AccessToken(t, "sub", nil, "sid", nil, "client_id", nil, "user_id", 7), http.StatusOK)
	wantAnswer(t, r.Post("/v1/subjects/7/suspend", "{}"), http.StatusBadRequest, "subject-claim")
	wantAnswer(t, r.Post("/v1/revocations", `{"scope":"sid","id":"phone"}`), http.StatusBadRequest, "session-claim")
	for _, user := range []string{"42\n", "7"} {
		if _, isSuspended := node.SuspendedUntil(apitest.Issuer, user); !isSuspended {
			t.Errorf("the ban of %q is not stored", user)
		}
	}
	apitest.WantStatus(t, r.Post("/v1/subjects/42%0A/reinstate", "{}"), http.StatusCreated)

	odd := apitest.AccessToken(t, "sub", "ada ", "sid", "tablet")
	r.WantCheck(odd, http.StatusOK)
	apitest.WantStatus(t, r.Post("/v1/subjects/ada%20/suspend", "{}"), http.StatusCreated)
	apitest.WantStatus(t, r.Post("/v1/revocations", `{"scope":"sid","id":"phone"}`), http.StatusCreated)
	r.WantCheck(odd, http.StatusUnauthorized)
}

type endlessLine struct{}

func (endlessLine) Read(p []byte) (int, error) { return copy(p, strings.Repeat("x", 4096)), nil }

func TestBulkGivesUpOnAnEndlessLine(t *testing.T) {
	req := apitest.NewRequest(t, "POST", "/v1/revocations/bulk", "x", "application/x-ndjson")
	req.Header.Set("Authorization", "Bearer "+apitest.AdminToken)
	req.Body, req.ContentLength = io.NopCloser(endlessLine{}), -1
	rec := httptest.NewRecorder()
	apitest.New(t).Handler.ServeHTTP(rec, req)
	wantAnswer(t, rec, http.StatusOK, "does not end within 16 MiB")
}

// Keycloak, for example, gives a service account a sub that differs from its client.
func TestALogoutBySessionWorksAfterOnlyServiceAccounts(t *testing.T) {
	t.Parallel()
	r := apitest.New(t)
	for _, sub := range []any{nil, "backup", "8f14e45f-ceea-467f-9575-6f2a2e6f1d3b"} {
		r.WantCheck(apitest.AccessToken(t, "sub", sub, "sid", nil, "client_id", nil, "azp", "backup"), http.StatusOK)
	}

	apitest.WantStatus(t, r.Post("/v1/revocations", `{"scope":"sid","id":"phone"}`), http.StatusCreated)
	r.WantCheck(apitest.AccessToken(t, "sid", "phone"), http.StatusUnauthorized)
}
