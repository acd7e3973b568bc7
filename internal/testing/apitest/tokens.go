package apitest

import (
	"encoding/json/v2"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/token"
)

// KeyFunc returns the key function for a published JWK Set.
func KeyFunc(t testing.TB, set []byte) jwt.Keyfunc {
	t.Helper()
	var all jose.JSONWebKeySet
	if err := json.Unmarshal(set, &all); err != nil {
		t.Fatal(err)
	}
	return func(tok *jwt.Token) (any, error) {
		kid, _ := tok.Header["kid"].(string)
		for _, k := range all.Key(kid) {
			return k.Key, nil
		}
		return nil, jwt.ErrTokenUnverifiable
	}
}

// The issuer that a Rig trusts, and the Rig's admin token.
const (
	Issuer     = "https://issuer.example"
	AdminToken = "admin-token-0123456789abcdef"
)

// Claims returns the claims of an ordinary access token. pairs alternates names and values that change them. A nil
// value removes the claim.
func Claims(pairs ...any) jwt.MapClaims {
	c := jwt.MapClaims{
		"iss": Issuer, "sub": "alice", "sid": "session-1", "jti": "token-1", "aud": "api", "client_id": "app",
		"iat": time.Now().Add(-time.Minute).Unix(), "exp": time.Now().Add(time.Hour).Unix(),
	}
	return withChanges(c, pairs)
}

// Secret is the HS256 key of [Issuer].
var Secret = []byte("jX2v9Q!r7Tz#Lm4Kp8Wd$Yc6Bn1Gs5Hf")

// NewVerifier returns a verifier that trusts [Issuer] and asks c about revocations.
func NewVerifier(t testing.TB, c token.Checker) *token.Verifier {
	t.Helper()
	return startVerifier(t, token.VerifierConfig{
		Issuers: []token.TrustedIssuer{trust()}, Checker: c, Leeway: rescind.MaxLeeway / 2,
	})
}

// trust returns the usual settings of [Issuer].
func trust() token.TrustedIssuer {
	return token.TrustedIssuer{
		Issuer: Issuer, Audience: []string{"api"}, Algorithms: []string{"HS256"}, HS256Secret: Secret,
	}
}

// startVerifier returns a verifier that closes with the test.
func startVerifier(t testing.TB, cfg token.VerifierConfig) *token.Verifier {
	t.Helper()
	v, err := token.NewVerifier(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(v.Close)
	return v
}

// Sign returns a token of [Issuer] with this type and these claims.
func Sign(t testing.TB, typ string, c jwt.MapClaims) string {
	t.Helper()
	tok := jwt.NewWithClaims(jwt.SigningMethodHS256, c)
	tok.Header["typ"] = typ
	raw, err := tok.SignedString(Secret)
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

// AccessToken returns a signed access token with [Claims].
func AccessToken(t testing.TB, pairs ...any) string {
	return Sign(t, token.TypeAccess, Claims(pairs...))
}

// RefreshToken returns a signed refresh token with [Claims].
func RefreshToken(t testing.TB, pairs ...any) string {
	return Sign(t, token.TypeRefresh, Claims(pairs...))
}

// withChanges applies pairs of name and value to c, and returns c. A nil value removes the claim.
func withChanges(c jwt.MapClaims, pairs []any) jwt.MapClaims {
	for i := 0; i < len(pairs); i += 2 {
		if name := pairs[i].(string); pairs[i+1] == nil {
			delete(c, name)
		} else {
			c[name] = pairs[i+1]
		}
	}
	return c
}
