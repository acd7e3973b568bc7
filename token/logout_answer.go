package token

// A logout may carry several tokens, and each has its own result. This file combines those results into one answer.

import (
	"cmp"
	"errors"
	"net/http"
	"slices"

	"rescind"
	"rescind/internal/tokens/sessiontoken"
)

// answer returns the error of the whole logout, or nil. The first case that applies decides.
func (p *logoutPlanner) answer(everywhere bool) error {
	endsUser := func(step LogoutStep) bool { return step.Scope == rescind.ScopeSub && !step.limited }

	switch {
	case p.Err != nil: // A token may stay valid.
		return p.Err
	case p.shortfall != nil && !slices.ContainsFunc(p.Steps, endsUser): // Some of the user's tokens stay valid.
		return p.shortfall
	case p.succeeded: // The request's invalid tokens do not matter.
		return nil
	case everywhere && p.expired != nil && p.foreignErr != nil: // The client refreshes after this 401, and tries again.
		return p.expired
	case p.foreignErr != nil: // The only good tokens are for other services.
		return p.foreignErr
	}
	return cmp.Or(p.refusal, errNoToken)
}

// note records the result for one token. A 401 means that the token is invalid or has ended, so it becomes the answer
// only if no other token succeeds. Any other error means that the token may stay valid, so it fails the logout.
func (p *logoutPlanner) note(err error) {
	switch {
	case err == nil:
		p.succeeded = true
	case Status(err) == http.StatusUnauthorized:
		p.refusal = cmp.Or(p.refusal, err)
		if errors.Is(err, ErrExpired) {
			p.expired = err
		}
	default:
		p.Err = cmp.Or(p.Err, err)
	}
}

// fallShort records answer as the reason why a token cannot log out everywhere. It returns a 401, so that note counts
// the token neither as a success nor as a failure of the whole logout.
func (p *logoutPlanner) fallShort(answer error) error {
	p.shortfall = answer
	return sessiontoken.ErrEnded
}
