package guard_test

import (
	"bytes"
	"crypto"
	"crypto/ed25519"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
	"rescind/rescindtest"
	"rescind/token"
)

var providerKey = ed25519.NewKeyFromSeed(secret[:ed25519.SeedSize])

const provider = "https://login.example"

// trustProvider opens a guard that has the provider's public key, and the other settings of issuer.
func trustProvider(t *testing.T, issuer token.TrustedIssuer) (*guard.Guard, *bytes.Buffer, error) {
	issuer.Issuer = provider
	issuer.Algorithms = []string{"EdDSA"}
	issuer.PublicKeys = []crypto.PublicKey{providerKey.Public()}
	log := new(bytes.Buffer)
	cfg := guard.Config{Issuer: issuer, Lifetime: lifetime, Logger: slog.New(slog.NewTextHandler(log, nil))}
	g, err := guard.New(t.Context(), rescindtest.NewNode(time.Now), cfg)
	if err == nil {
		t.Cleanup(func() { g.Close() })
	}
	return g, log, err
}

func fromProvider(c claims) string {
	c["iss"], c["sub"], c["sid"] = provider, "ada", "phone"
	return mintWith(jwt.SigningMethodEdDSA, providerKey, c)
}

func TestWithoutAudienceATokenWithAudGets503(t *testing.T) {
	g, log, err := trustProvider(t, token.TrustedIssuer{})
	wantErr(t, err, nil)
	foreign := fromProvider(claims{"aud": "another API"})
	for _, handler := range []http.HandlerFunc{me(g), g.Logout, g.LogoutEverywhere} {
		want(t, call(handler, "/", foreign), 503, "")
	}
	want(t, call(me(g), "/", fromProvider(claims{})), 200, "ada")
	wantText(t, errOf(g.Check(t.Context(), foreign)), "guard.Config.Issuer.AllowAnyAudience")
	if !strings.Contains(log.String(), "guard.Config.Issuer.Audience") {
		t.Errorf("the log does not name the cure: %s", log)
	}

	for aud, want := range map[string]error{provider: nil, "api": token.ErrNotReady} {
		wantErr(t, errOf(g.CheckRefresh(t.Context(), fromProvider(claims{"type": "refresh", "aud": aud}))), want)
	}

	// No setting would help a token that has ended.
	want(t, call(me(g), "/", fromProvider(claims{"aud": "api", "exp": in(-time.Minute)})), 401, "expired")
	wantErr(t, g.LogoutSession(t.Context(), "phone"), nil)
	want(t, call(me(g), "/", foreign), 401, "revoked")
}

func TestTheWaysToAcceptAud(t *testing.T) {
	for _, issuer := range []token.TrustedIssuer{{Audience: []string{"api"}}, {AllowAnyAudience: true}} {
		g, _, err := trustProvider(t, issuer)
		wantErr(t, err, nil)
		want(t, call(me(g), "/", fromProvider(claims{"aud": "api"})), 200, "ada")

		issuer.Preset = "auth0"
		_, _, err = trustProvider(t, issuer)
		wantErr(t, err, nil)
	}
	withNode(t, guard.Config{}, func(t *testing.T, g *guard.Guard, _ *rescindtest.Node) {
		want(t, call(me(g), "/", mint(claims{"sub": "ada", "aud": "api"})), 200, "ada")
	})

	_, _, err := trustProvider(t, token.TrustedIssuer{Preset: "auth0"})
	wantText(t, err, "Audience or AllowAnyAudience")
	_, _, err = trustProvider(t, token.TrustedIssuer{Audience: []string{"api"}, AllowAnyAudience: true})
	wantText(t, err, "remove one")
}
