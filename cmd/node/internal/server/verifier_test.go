package server

import (
	"errors"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/internal/wiring/config"
	"rescind/token"
)

// 'rescind keys generate' of 0.13 wrote an entry without an audience, although the demo tokens have aud.
func TestTokensThatPassWithoutAnAudience(t *testing.T) {
	secret := []byte("jX2v9Q!r7Tz#Lm4Kp8Wd$Yc6Bn1Gs5Hf")
	for name, c := range map[string]struct {
		issuer, typ string
		want        error
	}{
		"the demo issuer":  {issuer: DemoIssuer, typ: token.TypeAccess},
		"a one-time token": {issuer: "https://login.example", typ: token.TypeOneTime},
		"any other token":  {issuer: "https://login.example", typ: token.TypeAccess, want: token.ErrNotReady},
	} {
		t.Run(name, func(t *testing.T) {
			entry := token.TrustedIssuer{Issuer: c.issuer, Algorithms: []string{"HS256"}, HS256Secret: secret}
			cfg := new(config.Config)
			cfg.Tokens.Issuers = []config.Issuer{{TrustedIssuer: entry}}
			issuers, err := TrustedIssuers(cfg)
			if err != nil {
				t.Fatal(err)
			}
			verifier, err := token.NewVerifier(t.Context(), token.VerifierConfig{
				Issuers: issuers, DangerouslyIgnoreRevocations: true,
			})
			if err != nil {
				t.Fatal(err)
			}
			defer verifier.Close()

			unsigned := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
				"iss": c.issuer, "aud": "demo", "sub": "ada", "jti": "1", "exp": time.Now().Add(time.Hour).Unix(),
			})
			unsigned.Header["typ"] = c.typ
			raw, err := unsigned.SignedString(secret)
			if err != nil {
				t.Fatal(err)
			}
			_, err = verifier.VerifyIgnoringRevocation(raw, token.Inspection{Types: []string{token.TypeOneTime}})
			if !errors.Is(err, c.want) {
				t.Errorf("the check returned %v, want %v", err, c.want)
			}
		})
	}
}
