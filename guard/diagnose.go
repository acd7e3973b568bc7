package guard

import (
	"errors"
	"fmt"
	"strings"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/token"
)

var errTooLong = &token.Error{
	Check: "time", Err: token.ErrLifetime, Claim: "exp", Reason: "the token lives longer than allowed",
	Advice: "set guard.Config.Lifetime to the longest life of any token, plus any Issuer.RefreshWindow",
}

var errHasScheme = &token.Error{
	Check: "form", Err: token.ErrMalformed, Reason: "the token starts with the word Bearer",
	Advice: "pass only the token; token.Bearer takes it from a request's Authorization header",
}

// explain returns err, or an equivalent error whose advice suits a program with a guard.
func (g *Guard) explain(raw string, err error) error {
	switch scheme, _, _ := strings.Cut(raw, " "); {
	case errors.Is(err, token.ErrLifetime):
		return errTooLong
	case errors.Is(err, token.ErrMalformed) && strings.EqualFold(scheme, "Bearer"):
		return errHasScheme
	case errors.Is(err, token.ErrAlgorithm):
		return g.explainAlgorithm(raw, err)
	}
	return g.explainUndated(raw, err)
}

// explainAlgorithm adds advice to err if the secret is too short for the token's algorithm. Protect shows no advice to
// clients, so explainAlgorithm also logs it.
func (g *Guard) explainAlgorithm(raw string, err error) error {
	refusal, ok := errors.AsType[*token.Error](err)
	unverified, _, unreadable := jwt.NewParser().ParseUnverified(raw, jwt.MapClaims{})
	if !ok || unreadable != nil || len(g.issuer.HS256Secret) == 0 {
		return err
	}
	algorithm := unverified.Method.Alg()
	if len(g.issuer.HS256Secret) >= secretBytes[algorithm] {
		return err
	}
	advised := *refusal
	advised.Claim, advised.Advice = "alg", fmt.Sprintf("%s needs a guard.Config.Secret of at least %d bytes; "+
		"use a longer secret, or sign with HS256", algorithm, secretBytes[algorithm])
	g.warnShortSecret.Do(func() { g.log.Warn("refused a token for its algorithm; " + advised.Advice) })
	return &advised
}

var errUndated = &token.Error{
	Check: "revocation", Err: token.ErrRevoked, Claim: "iat", Advice: "add iat to the tokens that you mint",
	Reason: "the token has no iat, so it counts as older than the last logout of its user",
}

// explainUndated replaces err by errUndated if the refused token has no time of issue and would pass if it had been
// issued after every logout. Such a token may come from a new login.
func (g *Guard) explainUndated(raw string, err error) error {
	if !errors.Is(err, token.ErrRevoked) || errors.Is(err, rescind.ErrSuspended) {
		return err
	}
	inspected, invalid := g.verifier.VerifyIgnoringRevocation(raw, token.Inspection{Types: []string{token.TypeRefresh}})
	if invalid != nil {
		return err
	}
	refused := (*token.Verified)(inspected)
	dated := refused.Claim("iat") != nil || g.issuer.IssuedAtClaim != "" && refused.Claim(g.issuer.IssuedAtClaim) != nil
	newest := refused.Token
	newest.IssuedAt = rescind.Ever
	if dated || g.node.Check(newest) == rescind.Revoked {
		return err
	}
	g.warnUndated.Do(func() {
		g.log.Warn("refused a token without iat that may be newer than the logout of its user; " + errUndated.Advice)
	})
	return errUndated
}
