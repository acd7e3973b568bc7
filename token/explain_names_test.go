package token_test

import (
	"slices"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/internal/logout"
	"rescind/rescindtest"
	"rescind/token"
)

// wantFindings compares the findings for raw, each written as name=value.
func (s service) wantFindings(t *testing.T, raw string, want ...string) {
	t.Helper()
	var got []string
	for _, f := range s.Report().Explain(raw).Findings {
		got = append(got, f.Name+"="+f.Value)
	}
	if !slices.Equal(got, want) {
		t.Errorf("got the findings %q, want %q", got, want)
	}
}

func TestAnAliasAddsFindingsOnlyForTheClaimsThatATokenHas(t *testing.T) {
	node := rescindtest.NewNode(time.Now)
	old := startService(t, node, token.TrustedIssuer{Issuer: "old"})
	old.do(t, logout.Target{Revocation: subjectOf("old", "bob")})
	renamed := startService(t, node, token.TrustedIssuer{Issuer: "new", IssuerAliases: []string{"old"}})

	renamed.wantFindings(t, signClaims(jwt.MapClaims{"iss": "new", "jti": "id", "sub": "ada"}),
		"jti=id", "sid=", "sub=ada", "client_id=", "kid=key", "iss=new",
		"jti (alias)=id", "sub (alias)=ada", "kid (alias)=key", "iss (alias)=old")
}

func TestNarrowNamesReplaceTheFindingOfALoggedOutJTI(t *testing.T) {
	s := startService(t, rescindtest.NewNode(time.Now), token.TrustedIssuer{Issuer: "shop"})
	raw := signClaims(jwt.MapClaims{"iss": "shop", "jti": "id", "sub": "ada"})
	s.logOut(t, raw)

	s.wantFindings(t, raw,
		"jti=", "jti (up to a cutoff)=", "jti (same user)=", "jti (same user)=",
		"sid=", "sub=ada", "client_id=", "kid=key", "iss=shop")
}
