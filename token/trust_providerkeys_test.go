package token

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"math/big"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"rescind/token/jwks"
)

// Identity providers publish keys that are of no use here beside those that sign. RFC 7517
// section 5 asks readers to pass over them.
func TestFetchedSetsKeepTheirGoodKeys(t *testing.T) {
	a, b := testECKey(), must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	rs := testRSAKey()
	weak := rsa.PublicKey{N: new(big.Int).Sub(new(big.Int).Lsh(big.NewInt(1), 1024), big.NewInt(1)), E: 65537}
	for name, c := range map[string]struct {
		set           []byte
		keys, skipped int
	}{
		"a weak key beside two good ones (open-policy-agent#3038)": {jwksOf(jwk(&a.PublicKey, "a", nil),
			jwk(&rs.PublicKey, "r", nil), jwk(&weak, "w", nil)), 2, 1},
		"the same key twice":                {jwksOf(jwk(&a.PublicKey, "a", nil), jwk(&a.PublicKey, "a", nil)), 1, 0},
		"the same key twice, without a kid": {jwksOf(jwk(&a.PublicKey, "", nil), jwk(&a.PublicKey, "", nil)), 1, 0},
		"different keys under one kid": {jwksOf(jwk(&a.PublicKey, "a", nil), jwk(&b.PublicKey, "a", nil),
			jwk(&rs.PublicKey, "r", nil)), 1, 2},
		"keys of different types under one kid": {jwksOf(jwk(&a.PublicKey, "a", nil), jwk(&rs.PublicKey, "a", nil)), 2, 0},
		"different keys without a kid":          {jwksOf(jwk(&a.PublicKey, "", nil), jwk(&b.PublicKey, "", nil)), 2, 0},
		"a key for encryption": {jwksOf(jwk(&a.PublicKey, "a", nil),
			jwk(&b.PublicKey, "b", func(m *jwks.JWK) { m.Use = "enc" })), 1, 0},
		"one key under two algorithms (one kid)": {
			jwksOf(jwk(&rs.PublicKey, "r", func(m *jwks.JWK) { m.Algorithm = "RS256" }),
				jwk(&rs.PublicKey, "r", func(m *jwks.JWK) { m.Algorithm = "PS256" })), 2, 0,
		},
	} {
		set, err := jwks.ParseFetched(c.set)
		if err != nil || set.Len() != c.keys || len(set.Skipped) != c.skipped {
			t.Errorf("%s: %+v, error %v", name, set, err)
		}
	}
	for name, leak := range map[string]any{"private": a, "symmetric": []byte(testSecret)} {
		if _, err := jwks.ParseFetched(jwksOf(jwk(&rs.PublicKey, "r", nil), jwk(leak, "a", nil))); err == nil {
			t.Errorf("a set with a %s key is accepted", name)
		}
	}
}

// getarcaneapp/arcane#3790: the provider makes a new key and keeps the kid. Clients throw
// their refresh tokens away on 401.
func TestNewKeyUnderAnOldKeyID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := &origin{code: 200, body: jwksOf(jwk(&testECKey().PublicKey, "k", nil))}
		v := remoteVerifier(t, o, &bytes.Buffer{})
		synctest.Wait()
		advance(time.Minute)
		next := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
		o.serve(jwksOf(jwk(&next.PublicKey, "k", nil)), 200, nil)
		raw := freshToken(t, next, "k")
		before := o.count()
		_, err := v.Verify(raw)
		wantError(t, err, ErrNotReady)
		for range 50 {
			_, _ = v.Verify(raw)
		}
		synctest.Wait()
		if n := o.count() - before; n != 1 {
			t.Errorf("%d fetches for 50 tokens", n)
		}
		_, err = v.Verify(raw)
		wantError(t, err, nil)

		// A forged signature is "invalid" as soon as the set is newer than the token.
		forged := freshToken(t, testECKey(), "k")
		advance(time.Minute)
		_, _ = v.Verify(forged)
		advance(time.Second)
		_, err = v.Verify(forged)
		wantError(t, err, ErrSignature)
	})
}

