package token

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/json/v2"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
	"rescind/token/internal/tokentest"
)

type heldRig struct {
	holder  fixtures.ProofClient
	handler http.Handler
}

func newHeldRig(t *testing.T, how string) heldRig {
	issuer := hsIssuer()
	issuer.SenderConstrained = how
	once := tokentest.NewConsumer(newNode(atEpoch))
	v := newVerifier(t, nil, func(c *VerifierConfig) { c.Checker = once }, issuer)
	ok := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) })
	return heldRig{fixtures.NewProofClient(), Middleware(v)(ok)}
}

// get asks for /things with a token and proofs, and returns the answer.
func (r heldRig) get(scheme, raw string, certificate []byte, proofs ...string) *httptest.ResponseRecorder {
	req := httptest.NewRequest("GET", "https://api.example/things?page=2", nil)
	req.Header.Set("Authorization", scheme+" "+raw)
	for _, p := range proofs {
		req.Header.Add("DPoP", p)
	}
	req.TLS = &tls.ConnectionState{}
	if certificate != nil {
		req.TLS.PeerCertificates = []*x509.Certificate{{Raw: certificate}}
	}
	w := httptest.NewRecorder()
	r.handler.ServeHTTP(w, req)
	return w
}

// A token that is bound to a key is useless without a proof, or with a proof that was made for another request.
func TestAttackStolenBoundToken(t *testing.T) {
	r := newHeldRig(t, BoundCheck)
	bound := func(cnf any) string { return signHS(hsHeader, payload(`"cnf":`+string(must(json.Marshal(cnf))))) }
	raw := bound(r.holder.Confirmation())
	claims := func(raw string) map[string]any {
		return fixtures.ProofClaims("GET", "https://api.example/things", raw, epoch)
	}
	if w := r.get("DPoP", raw, nil, r.holder.Proof(claims(raw))); w.Code != http.StatusNoContent {
		t.Fatalf("a good proof: %d %s", w.Code, w.Body)
	}
	for name, change := range map[string]map[string]any{
		"another method": {"htm": "POST"},
		"another path":   {"htu": "https://api.example/other"},
		"another host":   {"htu": "https://evil.example/things"},
		"another port":   {"htu": "https://api.example:8443/things"},
		"no address":     {"htu": ""},
		"another token":  {"ath": b64(make([]byte, 32))},
		"no token":       {"ath": nil},
		"an old time":    {"iat": epoch.Add(-2 * time.Minute).Unix()},
		"a time to come": {"iat": epoch.Add(2 * time.Minute).Unix()},
		"no time":        {"iat": nil},
		"no identifier":  {"jti": ""},
	} {
		changed := claims(raw)
		maps.Copy(changed, change)
		w := r.get("DPoP", raw, nil, r.holder.Proof(changed))
		if challenge := w.Header().Get("WWW-Authenticate"); w.Code != http.StatusUnauthorized ||
			!strings.HasPrefix(challenge, "DPoP ") || !strings.Contains(challenge, "algs=") {
			t.Errorf("a proof with %s: %d %q", name, w.Code, challenge)
		}
	}
	thief := fixtures.NewProofClient()
	twoThings := bound(map[string]any{"jkt": r.holder.Confirmation()["jkt"], "kid": "a"})
	good, used := r.holder.Proof(claims(raw)), r.holder.Proof(claims(raw))
	r.get("DPoP", raw, nil, used)
	for name, w := range map[string]*httptest.ResponseRecorder{
		"as a bearer token":              r.get("Bearer", raw, nil),
		"as a bearer token, with proof":  r.get("Bearer", raw, nil, good),
		"without a proof":                r.get("DPoP", raw, nil),
		"with two proofs":                r.get("DPoP", raw, nil, good, good),
		"with a proof by another key":    r.get("DPoP", raw, nil, thief.Proof(claims(raw))),
		"with a forged signature":        r.get("DPoP", raw, nil, thief.ProofAs("dpop+jwt", r.holder, claims(raw))),
		"with an access token as proof":  r.get("DPoP", raw, nil, r.holder.ProofAs("at+jwt", r.holder, claims(raw))),
		"with a proof used before":       r.get("DPoP", raw, nil, used),
		"with a giant proof":             r.get("DPoP", raw, nil, good+strings.Repeat("A", 4<<10)),
		"bound to nothing that is known": r.get("Bearer", bound(map[string]any{"jwk": map[string]any{"kty": "EC"}}), nil),
		"bound to an odd value":          r.get("Bearer", bound("key"), nil),
		"bound to two things, one known": r.get("DPoP", twoThings, nil, r.holder.Proof(claims(twoThings))),
		"a plain token as DPoP":          r.get("DPoP", signHS(hsHeader, payload("")), nil, good),
	} {
		if w.Code != http.StatusUnauthorized {
			t.Errorf("%s: %d %s", name, w.Code, w.Body)
		}
	}
	if w := r.get("DPoP", raw, nil, good); w.Code != http.StatusNoContent {
		t.Errorf("refused requests have consumed a proof: %d %s", w.Code, w.Body)
	}
}

// TestBoundToACertificate is RFC 8705.
func TestBoundToACertificate(t *testing.T) {
	r := newHeldRig(t, BoundCheck)
	own, other := []byte("own"), []byte("other")
	sum := sha256.Sum256(own)
	raw := signHS(hsHeader, payload(fmt.Sprintf(`"cnf":{"x5t#S256":%q}`, b64(sum[:]))))
	for want, w := range map[int][]*httptest.ResponseRecorder{
		http.StatusNoContent:    {r.get("Bearer", raw, own)},
		http.StatusUnauthorized: {r.get("Bearer", raw, other), r.get("Bearer", raw, nil)},
	} {
		for _, w := range w {
			if w.Code != want {
				t.Errorf("%d %s; want %d", w.Code, w.Body, want)
			}
		}
	}
}

// TestBoundTokensBySetting: without a setting a bound token opens nothing, and where bindings are
// ignored it is a bearer token. To revoke with it, nothing has to be proven.
func TestBoundTokensBySetting(t *testing.T) {
	raw := signHS(hsHeader, payload(`"cnf":{"jkt":"0ZcOCORZNYy-DWpqq30jZyJGHTN0d2HglBV3uiguA4I"}`))
	for how, want := range map[string]int{"": 401, BoundRefuse: 401, BoundCheck: 401, BoundIgnore: 204} {
		if w := newHeldRig(t, how).get("Bearer", raw, nil); w.Code != want {
			t.Errorf("%q: %d %s", how, w.Code, w.Body)
		}
	}
	v := newVerifier(t, nil, nil, hsIssuer())
	_, err := v.Verify(raw)
	wantError(t, err, ErrHolder)
	if _, err := v.VerifyToRevoke(raw, Inspection{}); err != nil {
		t.Errorf("to revoke: %v", err)
	}
	check := hsIssuer()
	check.SenderConstrained = BoundCheck
	config := VerifierConfig{Issuers: []TrustedIssuer{check}, Checker: newNode(atEpoch)}
	if _, err := NewVerifier(t.Context(), config); err == nil {
		t.Error("proofs would count more than once")
	}
}
