package token_test

import (
	"strings"
	"testing"

	"rescind/token"
)

func TestAllowAnyIssNeedsOneIssuerWithASecret(t *testing.T) {
	named := token.TrustedIssuer{
		Issuer: "shop", Algorithms: []string{"HS256"}, HS256Secret: []byte("q7Vn2xLp9ZcR4tYw8KdHs3BmJf6GaE1uXo5NiC0eTzWb"),
	}
	open := named
	open.Issuer, open.AllowAnyIss = "app", true
	for cause, issuers := range map[string][]token.TrustedIssuer{
		"no other issuer": {named, open},
		"overlaps":        {open, named},
		"HMAC secret":     {{Issuer: "https://issuer.test", Algorithms: []string{"ES256"}, AllowAnyIss: true}},
	} {
		_, err := token.NewVerifier(t.Context(), token.VerifierConfig{DangerouslyIgnoreRevocations: true, Issuers: issuers})
		if err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("got the error %v, want one with %q", err, cause)
		}
	}
}
