package token

import (
	"rescind"
	"rescind/internal/base/problem"
	"rescind/token/internal/checkers"
)

// checkRevocation runs the steps of a check that consult the revocation list.
func (v *Verifier) checkRevocation(a *signedToken, r *verifyOptions, now rescind.Millis) error {
	if v.config.Checker == nil || r.purpose.rules().ignoresList {
		return nil
	}

	// The staleness is read before the lookups, so that they see a list that is at least that fresh.
	isFresh := v.freshWithin(r.maxStaleness)

	if err := v.checkBanAhead(a, now); err != nil {
		return err
	}
	if err := v.checkRecords(a, r); err != nil {
		return err
	}
	if err := a.checkRotation(r); err != nil {
		return err
	}

	switch {
	case a.mustRefresh(v.config.Checker):
		return errRefreshForced
	case v.names.IsPending() && !v.names.AdmitsToken(): // The list may keep this issuer's records under another name.
		return VerdictError(rescind.Unknown)
	case !isFresh:
		return errStaleForRoute
	}
	return nil
}

// checkBanAhead refuses a suspended user's token that is dated in the future. The record of a suspension covers only the
// tokens that are dated up to its end, so checkRecords may miss such a token.
func (v *Verifier) checkBanAhead(a *signedToken, now rescind.Millis) error {
	if a.Token.IssuedAt > now && a.suspended(&v.node) {
		return errSuspended
	}
	return nil
}

// checkRecords looks the token up under all its names. It fails closed: a verdict that it does not know is an error.
func (v *Verifier) checkRecords(a *signedToken, r *verifyOptions) error {
	checker := v.config.Checker
	if a.checker != nil {
		checker = a.checker
	}

	switch verdict := askList(checker, &a.Verified); {
	case verdict == rescind.Valid, verdict == rescind.Stale && r.acceptStale:
		return nil
	case verdict == rescind.Revoked && a.suspended(&v.node):
		return errSuspended
	case verdict == rescind.Revoked && a.displacedByLogin(v.config.Checker):
		return errSignedInElsewhere
	case verdict == rescind.Predated:
		return v.predatedError(&a.Verified)
	default:
		return VerdictError(verdict)
	}
}

// checkRotation refuses a token that a rotation has retired.
func (a *signedToken) checkRotation(r *verifyOptions) error {
	// A browser still holds a retired refresh token if the response to its refresh was lost. Such a token is tolerated
	// beside an access token: it grants nothing there, and the refresh route checks it again.
	isLeftOver := r.purpose == forOtherToken && a.Type == TypeRefresh

	if !isLeftOver && !r.purpose.rules().allowsRetired && a.isRetired() {
		return errRetired
	}
	return nil
}

// askList returns the verdict of c on the token.
//
// A token of a silent login is dated by its old auth_time, which may lie before the start of the list. Only its records
// are judged by that date. Whether it predates the list is judged by its own time of issue.
func askList(c Checker, v *Verified) rescind.Verdict {
	verdict := checkNames(c, v)
	mayRestOnStart := verdict == rescind.Predated || verdict == rescind.Unknown
	if v.renewedAt == 0 || !mayRestOnStart {
		return verdict
	}

	// The node's state is read before its records, so that a lookup that has missed a record never counts as fresh.
	standing := c.Check(rescind.Token{IssuedAt: v.listedAt(), ExpiresAt: v.Token.ExpiresAt})
	if checkNames(c, v) == rescind.Revoked {
		return rescind.Revoked
	}
	return standing
}

// checkNames asks c about every name under which the token can be revoked.
func checkNames(c Checker, v *Verified) rescind.Verdict {
	if v.names == nil {
		return v.verdictOf(c, &v.Token)
	}

	first := v.firstLookup()
	verdict := v.verdictOf(c, &first)
	if v.names.exceptions != nil {
		if _, ended := v.endedAsOther(c); ended {
			return rescind.Revoked
		}
	}
	for name := range v.heldNames {
		if name.label == successorLabel && name.Session == first.Session {
			continue
		}
		if verdict = checkers.Combine(verdict, v.verdictOf(c, &name.Token)); verdict == rescind.Revoked {
			break
		}
	}
	return verdict
}

// VerdictError converts a Checker's verdict into an error that can be shown to the token's holder. It returns nil
// only for rescind.Valid.
func VerdictError(verdict rescind.Verdict) error { return problem.RefuseVerdict(verdict) }
