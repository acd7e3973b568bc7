package oauth_test

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/httpapi"
	"rescind/httpapi/internal/apitest"
	"rescind/token/signing"
)

// TestClientAssertions: a client is let in by a signature that is its own, for this node, and new.
func TestClientAssertions(t *testing.T) {
	own, _ := signing.Generate()
	other, _ := signing.Generate()
	public, _ := own.JWKS()
	r := apitest.New(t, apitest.WithClients(t), func(c *httpapi.Config) {
		c.Name = apitest.TransmitterName
		c.Clients = append(c.Clients, httpapi.Client{ID: "signs", PublicKeys: string(public), Introspect: true})
	})
	asserting := func(pairs ...any) jwt.MapClaims {
		return apitest.Claims(append([]any{"iss", "signs", "sub", "signs", "aud", apitest.TransmitterName, "jti",
			rand.Text()}, pairs...)...)
	}
	by := func(keys *signing.KeySet, pairs ...any) string {
		raw, _ := keys.Signer(rescind.Ever).Sign("JWT", asserting(pairs...))
		return raw
	}
	confused, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, asserting()).SignedString(public)
	first := by(own)
	for _, c := range []struct {
		name, assertion string
		want            int
	}{
		{"for the issuer", first, 200},
		{"replayed", first, 401},
		{"for the endpoint", by(own, "aud", apitest.TransmitterName+"/oauth2/introspect"), 200},
		{"without jti", by(own, "jti", nil), 200},
		{"by another key", by(other), 401},
		{"by the public key as a secret", confused, 401},
		{"for the Host of the request", by(own, "aud", "http://example.com"), 401},
		{"for another server, too", by(own, "aud", []string{apitest.TransmitterName, "https://other.example"}), 401},
		{"for nobody", by(own, "aud", nil), 401},
		{"about another client", by(own, "sub", "app"), 401},
		{"as a client without keys", by(own, "iss", "app", "sub", "app"), 401},
		{"expired", by(own, "exp", time.Now().Add(-time.Minute).Unix()), 401},
		{"for a day", by(own, "exp", time.Now().Add(24*time.Hour).Unix()), 401},
		{"without exp", by(own, "exp", nil), 401},
	} {
		rec := r.FormAs("/oauth2/introspect", "", "token", apitest.AccessToken(t), "client_assertion", c.assertion,
			"client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer")
		if rec.Code != c.want {
			t.Errorf("%s: %d %s", c.name, rec.Code, rec.Body)
		}
	}
	// To have no secret does not make it a public client.
	its := apitest.AccessToken(t, "client_id", "signs")
	apitest.WantStatus(t, r.FormAs("/oauth2/revoke", "", "token", its, "client_id", "signs"), 401)
	apitest.WantStatus(t, r.FormAs("/oauth2/revoke", apitest.BasicAuth("signs", ""), "token", its), 401)
}
