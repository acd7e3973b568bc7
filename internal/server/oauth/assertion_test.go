package oauth_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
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

func TestAlgorithmsOfClientAssertions(t *testing.T) {
	public, own, _ := ed25519.GenerateKey(nil)
	_, other, _ := ed25519.GenerateKey(nil)
	keys := `{"keys":[{"kty":"OKP","crv":"Ed25519","x":"` + base64.RawURLEncoding.EncodeToString(public) + `"}]}`
	r := apitest.New(t, func(c *httpapi.Config) {
		c.Name = apitest.TransmitterName
		c.Clients = []httpapi.Client{{ID: "signs", PublicKeys: keys, Introspect: true}}
	})

	introspect := func(algorithm any, key ed25519.PrivateKey) int {
		claims := apitest.Claims("iss", "signs", "sub", "signs", "aud", apitest.TransmitterName, "jti", nil)
		assertion := jwt.NewWithClaims(jwt.SigningMethodEdDSA, claims)
		assertion.Header["alg"] = algorithm
		raw, _ := assertion.SignedString(key)
		return r.FormAs("/oauth2/introspect", "", "token", apitest.AccessToken(t), "client_assertion", raw,
			"client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer").Code
	}
	for algorithm, want := range map[any]int{"EdDSA": 200, "Ed25519": 200, "Ed448": 401, "none": 401, nil: 401} {
		if got := introspect(algorithm, own); got != want {
			t.Errorf("with alg %v, the status is %d", algorithm, got)
		}
	}
	if got := introspect("Ed25519", other); got != 401 {
		t.Errorf("with another key, the status is %d", got)
	}
}
