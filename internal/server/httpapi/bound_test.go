package httpapi_test

import (
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"rescind/internal/testing/apitest"
	"rescind/internal/testing/fixtures"
)

// TestBoundTokensAreDescribed: a resource server that introspects checks for itself whose token it is, and a
// user logs out with a token that is bound to a key like with any other.
func TestBoundTokensAreDescribed(t *testing.T) {
	r := apitest.New(t)
	confirmation := fixtures.NewProofClient().Confirmation()
	raw := apitest.AccessToken(t, "cnf", confirmation)
	apitest.WantStatus(t, r.Ask("/v1/check", raw), http.StatusUnauthorized)
	type described struct {
		Active    bool           `json:"active"`
		TokenType string         `json:"token_type"`
		Cnf       map[string]any `json:"cnf"`
	}
	got := apitest.Decode[described](t, r.IntrospectWith(raw, "Accept", "application/json").Body)
	if !got.Active || got.TokenType != "DPoP" || got.Cnf["jkt"] != confirmation["jkt"] {
		t.Errorf("introspection says %+v", got)
	}
	logout := requestOf("DELETE", "/v1/session", "DPoP "+raw)
	apitest.WantStatus(t, r.Send(logout), http.StatusOK)
}

// TestCertificateAtAProxy: the header counts that the settings name, and of two none.
func TestCertificateAtAProxy(t *testing.T) {
	sum := sha256.Sum256([]byte("the certificate"))
	bound := map[string]any{"x5t#S256": base64.RawURLEncoding.EncodeToString(sum[:])}
	raw := apitest.AccessToken(t, "cnf", bound)
	own := ":" + base64.StdEncoding.EncodeToString([]byte("the certificate")) + ":"
	other := ":" + base64.StdEncoding.EncodeToString([]byte("another one")) + ":"
	r := apitest.NewCheckingRig(t, "Client-Cert")
	for _, c := range []struct {
		want    int
		headers []string
	}{
		{http.StatusOK, []string{"Client-Cert", own}},
		{http.StatusUnauthorized, []string{"Client-Cert", other}},
		{http.StatusUnauthorized, []string{"Client-Cert", own, "Client-Cert", other}},
		{http.StatusUnauthorized, nil},
	} {
		if rec := r.Ask("/v1/check", raw, c.headers...); rec.Code != c.want {
			t.Errorf("%q: %d %s", c.headers, rec.Code, rec.Body)
		}
	}
	if rec := apitest.NewCheckingRig(t, "").Ask("/v1/check", raw, "Client-Cert",
		own); rec.Code != http.StatusUnauthorized {
		t.Errorf("a client has told its certificate itself: %d", rec.Code)
	}
}

// A proxy states which request a proof is for, and the proof works once.
func TestProofAtAProxy(t *testing.T) {
	r := apitest.NewCheckingRig(t, "")
	holder := fixtures.NewProofClient()
	raw := apitest.AccessToken(t, "cnf", holder.Confirmation())
	for _, c := range []struct {
		name, uri, host string
		twice           bool
		want            int
	}{
		{"a good proof", "/things?page=2", "api.example", false, http.StatusOK},
		{"a proof that was used", "/things", "api.example", true, http.StatusUnauthorized},
		{"a proof for another path", "/other", "api.example", false, http.StatusUnauthorized},
		{"a proof for another host", "/things", "other.example", false, http.StatusUnauthorized},
		{"a proxy that does not say which host", "/things", "", false, http.StatusUnauthorized},
	} {
		req := requestOf("GET", "/v1/check", "DPoP "+raw)
		req.Header.Set("DPoP", holder.Proof(fixtures.ProofClaims("GET", "https://api.example/things", raw, time.Now())))
		req.Header.Set("X-Forwarded-Method", "GET")
		req.Header.Set("X-Forwarded-Uri", c.uri)
		req.Header.Set("X-Forwarded-Host", c.host)
		if c.twice {
			apitest.WantStatus(t, r.Send(req.Clone(t.Context())), http.StatusOK)
		}
		if rec := r.Send(req); rec.Code != c.want {
			t.Errorf("%s: %d %s", c.name, rec.Code, rec.Body)
		}
	}
}

func requestOf(method, target, authorization string) *http.Request {
	req := httptest.NewRequest(method, target, nil)
	req.Header.Set("Authorization", authorization)
	return req
}
