package provider_test

import (
	"net/http"
	"testing"
	"time"

	"rescind/httpapi/internal/apitest"
	"rescind/token"
)

// The provider's access tokens have no session, and somebody presents a signed token that has one.
func TestRefusedTokensDoNotNarrowLogouts(t *testing.T) {
	now := time.Now().Unix()
	for name, c := range map[string]struct {
		claims []any
		query  string
	}{
		"an ID token":               {claims: []any{"aud", apitest.RelyingParty}},
		"an expired token":          {claims: []any{"iat", now - 7200, "exp", now - 3600}},
		"a token that is not due":   {claims: []any{"nbf", now + 600}},
		"a token without exp":       {claims: []any{"exp", nil}},
		"a bound token":             {claims: []any{"cnf", map[string]string{"jkt": "key"}}},
		"a revoked token":           {claims: []any{"jti", "revoked"}},
		"a token for another route": {query: "?require_aud=orders"},
		"a token without the scope": {query: "?require_scope=orders"},
	} {
		t.Run(name, func(t *testing.T) {
			r := providerRig(t)
			apitest.WantStatus(t, r.Post("/v1/revocations", `{"scope":"jti","id":"revoked"}`), http.StatusCreated)
			claims := append([]any{"sub", "mallory", "sid", "hers", "jti", "hers"}, c.claims...)
			refused := apitest.Sign(t, "JWT", apitest.Claims(claims...))
			if r.Ask("/v1/check"+c.query, refused).Code == http.StatusOK {
				t.Fatal("the token passes")
			}
			if c.query == "" { // These routes take tokens that a check refuses.
				r.Form("/oauth2/revoke", "", "token="+refused)
				r.Do("DELETE", "/v1/session", refused, "", "")
			}

			logOutAlice(r)
			r.WantCheck(apitest.AccessToken(t, "sid", nil), http.StatusUnauthorized)
		})
	}
}

func TestLogoutEndsTheTokensOfAClientWithoutSessions(t *testing.T) {
	r := providerRig(t)
	sessionless := apitest.AccessToken(t, "sid", nil)
	r.WantCheck(sessionless, http.StatusOK)
	r.WantCheck(apitest.AccessToken(t, "sub", "bob", "sid", "his"), http.StatusOK)

	logOutAlice(r)
	r.WantCheck(sessionless, http.StatusUnauthorized)
}

func TestTokensOfMachinesDoNotWidenLogouts(t *testing.T) {
	r := providerRig(t)
	phone := apitest.AccessToken(t, "sid", "phone")
	r.WantCheck(phone, http.StatusOK)
	r.WantCheck(apitest.AccessToken(t, "sub", "backup-job", "sid", nil), http.StatusOK)

	logOutAlice(r)
	r.WantCheck(phone, http.StatusOK)
}

func logOutAlice(r *apitest.Rig) {
	r.T.Helper()
	if status := r.Logout(apitest.Sign(r.T, token.TypeLogout, apitest.LogoutClaims())); status != http.StatusOK {
		r.T.Fatalf("the logout gets %d", status)
	}
}
