package token

// A logout may carry several tokens, and each has its own result. This file combines those results into one answer.

import (
	"cmp"
	"errors"
	"net/http"
	"slices"

	"rescind"
)

// tokenOutcome says what a logout has achieved with one of its tokens. The outcomes are listed in the order in which
// they decide the answer.
type tokenOutcome uint8

const (
	mayStayValid   tokenOutcome = iota // The logout of the token has failed.
	fellShort                          // The token was to log out everywhere, and has ended only some tokens.
	loggedOut                          // The token has ended all that the request asks for.
	ofOtherService                     // The token is an access token for another audience.
	unusable                           // The token cannot do what is asked. A 401 would wrongly say that it has ended.
	invalidOrEnded                     // The token is missing or invalid, or has ended. The error is a 401.
)

// tokenResult is the outcome for one token, and the error that says why. err is nil only for loggedOut.
type tokenResult struct {
	outcome tokenOutcome
	err     error
}

// resultFor returns the result of a token whose logout has returned err.
func resultFor(err error) tokenResult {
	switch {
	case err == nil:
		return tokenResult{outcome: loggedOut}
	case Status(err) == http.StatusUnauthorized:
		return tokenResult{outcome: invalidOrEnded, err: err}
	}
	return tokenResult{outcome: mayStayValid, err: err}
}

// answer returns the error of the whole logout, or nil.
func (p *logoutPlanner) answer() error {
	results := p.results
	endsUser := func(step LogoutStep) bool { return step.Scope == rescind.ScopeSub && !step.limited }

	switch {
	case results.has(mayStayValid):
		return results.first(mayStayValid)
	case results.has(fellShort) && !slices.ContainsFunc(p.Steps, endsUser): // No other token has made up for it.
		return results.last(fellShort)
	case results.has(loggedOut):
		return nil
	case results.has(ofOtherService) && p.everywhere: // After the 401 for an expired token, a client refreshes it.
		return cmp.Or(results.lastExpired(), results.last(ofOtherService))
	case results.has(ofOtherService):
		return results.last(ofOtherService)
	case results.has(unusable):
		return results.last(unusable)
	case results.has(invalidOrEnded):
		return results.first(invalidOrEnded)
	}
	return errNoToken
}

// tokenResults holds the results of a request's tokens, in the order of those tokens.
type tokenResults []tokenResult

func (rs tokenResults) has(outcome tokenOutcome) bool {
	return slices.ContainsFunc(rs, func(r tokenResult) bool { return r.outcome == outcome })
}

// first returns the error of the first token with this outcome, or nil.
func (rs tokenResults) first(outcome tokenOutcome) error {
	for _, r := range rs {
		if r.outcome == outcome {
			return r.err
		}
	}
	return nil
}

// last returns the error of the last token with this outcome, or nil.
func (rs tokenResults) last(outcome tokenOutcome) error {
	for _, r := range slices.Backward(rs) {
		if r.outcome == outcome {
			return r.err
		}
	}
	return nil
}

// lastExpired returns the error of the last token that is invalid because it has expired, or nil.
func (rs tokenResults) lastExpired() error {
	for _, r := range slices.Backward(rs) {
		if r.outcome == invalidOrEnded && errors.Is(r.err, ErrExpired) {
			return r.err
		}
	}
	return nil
}
