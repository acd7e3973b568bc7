package token

// This file plans the logout of the opaque refresh tokens of package sessions. That package keeps one database row for
// each session, and only the row tells whose session it is.

import (
	"slices"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/tokens/sessiontoken"
)

var errUserUnknown = &problem.Error{
	Kind:  problem.InvalidField,
	Field: "refresh_token",
	Detail: "only this session has ended, and the other devices stay logged in, because the session's user is " +
		"unknown; log in again, and then log out everywhere",
}

// alreadyEnds reports whether raw is a refresh token of package sessions, and the plan already revokes its session, or
// its user for "log out everywhere". A logout that includes the session's access token thus needs no database query,
// and works while the table of sessions is locked.
func (p *logoutPlanner) alreadyEnds(raw string) bool {
	finder := p.verifier.sessionFinder()
	if finder == nil {
		return false
	}
	id := finder.SessionID(raw)
	i := slices.IndexFunc(p.holders, func(t *Verified) bool { return t.Token.Session == id })
	if id == "" || i < 0 {
		return false
	}

	wanted := p.holders[i].Session().Key
	if p.everywhere {
		wanted = p.holders[i].Subject().Key
	}
	return slices.ContainsFunc(p.Steps, func(step LogoutStep) bool { return step.Key == wanted && !step.limited })
}

// lacksRow reports whether err refuses a refresh token because its session has no row.
func lacksRow(err error) bool { return err == sessiontoken.ErrNoRow || err == sessiontoken.ErrEnded }

// endWithoutRow ends the session of a refresh token that has no row. A failover or a restore may have lost that row,
// and the session's access token would still pass. cause is sessiontoken.ErrNoRow, or sessiontoken.ErrEnded if the list
// already has the session's logout.
//
// The session is revoked again even after ErrEnded, because the first record may be unconfirmed.
func (p *logoutPlanner) endWithoutRow(raw string, cause error) tokenResult {
	finder := p.verifier.sessionFinder()
	revocation, err := finder.RevocationWithoutRow(finder.SessionID(raw))
	if err != nil {
		return resultFor(err)
	}
	p.withoutRow = append(p.withoutRow, revocation)

	switch {
	case cause == sessiontoken.ErrEnded && p.everywhere:
		return tokenResult{outcome: unusable, err: errLaterLoginsLive}
	case cause == sessiontoken.ErrEnded:
		return resultFor(cause)
	case p.everywhere:
		return tokenResult{outcome: fellShort, err: errUserUnknown}
	}
	p.Ends = rescind.ScopeSID
	return tokenResult{outcome: loggedOut}
}

// addStepsWithoutRow adds the revocations that endWithoutRow has collected. They expire early, so merging one into the
// step of an access token would shorten that step. addStepsWithoutRow therefore runs after all tokens have been added.
func (p *logoutPlanner) addStepsWithoutRow() {
	isUserUnknown := p.results.last(fellShort) == errUserUnknown
	for _, revocation := range p.withoutRow {
		hasKey := func(step LogoutStep) bool { return step.Key == revocation.Key }
		if isUserUnknown { // After a longer record, a repeat of this logout would get 401.
			p.Steps = slices.DeleteFunc(p.Steps, hasKey)
		}
		if !slices.ContainsFunc(p.Steps, hasKey) {
			p.add(LogoutStep{Revocation: revocation})
		}
	}
}

// isBySession reports whether package sessions has issued all the tokens that identify the caller.
func (p *logoutPlanner) isBySession() bool {
	isFromOtherIssuer := func(t *Verified) bool { return t.refreshedAt == 0 } // Only package sessions sets the field.
	return len(p.holders) > 0 && !slices.ContainsFunc(p.holders, isFromOtherIssuer)
}