// Discovery needs nothing but the issuer's name.
func TestKeysAreDiscovered(t *testing.T) {
	const keys = "https://keys.example/jwks"
	for name, c := range map[string]struct {
		issuer, at, says string
		want             error
	}{
		"OpenID Connect": {"https://as.example", "https://as.example/.well-known/openid-configuration",
			"https://as.example", nil},
		"Auth0, with a slash at the end": {"https://as.example/",
			"https://as.example/.well-known/openid-configuration", "https://as.example/", nil},
		"Keycloak, with a path": {"https://as.example/realms/a",
			"https://as.example/realms/a/.well-known/openid-configuration", "https://as.example/realms/a", nil},
		"RFC 8414, with a path": {"https://as.example/a",
			"https://as.example/.well-known/oauth-authorization-server/a", "https://as.example/a", nil},
		"metadata of another": {"https://as.example", "https://as.example/.well-known/openid-configuration",
			"https://evil.example", ErrNotReady},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sites := sites{
					c.at: []byte(`{"issuer":"` + c.says + `","jwks_uri":"` + keys + `"}`),
					keys: jwksOf(jwk(&testECKey().PublicKey, "k", nil)),
				}
				v := newVerifier(t, newNode(time.Now), func(v *VerifierConfig) {
					v.HTTPClient, v.Now = &http.Client{Transport: sites}, time.Now
				},
					TrustedIssuer{Issuer: c.issuer, Algorithms: []string{"ES256"}})
				defer v.Close()
				synctest.Wait()
				_, err := v.Verify(freshTokenOf(t, c.issuer, testECKey(), "k"))
				wantError(t, err, c.want)
			})
		})
	}
}

// sites are web servers without a network: documents by URL.
type sites map[string][]byte

func (s sites) RoundTrip(r *http.Request) (*http.Response, error) {
	o := origin{code: 404}
	if body, ok := s[r.URL.String()]; ok {
		o = origin{code: 200, body: body}
	}
	return o.RoundTrip(r)
}

// A secret, a PEM file and a key of the program have no kid; the tokens of real providers
// name one.
func TestKeysWithoutAName(t *testing.T) {
	rs, ec := testRSAKey(), testECKey()
	next := []byte("another secret of 32 or more random bytes: 4kq9Z")
	file := filepath.Join(t.TempDir(), "keys.pem")
	pemOf := func(key any) []byte {
		return pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: must(x509.MarshalPKIXPublicKey(key))})
	}
	if err := os.WriteFile(file, append(pemOf(&rs.PublicKey), pemOf(&ec.PublicKey)...), 0o600); err != nil {
		t.Fatal(err)
	}
	secrets := hsIssuer()
	secrets.HS256MoreSecrets = [][]byte{next}
	given := TrustedIssuer{Issuer: testIssuer, AllowAnyAudience: true, Algorithms: []string{"RS256", "ES256"}}
	fromFile, fromCode := given, given
	fromFile.JWKSFile = file
	fromCode.PublicKeys = []crypto.PublicKey{&rs.PublicKey, &ec.PublicKey}
	for name, c := range map[string]struct {
		issuer TrustedIssuer
		alg    string
		key    any
		want   error
	}{
		"secret":            {secrets, "HS256", []byte(testSecret), nil},
		"the other secret":  {secrets, "HS256", next, nil},
		"an unknown secret": {secrets, "HS256", append(next, 1), ErrSignature},
		"RSA in PEM":        {fromFile, "RS256", rs, nil},
		"EC in PEM":         {fromFile, "ES256", ec, nil},
		"RSA in code":       {fromCode, "RS256", rs, nil},
		"EC in code":        {fromCode, "ES256", ec, nil},
		"not allowed":       {fromCode, "PS256", rs, ErrAlgorithm},
	} {
		v := newVerifier(t, nil, nil, c.issuer)
		for _, header := range []string{`{"alg":"` + c.alg + `"}`, `{"alg":"` + c.alg + `","kid":"x"}`} {
			if _, err := v.Verify(sign(t, c.alg, c.key, header, payload(""))); !errors.Is(err, c.want) {
				t.Errorf("%s, %s: error is %v; want %v", name, header, err, c.want)
			}
		}
	}
	for name, keys := range map[string][]crypto.PublicKey{
		"private": {ec}, "no key": {"x"}, "secret": {[]byte(testSecret)},
	} {
		bad := given
		bad.PublicKeys = keys
		if _, err := NewVerifier(t.Context(),
			VerifierConfig{Issuers: []TrustedIssuer{bad}, Checker: newNode(atEpoch)}); err == nil {
			t.Errorf("%s: accepted as a public key", name)
		}
	}
}
