package token

// This file holds the steps of a logout that falls short, and those that only package sessions needs.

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

// fallShort notes why a token cannot log out everywhere, and returns the result for that token.
func (p *logoutPlanner) fallShort(answer error) error {
	p.shortfall = answer
	return sessiontoken.ErrEnded
}

// reportShortfall makes that reason the logout's error, unless another token ends all of the user's tokens.
func (p *logoutPlanner) reportShortfall() {
	endsUser := func(step LogoutStep) bool { return step.Scope == rescind.ScopeSub && !step.limited }
	if p.Err == nil && !slices.ContainsFunc(p.Steps, endsUser) {
		p.Err = p.shortfall
	}
}

// alreadyEnds reports whether raw is a refresh token of package sessions, and the plan has all that it could ask for.
// A logout that also has its access token thus needs no query, and works while the table is locked.
func (p *logoutPlanner) alreadyEnds(raw string, everywhere bool) bool {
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
	if everywhere {
		wanted = p.holders[i].Subject().Key
	}
	return slices.ContainsFunc(p.Steps, func(step LogoutStep) bool { return step.Key == wanted && !step.limited })
}

// lacksRow reports whether err refuses a refresh token because its session has no row.
func lacksRow(err error) bool { return err == sessiontoken.ErrNoRow || err == sessiontoken.ErrEnded }

// endWithoutRow ends the session of a refresh token that has no row. A failover or a restore may have lost that row,
// and the session's access token would still pass. cause is the error that lacksRow has recognised.
//
// A session that has ended gets its record again, because the first one may be unconfirmed.
func (p *logoutPlanner) endWithoutRow(raw string, cause error, everywhere bool) error {
	finder := p.verifier.sessionFinder()
	revocation, err := finder.RevocationWithoutRow(finder.SessionID(raw))
	if err != nil {
		return err
	}
	p.withoutRow = append(p.withoutRow, revocation)

	switch {
	case cause == sessiontoken.ErrEnded && everywhere:
		p.refusal = errLaterLoginsLive
		return cause
	case cause == sessiontoken.ErrEnded:
		return cause
	case everywhere:
		return p.fallShort(errUserUnknown)
	}
	p.Ends = rescind.ScopeSID
	return nil
}

// addStepsWithoutRow adds the results of endWithoutRow. It runs last, because merging a brief record into the step of
// an access token would shorten that step.
func (p *logoutPlanner) addStepsWithoutRow() {
	for _, revocation := range p.withoutRow {
		hasKey := func(step LogoutStep) bool { return step.Key == revocation.Key }
		if p.shortfall == errUserUnknown { // After a longer record, a repeat of this logout would get 401.
			p.Steps = slices.DeleteFunc(p.Steps, hasKey)
		}
		if !slices.ContainsFunc(p.Steps, hasKey) {
			p.add(LogoutStep{Revocation: revocation})
		}
	}
}
