package guard

import (
	"errors"

	"rescind"
	"rescind/token"
)

// noteUser records whether an accepted token names its user. LogoutUser and Suspend cannot end a token that does not.
// Once one token has named its user, only refresh tokens are examined, so that most requests skip the search.
func (g *Guard) noteUser(accepted *token.Verified) {
	if g.sawUser.Load() && accepted.Type != token.TypeRefresh {
		return
	}
	if accepted.Token.Subject != "" && (g.userClaim == "" || accepted.Claim(g.userClaim) != nil) {
		g.sawUser.Store(true)
	} else if !g.missedUser.Swap(true) {
		g.log.Warn("accepted a token that lacks the claim that names its user, so LogoutUser and Suspend may not end " +
			"it; add the claim to all tokens, or correct guard.Config.UserClaim")
	}
}

// lacksUsers reports whether the guard has seen tokens, and none of them has named its user.
func (g *Guard) lacksUsers() bool {
	status := g.status()
	return status.Seen && !status.WithSubject || g.missedUser.Load() && !g.sawUser.Load()
}

var errTooLong = &token.Error{
	Check: "time", Err: token.ErrLifetime, Claim: "exp", Reason: "the token lives longer than allowed",
	Advice: "set guard.Config.Lifetime to the longest life of any token, plus any Issuer.RefreshWindow",
}

// explain returns err, or an equivalent error whose advice suits a program with a guard.
func (g *Guard) explain(raw string, err error) error {
	if errors.Is(err, token.ErrLifetime) {
		return errTooLong
	}
	return g.explainUndated(raw, err)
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
