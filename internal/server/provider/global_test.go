package provider_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/golang-jwt/jwt/v5"

	"rescind/internal/server/httpapi"
	"rescind/internal/server/oauth"
	"rescind/internal/server/provider"
	"rescind/internal/testing/apitest"
	"rescind/token"
)

// universalLogout is a request as Okta makes it, with changed claims.
func universalLogout(r *apitest.Rig, typ string, c jwt.MapClaims, body string) *httptest.ResponseRecorder {
	r.T.Helper()
	return r.Do("POST", oauth.GlobalRevocationPath, apitest.Sign(r.T, typ, c), "application/json", body)
}

const (
	revocationType = "global-token-revocation+jwt"
	aliceByIssuer  = `{"sub_id":{"format":"iss_sub","iss":"` + apitest.Issuer + `","sub":"alice"}}`
)

// TestGlobalRevocation: a provider logs a user out everywhere.
func TestGlobalRevocation(t *testing.T) {
	t.Parallel()
	signed := func(pairs ...any) jwt.MapClaims {
		pairs = append([]any{
			"aud", "https://api.example" + oauth.GlobalRevocationPath, "sub", apitest.RelyingParty, "sid", nil, "events", nil,
		}, pairs...)
		return apitest.LogoutClaims(pairs...)
	}
	for name, c := range map[string]struct {
		typ, body string
		claims    jwt.MapClaims
		want      int
	}{
		"iss_sub": {revocationType, aliceByIssuer, signed(), 204},
		"opaque":  {revocationType, `{"sub_id":{"format":"opaque","id":"alice"}}`, signed(), 204},
		"an older draft": {revocationType, strings.Replace(aliceByIssuer, "sub_id", "subject", 1), signed(),
			204},
		"email, which is not a sub": {revocationType, `{"sub_id":{"format":"email","email":"alice"}}`, signed(), 422},
		"another format":            {revocationType, `{"sub_id":{"format":"uri","uri":"alice"}}`, signed(), 400},
		"nobody":                    {revocationType, `{}`, signed(), 400},
		"an empty name":             {revocationType, `{"sub_id":{"format":"opaque","id":""}}`, signed(), 400},
		"a user of another": {revocationType, strings.Replace(aliceByIssuer, apitest.Issuer, "https://x", 1),
			signed(), 403},
		"meant for another URL":   {revocationType, aliceByIssuer, signed("aud", "https://other.example/"), 401},
		"of another application":  {revocationType, aliceByIssuer, signed("sub", "another-client"), 401},
		"an access token":         {"JWT", aliceByIssuer, signed(), 401},
		"expired":                 {revocationType, aliceByIssuer, signed("exp", 1000), 401},
		"an issuer nobody trusts": {revocationType, aliceByIssuer, signed("iss", "https://x"), 401},
	} {
		t.Run(name, func(t *testing.T) {
			r := apitest.NewLogoutRig(t)
			apitest.WantStatus(t, universalLogout(r, c.typ, c.claims, c.body), c.want)
			after := http.StatusOK
			if c.want == http.StatusNoContent {
				after = http.StatusUnauthorized
				apitest.WantStatus(t, universalLogout(r, c.typ, c.claims, c.body), http.StatusUnauthorized) // it counts once
			}
			apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t), "", ""), after)
			apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t, "sub", "bob"), "", ""), http.StatusOK)
			apitest.WantStatus(t, universalLogout(r, revocationType, nil, c.body), http.StatusUnauthorized)
		})
	}
}

// TestGlobalRevocationByOthers: an administrator may log out a user of every issuer, and where
// it is mapped by email.
func TestGlobalRevocationByOthers(t *testing.T) {
	t.Parallel()
	r := apitest.New(t, func(c *httpapi.Config) {
		c.EmailIsSubject, c.Providers = true, map[string]provider.Settings{}
	})
	for body, want := range map[string]int{
		`{"sub_id":{"format":"email","email":"alice"}}`:                http.StatusNoContent,
		strings.Replace(aliceByIssuer, apitest.Issuer, "https://x", 1): http.StatusNotFound,
	} {
		apitest.WantStatus(t, r.Post(oauth.GlobalRevocationPath, body), want)
	}
	apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t), "", ""), http.StatusUnauthorized)
	apitest.WantStatus(t, r.Do("POST", oauth.GlobalRevocationPath, "", "application/json", aliceByIssuer),
		http.StatusUnauthorized)
}

func TestGlobalRevocationByAnAlias(t *testing.T) {
	t.Parallel()
	for _, alias := range []string{"old", "https://app.test/login"} {
		r := apitest.NewFrameworkRig(t,
			func(i *token.TrustedIssuer) { i.IssuerAliases = []string{"old", "https://app.test/*"} })
		raw := apitest.AccessToken(t)
		body := strings.Replace(aliceByIssuer, apitest.Issuer, alias, 1)
		apitest.WantStatus(t, r.Post(oauth.GlobalRevocationPath, body), http.StatusNoContent)
		r.WantCheck(raw, http.StatusUnauthorized)
	}
}
