package token

import (
	"context"
	"errors"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/protocol/nodeapi"
	"rescind/token/internal/checkers"
	"rescind/token/internal/names"
)

// Consumer records the use of one-time tokens. *cluster.Node implements it. Consume returns nil only for the first
// use of a token; [rescind.Mode] describes the guarantee of each mode.
type Consumer interface {
	Consume(context.Context, rescind.Token, rescind.Mode) error
}

// Consume verifies raw like Verify, and then consumes it at c, so that it works only once. It accepts tokens from
// Issuer.OneTime and any access token. The caller may act on the token only if the error is nil. The use is
// remembered for as long as [Verified.This] would last, so the token cannot be refreshed after it expires either.
//
// An unexpired token that was already used fails with ErrConsumed, for which [Status] returns 409. In mode
// rescind.Strict, the error matches ErrUndecided if the store could not decide, or ErrStrictOff if it is not
// configured. Consume is safe for concurrent use.
func (v *Verifier) Consume(ctx context.Context, c Consumer, raw string, mode rescind.Mode) (*Verified, error) {
	verified, err := v.VerifyOneTime(raw)
	if err != nil {
		return nil, err
	}
	if v.config.Checker != nil {
		if verified.suspended(&v.node) {
			return nil, errSuspended
		}
		if _, ended := verified.endedAsOther(v.config.Checker); ended {
			return nil, errRevoked
		}
		for name := range verified.heldNames { // the Consumer does not know these names
			if verified.verdictOf(v.config.Checker, &name.Token) == rescind.Revoked {
				return nil, VerdictError(rescind.Revoked)
			}
		}
	}
	// Other releases consume by jti, and strict mode needs all nodes to agree on the name. So the content is the name
	// only if the jti is visibly shared.
	if verified.hasPlaceholderID() || verified.isNarrowed(v.config.Checker, name{Token: verified.Token}) {
		err = v.consumeByContent(ctx, c, verified, mode)
	} else {
		err = c.Consume(ctx, verified.asUsed(), mode)
	}
	switch {
	case errors.Is(err, rescind.ErrPredated):
		return nil, v.predatedError(verified)
	case err != nil:
		return nil, problem.RefuseUse(err)
	}
	return verified, nil
}

func (v *Verified) asUsed() rescind.Token {
	used := v.Token
	used.ExpiresAt = rescind.MillisOf(v.recordExpiry())
	if c := v.verifier.config.Checker; c != nil && v.renewedAt != 0 && c.Check(used) == rescind.Predated {
		used.IssuedAt = v.listedAt() // No record covers the login, or the verdict would be Revoked.
	}
	return used
}

// consumeByContent consumes t, and no other token with the same jti. Its errors are those of c.
func (v *Verifier) consumeByContent(ctx context.Context, c Consumer, t *Verified, mode rescind.Mode) error {
	used := t.asUsed()
	node := &v.node
	if t.narrow == nil || !node.Has(nodeapi.HasRevoke) {
		return c.Consume(ctx, used, mode)
	}
	// If another name refuses t, the Consumer gets the jti, and reports that refusal.
	refused := t.verdictOf(v.config.Checker, &t.Token) == rescind.Revoked
	content := rescind.Token{Issuer: used.Issuer, ID: t.contentID(), IssuedAt: used.IssuedAt}
	if !refused || v.config.Checker.Check(content) == rescind.Revoked {
		used.ID = content.ID
	}
	if !refused {
		for _, r := range t.narrowing(t.This()) {
			if _, err := node.Revoke(ctx, r, rescind.AckLocal); err != nil && !errors.Is(err, rescind.ErrUnconfirmed) {
				return err
			}
		}
	}
	return c.Consume(ctx, used, mode)
}

// VerifyOneTime runs the checks of Consume, except whether the token has been used or revoked. It does not consume
// the token. A token that fails here would also fail Consume.
func (v *Verifier) VerifyOneTime(raw string) (*Verified, error) {
	return v.verify(raw, verifyOptions{purpose: forOneTimeUse})
}

// These errors report why a one-time token could not be consumed. Test for them with errors.Is.
var (
	ErrConsumed  = rescind.ErrConsumed
	ErrUndecided = rescind.ErrUndecided
	ErrStrictOff = rescind.ErrStrictOff
)

// surviveLogins moves the issue time of a one-time token past the logins that have ended its subject's sessions, so
// that an emailed link still works after a login. Such a login revokes the subject and records its cutoff under
// names.DisplacedID. The token keeps its issue time if any logout covers it, if it belongs to a session, which the
// login has ended, or if it predates the list, which may have forgotten its use.
func (v *Verified) surviveLogins(c Checker, loginAt rescind.Millis) {
	t := v.Token
	if t.Session != "" {
		return
	}
	revoked := func(id string, at rescind.Millis) bool {
		return c.Check(rescind.Token{Issuer: t.Issuer, ID: id, IssuedAt: at}) == rescind.Revoked
	}
	// A login stores names.LinksID first, so it must be read last.
	displaced := checkers.Cutoff(c, rescind.Token{Issuer: t.Issuer, ID: names.DisplacedID(t.Subject)}, v.at)
	if displaced < t.IssuedAt {
		return
	}
	if revoked(names.LoginsID(t.Subject), loginAt) || revoked(names.LinksID(t.Subject), t.IssuedAt) {
		return
	}
	t.ID, t.Subject = "", "" // What remains is the client, the key, the issuer and the time of issue.
	if verdict := c.Check(t); verdict == rescind.Valid || verdict == rescind.Stale {
		v.Token.IssuedAt = displaced + 1
	}
}
