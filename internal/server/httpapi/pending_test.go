package httpapi_test

import (
	"encoding/base64"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"rescind/internal/base/problem"
	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
	"rescind/token"
)

// While the issuer's keys are unavailable, the node cannot know whether a token is valid, and no endpoint may guess.
func TestKeysThatHaveNotArrived(t *testing.T) {
	r := apitest.New(t, func(c *httpapi.Config) { c.Verifier = newKeylessVerifier(t, c.Node) })
	raw := apitest.AccessToken(t)
	apitest.WantProblem(t, r.Do("GET", "/v1/check", es256Header(raw), "", ""), problem.CannotKnow, "")
	apitest.WantProblem(t, r.Do("DELETE", "/v1/session", es256Header(raw), "", ""), problem.CannotKnow, "")
	apitest.WantProblem(t, r.Post("/v1/revocations", `{"token":"`+es256Header(raw)+`"}`), problem.NotReady, "")
	apitest.WantOAuthError(t, r.Form("/oauth2/revoke", "", "token="+es256Header(raw)), http.StatusServiceUnavailable,
		"temporarily_unavailable")
	apitest.WantOAuthError(t, r.Form("/oauth2/introspect", apitest.AdminToken, "token="+es256Header(raw)),
		http.StatusServiceUnavailable, "temporarily_unavailable")
	apitest.WantStatus(t, r.Post("/v1/revocations", `{"scope":"jti","id":"x"}`), http.StatusCreated)
}

// newKeylessVerifier asks for its keys at a server that is unavailable.
func newKeylessVerifier(t *testing.T, c token.Checker) *token.Verifier {
	t.Helper()
	down := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	t.Cleanup(down.Close)
	v, err := token.NewVerifier(t.Context(), token.VerifierConfig{
		Issuers: []token.TrustedIssuer{
			{Issuer: apitest.Issuer, Algorithms: []string{"ES256"}, JWKSURL: down.URL + "/jwks.json"},
		},
		Checker: c,
		Logger:  slog.New(slog.NewTextHandler(io.Discard, nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(v.Close)
	return v
}

// es256Header gives raw a header that names an algorithm of the absent keys.
func es256Header(raw string) string {
	_, rest, _ := strings.Cut(raw, ".")
	return base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"ES256","kid":"k1","typ":"at+jwt"}`)) + "." + rest
}
