package provider_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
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

// Only the proxy's route knows the audience, so the other entrances cannot tell an ID token from an access token.
func TestOtherEntrancesDoNotNarrowLogouts(t *testing.T) {
	for name, present := range map[string]func(r *apitest.Rig, raw string){
		"logout":     func(r *apitest.Rig, raw string) { r.Do("DELETE", "/v1/session", raw, "", "") },
		"revocation": func(r *apitest.Rig, raw string) { r.Form("/oauth2/revoke", "", "client_id=mobile&token="+raw) },
		"admin":      func(r *apitest.Rig, raw string) { r.Do("POST", "/v1/revocations", raw, "application/json", "{}") },
		"events":     func(r *apitest.Rig, raw string) { r.Do("GET", "/v1/session/events?timeout=10ms", raw, "", "") },
		"introspection": func(r *apitest.Rig, raw string) {
			r.FormAs("/oauth2/introspect", apitest.BasicAuth("https://rs.example/a b", apitest.GuestSecret), "token", raw)
		},
		"ParseWithClaims": func(r *apitest.Rig, _ string) {
			now := time.Now().Unix()
			expired := apitest.AccessToken(r.T, "sub", "mallory", "sid", "hers", "iat", now-7200, "exp", now-3600)
			r.Config.Verifier.ParseWithClaims(expired, jwt.MapClaims{})
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := apitest.New(t, apitest.WithClients(t), func(c *httpapi.Config) {
				c.Providers = apitest.LogoutsFor(apitest.RelyingParty)
				c.AdminScope = "ops"
			})
			issuer := token.TrustedIssuer{Issuer: apitest.Issuer, Algorithms: []string{"HS256"}, HS256Secret: apitest.Secret}
			issuer.AllowAnyAudience = true
			if err := r.Config.Verifier.SetIssuers([]token.TrustedIssuer{issuer}); err != nil {
				t.Fatal(err)
			}

			claims := apitest.Claims("sub", "mallory", "sid", "hers", "jti", "hers", "aud", apitest.RelyingParty)
			present(r, apitest.Sign(t, "JWT", claims))
			logOutAlice(r)
			r.WantCheck(apitest.AccessToken(t, "sid", nil), http.StatusUnauthorized)
		})
	}
}

func TestExpiredTokenStillLinksItsUserToSub(t *testing.T) {
	v := apitest.NewFrameworkRig(t, func(i *token.TrustedIssuer) { i.SubjectClaim = "uid" }).Config.Verifier
	now := time.Now().Unix()
	if _, err := v.Verify(apitest.AccessToken(t, "uid", "42", "iat", now-7200, "exp", now-3600)); err == nil {
		t.Fatal("the token passes")
	}
	user := rescind.Key{Scope: rescind.ScopeSub, Issuer: apitest.Issuer, ID: "42"}
	if companions, _ := v.Planner().UserCompanions(user); len(companions) != 1 {
		t.Errorf("the user's logout has the companions %v", companions)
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
