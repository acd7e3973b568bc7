package main

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"rescind"
	"rescind/rescindtest"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/signing"
)

func TestThiefRefreshesAtANodeThatLags(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var clock rescindtest.Clock
	clock.Set(time.Now())
	node, lagging := rescindtest.NewNode(clock.Now), rescindtest.NewNode(clock.Now)

	keys, err := signing.Generate()
	check(err)
	trusted := demoIssuer(filepath.Join(t.TempDir(), "jwks.json"))
	public, err := keys.JWKS()
	check(err)
	check(os.WriteFile(trusted.JWKSFile, public, 0o600))
	verifier, err := token.NewVerifier(t.Context(), token.VerifierConfig{
		Checker: node, Issuers: []token.TrustedIssuer{trusted}, Now: clock.Now,
	})
	check(err)
	defer verifier.Close()
	sessions, err := issuer.New(issuer.Config{
		Issuer: trusted.Issuer, Audience: trusted.Audience, Keys: keys,
		Checker: lagging, Revoker: lagging, Now: clock.Now,
	})
	check(err)

	stolen, err := sessions.Login(t.Context(), "ada", issuer.LoginOptions{})
	check(err)
	clock.Advance(time.Minute)
	everywhere := rescind.Revocation{Key: rescind.Key{Scope: rescind.ScopeSub, Issuer: trusted.Issuer, ID: "ada"}}
	_, err = node.Revoke(t.Context(), everywhere, rescind.AckDefault)
	check(err)

	clock.Advance(2 * time.Second)
	stolen, err = sessions.Refresh(t.Context(), stolen.RefreshToken)
	check(err)
	if _, err := verifier.Verify(stolen.AccessToken); !errors.Is(err, token.ErrRevoked) {
		t.Errorf("the thief's token gets %v, want %v", err, token.ErrRevoked)
	}
}
