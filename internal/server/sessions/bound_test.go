package sessions_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
	"rescind/internal/testing/fixtures"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/signing"
)

// Once a session is bound to a key, a client without that key cannot refresh it, and such attempts do not end it.
func TestBoundSession(t *testing.T) {
	const endpoint = "https://own.example/oauth2/token"
	r := apitest.NewIssuingRig(t, issuer.AnyNumber)
	holder, thief := fixtures.NewProofClient(), fixtures.NewProofClient()
	proof := func(c fixtures.ProofClient, url string) []string {
		return []string{c.Proof(fixtures.ProofClaims("POST", url, "", time.Now()))}
	}
	ask := func(url, raw string, proofs []string, authorization ...string) *httptest.ResponseRecorder {
		req := apitest.NewRequest(t, "POST", url, "grant_type=refresh_token&refresh_token="+raw,
			"application/x-www-form-urlencoded")
		req.Header["Dpop"], req.Header["Authorization"] = proofs, authorization
		return r.Send(req)
	}
	bound := func(rec *httptest.ResponseRecorder) string {
		t.Helper()
		apitest.WantStatus(t, rec, http.StatusOK)
		got := apitest.Decode[tokens](t, rec.Body)
		if got.Type != "DPoP" || r.Ask("/v1/check", got.Access).Code != http.StatusUnauthorized {
			t.Fatalf("the token is of type %s, or passes as a bearer token", got.Type)
		}
		return got.Refresh
	}
	login := func(client string) string {
		return bound(r.Post("/v1/sessions",
			fmt.Sprintf(`{"sub":"ada","client_id":%q,"dpop_jkt":%q}`, client, holder.Confirmation()["jkt"])))
	}
	bearer := apitest.Decode[tokens](t, r.Post("/v1/sessions", `{"sub":"ada"}`).Body).Refresh
	for _, first := range []string{login("mobile"), bound(ask(endpoint, bearer, proof(holder, endpoint)))} {
		used := proof(holder, endpoint)
		last := bound(ask(endpoint, bound(ask(endpoint, first, used)), proof(holder, endpoint)))
		for _, stolen := range []string{first, last} {
			const elsewhere = "https://evil.example/oauth2/token"
			for name, rec := range map[string]*httptest.ResponseRecorder{
				"no proof":         ask(endpoint, stolen, nil),
				"another key":      ask(endpoint, stolen, proof(thief, endpoint)),
				"a recorded proof": ask(endpoint, stolen, used),
				"another server's": ask(elsewhere, stolen, proof(holder, elsewhere)),
				"end-others":       ask("/v1/session/end-others", stolen, nil),
			} {
				if rec.Code != 400 || !strings.Contains(rec.Body.String(), "invalid_dpop_proof") {
					t.Errorf("%s: %d %s", name, rec.Code, rec.Body)
				}
			}
		}
		apitest.WantStatus(t, ask(endpoint, last, proof(thief, endpoint), apitest.BasicAuth("backend", apitest.AppSecret)),
			400)
		bound(ask(endpoint, last, proof(holder, endpoint)))
	}
	bound(ask(endpoint, login("backend"), proof(fixtures.NewProofClient(), endpoint),
		apitest.BasicAuth("backend", apitest.AppSecret)))
	apitest.WantStatus(t, r.Post("/v1/sessions", `{"sub":"ada","dpop_jkt":"short"}`), 400)
}

// TestNonceAtARefresh: a proof with the nonce binds the next tokens, at end-others as well.
func TestNonceAtARefresh(t *testing.T) {
	node, holder := apitest.NewCheckingRig(t, "").Config.Node, fixtures.NewProofClient()
	keys, _ := signing.Generate()
	r := apitest.New(t, func(c *httpapi.Config) {
		c.Node = node
		c.Sessions, _ = issuer.New(issuer.Config{Issuer: apitest.TransmitterName, Keys: keys, Checker: node, Revoker: node,
			DPoPNonce: true})
		c.Verifier, _ = token.NewVerifier(t.Context(),
			token.VerifierConfig{Issuers: []token.TrustedIssuer{c.Sessions.Trust()}, Checker: node})
	})
	for _, path := range []string{"/oauth2/token", "/v1/session/end-others"} {
		raw, nonce := apitest.Decode[tokens](t, r.Post("/v1/sessions", `{"sub":"ada"}`).Body).Refresh, ""
		for _, want := range []string{`"error":"use_dpop_nonce"`, `"token_type":"DPoP"`} {
			claims := fixtures.ProofClaims("POST", apitest.TransmitterName+path, "", time.Now())
			claims["nonce"] = nonce
			req := apitest.NewRequest(t, "POST", path, "grant_type=refresh_token&refresh_token="+raw,
				"application/x-www-form-urlencoded")
			req.Header.Set("DPoP", holder.Proof(claims))
			rec := r.Send(req)
			if nonce = rec.Header().Get("DPoP-Nonce"); !strings.Contains(rec.Body.String(), want) {
				t.Fatalf("%s: %s", path, rec.Body)
			}
		}
	}
}
