package oauth_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/internal/server/httpapi"
	"rescind/internal/server/oauth"
	"rescind/internal/testing/apitest"
	"rescind/token"
)

// FuzzIntrospect asserts that no form makes introspection answer anything but
// its three answers.
func FuzzIntrospect(f *testing.F) {
	raw := apitest.AccessToken(f)
	for _, seed := range []string{
		"token=" + raw, "token=" + raw[:len(raw)-1],
		"token=a&token=b", "token=%zz", "token=a.b.c&token_type_hint=x", "", "token=" + strings.Repeat(".", 100),
	} {
		f.Add(seed)
	}
	r := apitest.New(f)
	f.Fuzz(func(t *testing.T, body string) {
		r := r.For(t)
		rec := r.Form("/oauth2/introspect", apitest.AdminToken, body)
		answer := rec.Body.String()
		switch rec.Code {
		case http.StatusOK:
			form, _ := url.ParseQuery(body)
			if answer != `{"active":false}`+"\n" && !genuine(form.Get("token")) {
				t.Fatalf("%q: %s", body, answer)
			}
		case http.StatusBadRequest, http.StatusRequestEntityTooLarge:
			if !strings.HasPrefix(answer, `{"error":"invalid_request"`) {
				t.Fatalf("%q: %s", body, answer)
			}
		default:
			t.Fatalf("%q: %d %s", body, rec.Code, answer)
		}
	})
}

// genuine reports whether a token was signed with the key. A fuzzing process judges
// seeds that another one has made, at another time.
func genuine(raw string) bool {
	_, err := jwt.Parse(raw, func(*jwt.Token) (any, error) { return apitest.Secret, nil },
		jwt.WithValidMethods([]string{"HS256"}))
	return err == nil
}

func TestIntrospectActive(t *testing.T) {
	r := apitest.New(t)
	c := apitest.Claims("scope", "read write",
		"username", "Alice", "nbf", time.Now().Add(-time.Minute).Unix(), "aud", []string{"api", "other"})
	rec := r.Form("/oauth2/introspect", apitest.AdminToken, "token="+apitest.Sign(t, "at+jwt", c))
	apitest.WantStatus(t, rec, http.StatusOK)
	body := rec.Body.String()
	got := apitest.Decode[oauth.Introspection](t, rec.Body)
	if !got.Active || got.Scope != "read write" || got.Username != "Alice" || got.ClientID != "app" ||
		got.TokenType != "Bearer" || got.Sub != "alice" ||
		got.Iss != apitest.Issuer || got.Jti != "token-1" || got.Sid != "session-1" || got.Exp != c["exp"] ||
		got.Iat != c["iat"] || got.Nbf != c["nbf"] || string(got.Aud) != `["api","other"]` {
		t.Error(body)
	}
}

func TestIntrospectHidesTheDerivedID(t *testing.T) {
	rec := apitest.New(t).Form("/oauth2/introspect", apitest.AdminToken, "token="+apitest.AccessToken(t, "jti", nil))
	apitest.WantStatus(t, rec, http.StatusOK)
	if body := rec.Body.String(); !strings.HasPrefix(body, `{"active":true`) || strings.Contains(body, "jti") {
		t.Error(body)
	}
}

func TestIntrospectInactiveSaysNothingElse(t *testing.T) {
	r := apitest.New(t)
	revoked := apitest.AccessToken(t, "jti", "gone")
	apitest.WantStatus(t, r.Form("/oauth2/revoke", "", "token="+revoked), http.StatusOK)
	for name, raw := range map[string]string{
		"revoked": revoked,
		"expired": apitest.AccessToken(t, "exp", time.Now().Add(-time.Hour).Unix()),
		"forged":  apitest.AccessToken(t) + "A",
		"nothing": "x",
		"refresh": apitest.RefreshToken(t),
	} {
		rec := r.Form("/oauth2/introspect", apitest.AdminToken, "token="+raw)
		apitest.WantStatus(t, rec, http.StatusOK)
		if got := rec.Body.String(); got != `{"active":false}`+"\n" {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestIntrospectDoesNotGuess(t *testing.T) {
	for _, verdict := range []rescind.Verdict{rescind.Stale, rescind.Unknown} {
		r := apitest.New(t)
		r.Node.Verdict = verdict
		apitest.WantOAuthError(t, r.Form("/oauth2/introspect", apitest.AdminToken, "token="+apitest.AccessToken(t)),
			http.StatusServiceUnavailable, "temporarily_unavailable")
	}
}

func TestIntrospectIsForTheOperator(t *testing.T) {
	r := apitest.New(t)
	for _, bearer := range []string{"", "wrong", apitest.AccessToken(t)} {
		apitest.WantOAuthError(t, r.Form("/oauth2/introspect", bearer, "token="+apitest.AccessToken(t)),
			http.StatusUnauthorized,
			"invalid_client")
	}
	off := apitest.New(t, func(c *httpapi.Config) { c.AdminToken = nil })
	apitest.WantOAuthError(t, off.Form("/oauth2/introspect", apitest.AdminToken, "token="+apitest.AccessToken(t)),
		http.StatusForbidden,
		"access_denied")
}

// Introspection states the token's own times, also where revocations compare
// with auth_time, and none that the token lacks.
func TestIntrospectStatesTheTokensOwnTimes(t *testing.T) {
	issued := time.Now().Unix() - 10
	verifier, err := token.NewVerifier(t.Context(), token.VerifierConfig{
		Checker: apitest.NewFakeNode(),
		Issuers: []token.TrustedIssuer{
			{Issuer: apitest.Issuer, Algorithms: []string{"HS256"}, HS256Secret: apitest.Secret, AuthTime: true,
				AllowNoExp: true, Audience: []string{"api"}},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer verifier.Close()
	r := apitest.New(t, func(c *httpapi.Config) { c.Verifier = verifier })
	raw := apitest.AccessToken(t, "iat", issued, "auth_time", issued-3600, "exp", nil)
	got := apitest.Decode[oauth.Introspection](t, r.Form("/oauth2/introspect", apitest.AdminToken, "token="+raw).Body)
	if !got.Active || got.Iat != issued || got.Exp != 0 {
		t.Errorf("iat %d, want %d; exp %d, want none", got.Iat, issued, got.Exp)
	}
}
