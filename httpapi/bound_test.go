package httpapi

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rescind/cluster"
	"rescind/internal/testing/fixtures"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/signing"
)

// TestBoundTokensAreDescribed: a resource server that introspects checks for itself whose token it is, and a
// user logs out with a token that is bound to a key like with any other.
func TestBoundTokensAreDescribed(t *testing.T) {
	r := newRig(t)
	confirmation := fixtures.NewProofClient().Confirmation()
	raw := accessToken(t, "cnf", confirmation)
	wantStatus(t, r.ask("/v1/check", raw), http.StatusUnauthorized)
	type described struct {
		Active    bool           `json:"active"`
		TokenType string         `json:"token_type"`
		Cnf       map[string]any `json:"cnf"`
	}
	got := decode[described](t, r.introspectWith(raw, "Accept", "application/json").Body)
	if !got.Active || got.TokenType != "DPoP" || got.Cnf["jkt"] != confirmation["jkt"] {
		t.Errorf("introspection says %+v", got)
	}
	logout := requestOf("DELETE", "/v1/session", "DPoP "+raw)
	wantStatus(t, r.send(logout), http.StatusOK)
}

// TestCertificateAtAProxy: the header counts that the settings name, and of two none.
func TestCertificateAtAProxy(t *testing.T) {
	sum := sha256.Sum256([]byte("the certificate"))
	bound := map[string]any{"x5t#S256": base64.RawURLEncoding.EncodeToString(sum[:])}
	raw := accessToken(t, "cnf", bound)
	own := ":" + base64.StdEncoding.EncodeToString([]byte("the certificate")) + ":"
	other := ":" + base64.StdEncoding.EncodeToString([]byte("another one")) + ":"
	r := checkingRig(t, "Client-Cert")
	for _, c := range []struct {
		want    int
		headers []string
	}{
		{http.StatusOK, []string{"Client-Cert", own}},
		{http.StatusUnauthorized, []string{"Client-Cert", other}},
		{http.StatusUnauthorized, []string{"Client-Cert", own, "Client-Cert", other}},
		{http.StatusUnauthorized, nil},
	} {
		if rec := r.ask("/v1/check", raw, c.headers...); rec.Code != c.want {
			t.Errorf("%q: %d %s", c.headers, rec.Code, rec.Body)
		}
	}
	if rec := checkingRig(t, "").ask("/v1/check", raw, "Client-Cert", own); rec.Code != http.StatusUnauthorized {
		t.Errorf("a client has told its certificate itself: %d", rec.Code)
	}
}

// checkingRig has a real node, checks what tokens are bound to, and takes certificates from a header.
func checkingRig(t *testing.T, header string) *rig {
	t.Helper()
	node, err := cluster.Open(t.Context(),
		cluster.Config{Name: "a", DataDir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Close() })
	issuer := token.TrustedIssuer{
		Issuer:            testIssuer,
		Algorithms:        []string{"HS256"},
		HS256Secret:       testKey,
		SenderConstrained: token.BoundCheck,
	}
	verifier, err := token.NewVerifier(t.Context(),
		token.VerifierConfig{Issuers: []token.TrustedIssuer{issuer}, Checker: node})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(verifier.Close)
	return newRig(t, func(c *Config) {
		c.Node, c.Verifier, c.ForwardAuth.CertificateHeader = node, verifier, header
	})
}

// TestProofAtAProxy: a proxy tells which request a proof is for, and the proof counts once.
func TestProofAtAProxy(t *testing.T) {
	r := checkingRig(t, "")
	holder := fixtures.NewProofClient()
	raw := accessToken(t, "cnf", holder.Confirmation())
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
			wantStatus(t, r.send(req.Clone(t.Context())), http.StatusOK)
		}
		if rec := r.send(req); rec.Code != c.want {
			t.Errorf("%s: %d %s", c.name, rec.Code, rec.Body)
		}
	}
}

func requestOf(method, target, authorization string) *http.Request {
	req := httptest.NewRequest(method, target, nil)
	req.Header.Set("Authorization", authorization)
	return req
}

// TestBoundSession: once a session is bound, whoever lacks the key can't refresh, and his tries
// do not end it.
func TestBoundSession(t *testing.T) {
	const endpoint = "https://own.example/oauth2/token"
	r := newIssuingRig(t, issuer.AnyNumber)
	holder, thief := fixtures.NewProofClient(), fixtures.NewProofClient()
	proof := func(c fixtures.ProofClient, url string) []string {
		return []string{c.Proof(fixtures.ProofClaims("POST", url, "", time.Now()))}
	}
	ask := func(url, raw string, proofs []string, authorization ...string) *httptest.ResponseRecorder {
		req := newReq(t, "POST", url, "grant_type=refresh_token&refresh_token="+raw, "application/x-www-form-urlencoded")
		req.Header["Dpop"], req.Header["Authorization"] = proofs, authorization
		return r.send(req)
	}
	bound := func(rec *httptest.ResponseRecorder) string {
		t.Helper()
		wantStatus(t, rec, http.StatusOK)
		got := decode[tokens](t, rec.Body)
		if got.Type != "DPoP" || r.ask("/v1/check", got.Access).Code != http.StatusUnauthorized {
			t.Fatalf("the token is of type %s, or passes as a bearer token", got.Type)
		}
		return got.Refresh
	}
	login := func(client string) string {
		return bound(r.post("/v1/sessions",
			fmt.Sprintf(`{"sub":"ada","client_id":%q,"dpop_jkt":%q}`, client, holder.Confirmation()["jkt"])))
	}
	bearer := decode[tokens](t, r.post("/v1/sessions", `{"sub":"ada"}`).Body).Refresh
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
		wantStatus(t, ask(endpoint, last, proof(thief, endpoint), basic("backend", appSecret)), 400)
		bound(ask(endpoint, last, proof(holder, endpoint)))
	}
	bound(ask(endpoint, login("backend"), proof(fixtures.NewProofClient(), endpoint), basic("backend", appSecret)))
	wantStatus(t, r.post("/v1/sessions", `{"sub":"ada","dpop_jkt":"short"}`), 400)
}

// TestNonceAtARefresh: a proof with the nonce binds the next tokens, at end-others as well.
func TestNonceAtARefresh(t *testing.T) {
	node, holder := checkingRig(t, "").api.cfg.Node, fixtures.NewProofClient()
	keys, _ := signing.Generate()
	r := newRig(t, func(c *Config) {
		c.Node = node
		c.Sessions, _ = issuer.New(issuer.Config{Issuer: ourName, Keys: keys, Checker: node, Revoker: node, DPoPNonce: true})
		c.Verifier, _ = token.NewVerifier(t.Context(),
			token.VerifierConfig{Issuers: []token.TrustedIssuer{c.Sessions.Trust()}, Checker: node})
	})
	for _, path := range []string{"/oauth2/token", "/v1/session/end-others"} {
		raw, nonce := decode[tokens](t, r.post("/v1/sessions", `{"sub":"ada"}`).Body).Refresh, ""
		for _, want := range []string{`"error":"use_dpop_nonce"`, `"token_type":"DPoP"`} {
			claims := fixtures.ProofClaims("POST", ourName+path, "", time.Now())
			claims["nonce"] = nonce
			req := newReq(t, "POST", path, "grant_type=refresh_token&refresh_token="+raw, "application/x-www-form-urlencoded")
			req.Header.Set("DPoP", holder.Proof(claims))
			rec := r.send(req)
			if nonce = rec.Header().Get("DPoP-Nonce"); !strings.Contains(rec.Body.String(), want) {
				t.Fatalf("%s: %s", path, rec.Body)
			}
		}
	}
}
