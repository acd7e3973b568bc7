package token

import (
	"rescind"
	"rescind/internal/base/problem"
	"rescind/token/internal/checkers"
)

// checkRevocation runs the steps of a check that consult the revocation list.
func (v *Verifier) checkRevocation(signed *signedToken, opts *verifyOptions, now rescind.Millis) error {
	if v.config.Checker == nil || opts.purpose.rules().ignoresList {
		return nil
	}

	// The staleness is read before the lookups, so that they see a list that is at least that fresh.
	isFresh := v.freshWithin(opts.maxStaleness)

	if err := v.checkSuspendedIfDatedAhead(signed, now); err != nil {
		return err
	}
	if err := v.checkRecords(signed, opts); err != nil {
		return err
	}
	if err := signed.checkRotation(opts); err != nil {
		return err
	}

	switch {
	case signed.mustRefresh(v.config.Checker):
		return errRefreshForced
	case v.keeper.IsPending() && !v.keeper.AdmitsToken():
		// The issuer settings are not known to match those that the list has recorded. The list may then hold this
		// token's revocation under a name that was not looked up.
		return VerdictError(rescind.Unknown)
	case !isFresh:
		return errStaleForRoute
	}
	return nil
}

// checkSuspendedIfDatedAhead refuses a suspended user's token whose time of issue is in the future. A suspension
// revokes only the tokens that are issued up to its end, so checkRecords would miss a token that is dated later.
func (v *Verifier) checkSuspendedIfDatedAhead(signed *signedToken, now rescind.Millis) error {
	if signed.Token.IssuedAt > now && signed.suspended(&v.node) {
		return errSuspended
	}
	return nil
}

// checkRecords looks the token up under all its names. It fails closed: a verdict that it does not know is an error.
func (v *Verifier) checkRecords(signed *signedToken, opts *verifyOptions) error {
	checker := v.config.Checker
	if signed.checker != nil {
		checker = signed.checker
	}

	switch verdict := askList(checker, &signed.Verified); {
	case verdict == rescind.Valid, verdict == rescind.Stale && opts.acceptStale:
		return nil
	case verdict == rescind.Revoked && signed.suspended(&v.node):
		return errSuspended
	case verdict == rescind.Revoked && signed.displacedByLogin(v.config.Checker):
		return errSignedInElsewhere
	case verdict == rescind.Predated:
		return v.predatedError(&signed.Verified)
	default:
		return VerdictError(verdict)
	}
}

// checkRotation refuses a token that a rotation has retired.
func (signed *signedToken) checkRotation(opts *verifyOptions) error {
	// A browser still holds a retired refresh token if the response to its refresh was lost. A request may carry that
	// token in addition to its access token, because it grants nothing there, and the refresh route checks it again.
	isLeftOver := opts.purpose == forOtherToken && signed.Type == TypeRefresh

	if !isLeftOver && !opts.purpose.rules().allowsRetired && signed.isRetired() {
		return errRetired
	}
	return nil
}

// askList returns the verdict of c on the token, under all of the token's names.
//
// It corrects one case. Token.IssuedAt may be an auth_time from before the revocation list was started, as after a
// silent login with single sign-on. Revocations are compared with that auth_time, but the token predates the list only
// if its own time of issue does.
func askList(c Checker, v *Verified) rescind.Verdict {
	verdict := checkNames(c, v)
	isDatedByAuthTime := v.renewedAt != 0
	mayPredateList := verdict == rescind.Predated || verdict == rescind.Unknown
	if !isDatedByAuthTime || !mayPredateList {
		return verdict
	}

	// A lookup without names yields only the state of the list, such as Stale or Predated. The names are looked up
	// again after it, because a revocation may have arrived since the first lookup.
	listState := c.Check(rescind.Token{IssuedAt: v.listedAt(), ExpiresAt: v.Token.ExpiresAt})
	if checkNames(c, v) == rescind.Revoked {
		return rescind.Revoked
	}
	return listState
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
			continue // The first lookup has covered this name.
		}
		if verdict = checkers.Combine(verdict, v.verdictOf(c, &name.Token)); verdict == rescind.Revoked {
			break
		}
	}
	return verdict
}

// verdictOf asks c about t, which is one name of the token. This is where a check reaches the node.
//
// If the issuer repeats a jti, a logout stores a marker that looks like the revocation of that jti. verdictOf then
// confirms the verdict with the names that tell the users apart; see logout_narrow.go.
func (v *Verified) verdictOf(c Checker, t *rescind.Token) rescind.Verdict {
	verdict := c.Check(*t)
	if verdict == rescind.Revoked && v.narrow != nil {
		verdict = rescind.Valid
		v.expand(c, name{Token: *t}, func(n name) { verdict = checkers.Combine(verdict, c.Check(n.Token)) })
	}
	return verdict
}

// VerdictError converts a Checker's verdict into an error that can be shown to the token's holder. It returns nil
// only for rescind.Valid.
func VerdictError(verdict rescind.Verdict) error { return problem.RefuseVerdict(verdict) }
