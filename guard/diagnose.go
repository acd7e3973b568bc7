package guard

import (
	"errors"
	"strings"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/token"
)

const hasNoKey = "this guard has no key, because the application verifies its tokens itself"

// errNoKey has the status 500, because the token may be valid.
var errNoKey = &token.Error{
	Check:  "key",
	Err:    &problem.Error{Kind: problem.Unexpected, Detail: hasNoKey},
	Reason: hasNoKey,
	Advice: "with guard.Config.OwnParser, the application must call CheckClaims and LogoutClaims, or set " +
		"guard.Config.Secret; an operator can look the user up with 'rescind check --subject'",
}

var errHasScheme = &token.Error{
	Check:  "form",
	Err:    token.ErrMalformed,
	Reason: "the token starts with the word Bearer, or with another scheme",
	Advice: "pass only the token; token.Bearer or token.FromAuthorization takes it from a request's header",
}

// explain returns err, or an equivalent error whose advice suits a program with a guard.
func (g *Guard) explain(raw string, err error) error {
	scheme, rest, _ := strings.Cut(raw, " ")
	hasScheme := strings.EqualFold(scheme, "Bearer") || strings.HasPrefix(rest, "eyJ") // the start of a JWT
	switch {
	case g.keyless && raw != "":
		g.mismatches.warn(errNoKey.Error())
		return errNoKey
	case errors.Is(err, token.ErrMalformed) && hasScheme:
		return errHasScheme
	case errors.Is(err, token.ErrNoToken), errors.Is(err, token.ErrRequest):
		// A framework's own error handler would not log where the token is.
		g.mismatches.noteWithheld(err)
	}
	return advise(g.explainUndated(raw, err))
}

var errUndated = &token.Error{
	Check:  "revocation",
	Err:    token.ErrRevoked,
	Claim:  "iat",
	Reason: "the token has no iat, so it counts as older than the last logout of its user",
	Advice: "add iat to the tokens that you mint",
}

// explainUndated replaces err by errUndated if the token may be refused only because it lacks a time of issue. The
// logout of a user refuses such a token even if it comes from a later login. To recognise the case, explainUndated asks
// the list whether the same token would be revoked if it were newer than every logout.
func (g *Guard) explainUndated(raw string, err error) error {
	hasOtherCause := errors.Is(err, rescind.ErrSuspended) || errors.Is(err, token.ErrReused)
	if !errors.Is(err, token.ErrRevoked) || hasOtherCause {
		return err
	}

	inspected, invalid := g.verifier.VerifyIgnoringRevocation(raw, token.Inspection{Types: []string{token.TypeRefresh}})
	if invalid != nil {
		return err
	}
	refused := (*token.Verified)(inspected)
	if refused.HasTimeOfIssue() {
		return err
	}

	newest := refused.Token
	newest.IssuedAt = rescind.Ever
	if g.node.Check(newest) == rescind.Revoked {
		return err
	}

	g.mismatches.warn("refused a token without iat that may be newer than the logout of its user; " + errUndated.Advice)
	return errUndated
}
