package token

// This file decides how far a token may "log out everywhere". A valid token may revoke all tokens of its user. A token
// that is already revoked may have been stolen, so it may revoke only the tokens up to a cutoff in the past. Otherwise
// a thief could use it to end each new login of the user.

import (
	"errors"
	"fmt"
	"strconv"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/protocol/nodeapi"
	"rescind/token/internal/names"
	"rescind/token/internal/strict"
)

// cutoffFor decides which of the subject's tokens the holder of t may revoke. raw is the text of t.
//
// cutoff is the latest time of issue that the revocation may cover, or 0 if there is no limit. fallsShort reports that
// the user's later logins stay valid, and that the holder must be told so. It is false if the request only repeats a
// logout that ended all of the subject's tokens, or if a suspension has ended them.
func (pl Planner) cutoffFor(raw string, t *Verified) (cutoff rescind.Millis, fallsShort bool, err error) {
	if err := pl.checkListStart(t); err != nil {
		return 0, false, err
	}

	ended := pl.endingOf(raw, t)
	if ended.bySubject && t.issuer.AuthTime {
		// The subject's record may have spared a session, as "log out all other sessions" does. Repeating its cutoff
		// would end that session, because Complete adds a record that goes by login time. So the request counts as a
		// repeat only if that additional record already exists.
		ended.subjectCutoff = pl.loginsEndedUpTo(t)
		ended.isUnexplained = ended.subjectCutoff == 0
	}

	if ended.subjectCutoff != 0 && t.canEndSession() { // The request repeats an earlier "log out everywhere".
		// If the earlier request fell short, it ended the session, and stored no later cutoff than t was allowed.
		fellShort := ended.withoutCutoff && ended.subjectCutoff <= max(t.mintedAt(), ended.clientCutoff)
		return ended.subjectCutoff, fellShort && !ended.isSuspended, nil
	}

	usableUntil := t.Token.ExpiresAt.Add(t.refreshableFor + t.leeway).Time()
	isDatedInFuture := t.Token.IssuedAt.Time().After(t.at.Add(rescind.MaxClockSkew))
	switch {
	case !usableUntil.After(t.at):
		return 0, false, errExpired
	case isDatedInFuture && t.hasIat:
		return 0, false, errTooEarlyForSubject
	case isDatedInFuture: // The token has no iat, so its time of issue was estimated from exp.
		return 0, false, fmt.Errorf("%w: %w", errOutlivesLogout, errLongerThanAccessLifetime)
	case ended.isUnexplained, ended.withoutCutoff && t.Token.IssuedAt == 0: // No safe cutoff is known.
		return 0, false, t.revokedError(&pl.v.node)
	case ended.withoutCutoff:
		return t.mintedAt(), !ended.isSuspended, nil
	}
	return ended.clientCutoff, ended.clientCutoff != 0, nil
}

// checkListStart returns an error if t was issued before the start of the revocation list. Such a token may be a stolen
// one whose logout the list does not have.
func (pl Planner) checkListStart(t *Verified) error {
	checker := pl.v.config.Checker
	if checker == nil {
		return nil
	}

	// A lookup without identifiers matches no record, so its verdict depends only on the time and the node's state.
	verdictAt := func(issued rescind.Millis) rescind.Verdict { return checker.Check(rescind.Token{IssuedAt: issued}) }
	verdict := verdictAt(t.listedAt())
	if verdict == rescind.Predated {
		return pl.v.predatedError(t)
	}
	if verdict == rescind.Unknown && verdictAt(rescind.MillisOf(t.at)) != rescind.Unknown {
		// The node can judge new tokens, but still waits for an older list, which may have the logout of t.
		return problem.RefuseVerdict(rescind.Unknown)
	}
	return nil
}

// ending describes the refusals that have ended a token for good. The zero value means that there are none.
type ending struct {
	// subjectCutoff is the cutoff of the subject's "log out everywhere" that covers the token, or 0.
	subjectCutoff rescind.Millis

	// clientCutoff is the cutoff of the client's revocation that covers the token, or 0.
	clientCutoff rescind.Millis

	// withoutCutoff is set if the token has ended in a way that gives no cutoff to repeat. For example, the token or
	// its session is revoked, a refresh has replaced the token, or the subject is suspended.
	withoutCutoff bool

	bySubject     bool // A record about the subject or its logins refuses the token.
	isSuspended   bool // The subject is suspended, which has ended all of its tokens.
	isUnexplained bool // The token is revoked, but the Checker shows no record that gives a safe cutoff.
}

