package token

import (
	"cmp"
	"errors"
	"strings"
	"time"

	"rescind"
	"rescind/internal/base/secret"
)

// Verify returns the claims of the access token raw if the token is currently valid. It checks the format,
// signature, issuer, type, audience, times and revocation status. If a check fails, the error is an [*Error] that
// matches one of this package's sentinel errors.
//
// Verify answers from memory; the package comment lists when it waits. It does not retain raw, so raw may point into a
// reused buffer. For a cached token it allocates only the result, and nothing if the result does not escape.
func (v *Verifier) Verify(raw string) (*Verified, error) {
	return v.verifyInto(new(Verified), raw, &verifyOptions{}) // inlined, so that it can be on the caller's stack
}

func (v *Verifier) verify(raw string, r verifyOptions) (*Verified, error) {
	return v.verifyInto(nil, raw, &r)
}

// verifyInto is verify, but stores the result in verified unless that is nil.
func (v *Verifier) verifyInto(verified *Verified, raw string, r *verifyOptions) (*Verified, error) {
	a := v.cache.Get().get(raw)
	if a == nil {
		var err error
		if a, err = v.authenticateAndCache(raw, r); err != nil {
			return nil, err
		}
	}
	switch {
	case verified != nil: // The caller has provided the memory.
	case a.cached: // Other requests share a, so this one needs a copy.
		verified = new(Verified)
	default:
		verified = &a.Verified
	}

	verified, err := v.accept(verified, a, r)
	v.learn(a, r, err)
	return verified, err
}

// authenticateAndCache checks the signature of a token that is not in the cache.
func (v *Verifier) authenticateAndCache(raw string, r *verifyOptions) (*signedToken, error) {
	v.settleNames()
	a, err := v.authenticate(raw)
	if err != nil {
		v.learnUnread(raw, r, err)
		return nil, err
	}

	a.raw = strings.Clone(raw) // The caller may reuse that memory for an unverified token.
	a.cached = v.shouldCache(a)
	if a.cached {
		a.checker = v.node.CheckerFor(v.config.Checker, a.firstLookup())
		v.cache.Get().put(a, v.expiryCutoff())
	}
	return a, nil
}

// shouldCache reports whether to cache a token that has just been authenticated. A token whose signature is cheap to
// check, such as an HMAC, must not evict another each time, so a full cache admits it only if it soon comes again.
func (v *Verifier) shouldCache(a *signedToken) bool {
	if v.cache.Get() == nil {
		return false
	}
	return !a.cheap || v.cache.Get().admits(a.raw)
}

// accept decides about a token whose signature is valid. It returns verified, filled in, if every step passes.
func (v *Verifier) accept(verified *Verified, a *signedToken, r *verifyOptions) (*Verified, error) {
	// The copy comes first because it loads most of a at once. The steps below would wait for one cache line at a time.
	*verified = a.Verified

	at, err := v.checkClaimsNow(a, r)
	if err != nil {
		return nil, err
	}
	now := rescind.MillisOf(at)

	if err := v.checkAudienceIsSet(a, r, now); err != nil {
		return nil, err
	}
	if err := a.checkBindingPolicy(r); err != nil {
		return nil, err
	}
	if err := v.checkRefreshWindow(a, r, now); err != nil {
		return nil, err
	}
	if err := v.checkNeededClaims(a, r, now); err != nil {
		return nil, err
	}
	if err := v.checkNotEnded(a, r, now); err != nil {
		return nil, err
	}

	v.fillIn(verified, a, r, at)
	return verified, nil
}

// checkNotEnded is findEnding for a token whose claims have passed.
//
// It also shows a token that is dated ahead to its issuer's Clock, which moves the cutoff of later logouts past that
// token. A suspended user's token counts too, so that the cutoff of the reinstatement covers it.
func (v *Verifier) checkNotEnded(a *signedToken, r *verifyOptions, now rescind.Millis) error {
	err := v.findEnding(a, r, now)

	isDatedAhead := a.claims.issued > now && a.claims.issued <= v.latestIssue(now, r)
	if isDatedAhead && (err == nil || err == errSuspended) {
		a.issuer.Clock.observe(a, now)
	}
	return err
}

// findEnding asks the revocation list and the issuer's status list whether the token has ended. If one cannot decide
// and the other refuses the token, the refusal prevails.
func (v *Verifier) findEnding(a *signedToken, r *verifyOptions, now rescind.Millis) error {
	listed := v.checkRevocation(a, r, now)
	if isRefusal(listed) || r.purpose.rules().ignoresStatusList {
		return listed
	}

	status := a.checkStatus(now, v.node.KnowsTime)
	if isRefusal(status) {
		return status
	}
	return cmp.Or(listed, status)
}

// isUndecided reports whether err means that the node cannot decide, rather than that the token is invalid.
func isUndecided(err error) bool { return errors.Is(err, ErrStale) || errors.Is(err, ErrNotReady) }

// isRefusal reports whether err means that the token is certainly invalid.
func isRefusal(err error) bool { return err != nil && !isUndecided(err) }

// fillIn adds to verified what depends on the time and the purpose of the check.
func (v *Verifier) fillIn(verified *Verified, a *signedToken, r *verifyOptions, at time.Time) {
	rules := r.purpose.rules()
	verified.at, verified.leeway = at, v.config.Leeway
	verified.Token.ExpiresAt = v.expiry(a, r)
	if !rules.addsWindow {
		verified.refreshableFor = a.refreshWindow()
	}
	if a.claims.exp == 0 && r.relaxed.WithoutExp == 0 {
		verified.lifetimeFrom = a.claims.iat
	}

	if !rules.ignoresList {
		verified.signed, verified.terms = secret.Hide(a), r.checkTerms
	}
	if a.Type == TypeOneTime && v.config.Checker != nil {
		verified.surviveLogins(v.config.Checker, a.claims.authTime)
	}
}