// endingOf looks up what has ended t, whose text is raw. Apart from the subject's records, it ignores a record that
// expires before t does, because t becomes valid again afterwards. It also ignores a block of the whole client, which
// is no reason to distrust this token's holder.
func (pl Planner) endingOf(raw string, t *Verified) (e ending) {
	checker := pl.v.config.Checker
	findings := pl.v.lookUps(t)

	// A retired token counts as ended only if it is a replay. A client that has lost the response to its refresh holds
	// nothing but the retired token, and must still be able to log out everywhere.
	e.withoutCutoff = t.isReplay()
	e.isUnexplained = findings == nil && checker != nil && askList(checker, t) == rescind.Revoked

	for _, f := range findings {
		switch cutoff := f.Record.IssuedBefore; {
		case !f.Covers:
		case f.Name == findingLogin:
			e.bySubject = true
		case f.Scope == rescind.ScopeSub && f.suspendedUntil(&pl.v.node).IsZero():
			e.bySubject = true
			e.subjectCutoff = max(e.subjectCutoff, cutoff)
		case f.Scope == rescind.ScopeSub: // This record is a suspension, and its cutoff is the suspension's end.
			e.bySubject = true
			e.withoutCutoff = true
			e.isSuspended = true
		case !f.endsForGood(t):
		case f.Scope != rescind.ScopeClientID:
			e.withoutCutoff = true
		case cutoff != rescind.Ever:
			e.clientCutoff = max(e.clientCutoff, cutoff)
		}
	}

	if t.issuer.lists != nil { // The issuer has status lists.
		_, err := pl.v.verify(raw, verifyOptions{purpose: forStatusOnly, relaxed: Inspection{AllowExpired: true}})
		e.withoutCutoff = e.withoutCutoff || errors.Is(err, ErrRevoked) || errors.Is(err, ErrStatus)
	}
	e.withoutCutoff = e.withoutCutoff || t.usedAtOwnIssuer() || t.isRetiredOpaque
	return e
}

// usedAtOwnIssuer reports whether v is a refresh token that package issuer has exchanged for a new one.
func (v *Verified) usedAtOwnIssuer() bool {
	t, checker := v.Token, v.verifier.config.Checker
	if v.Type != TypeRefresh || t.IssuedAt == 0 || checker == nil {
		return false
	}

	// Package issuer records an exchange in one of two ways. The first is a record whose name is derived from the jti.
	use := rescind.Token{Issuer: t.Issuer, ID: names.RefreshUseID(t.ID), IssuedAt: t.IssuedAt}
	if checker.Check(use) == rescind.Revoked {
		return true
	}

	// The second is the session's counter. Its high bits hold the generation of the token that was exchanged, and its
	// low bits hold the time of the exchange.
	counter := rescind.Key{Issuer: t.Issuer, ID: names.RefreshCounterID(t.Session)}
	generation, _ := strconv.Atoi(string(strict.FindClaim(v.Claim(names.Generation), "n")))
	return nodeapi.CounterReached(checker, counter, rescind.Counter(max(generation, 1))<<names.UseTimeBits)
}

// loginsEndedUpTo returns the cutoff of the record that ends the sessions of t's subject by their login time. It
// returns 0 unless that record covers the login of t.
func (pl Planner) loginsEndedUpTo(t *Verified) rescind.Millis {
	logins := rescind.Token{Issuer: t.Token.Issuer, ID: names.LoginsID(t.Token.Subject), IssuedAt: t.Token.IssuedAt}
	if t.isDatedAfterLogin {
		logins.IssuedAt = t.loginAt
	}
	for _, f := range pl.v.node.Explain(logins) {
		if f.Scope == rescind.ScopeJTI && f.Covers {
			return f.Record.IssuedBefore
		}
	}
	return 0
}
