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

// verify is Verify with options.
func (v *Verifier) verify(raw string, opts verifyOptions) (*Verified, error) {
	return v.verifyInto(nil, raw, &opts)
}

// verifyInto runs a whole check: first the signature, and then the steps of accept. It stores the result in verified,
// or provides the memory itself if verified is nil.
func (v *Verifier) verifyInto(verified *Verified, raw string, opts *verifyOptions) (*Verified, error) {
	signed, err := v.checkSignature(raw, opts)
	if err != nil {
		return nil, err
	}

	switch {
	case verified != nil: // The caller has provided the memory.
	case signed.cached: // Other requests share the cache entry, so this request needs a copy.
		verified = new(Verified)
	default:
		verified = &signed.Verified
	}

	verified, err = v.accept(verified, signed, opts)
	v.learn(signed, opts, err)
	return verified, err
}

// checkSignature returns the token raw if a trusted key has signed it. It skips the verification if raw is cached.
func (v *Verifier) checkSignature(raw string, opts *verifyOptions) (*signedToken, error) {
	if signed := v.cache.Get().get(raw); signed != nil {
		return signed, nil
	}
	return v.authenticateAndCache(raw, opts)
}

// authenticateAndCache is checkSignature for a token that is not in the cache.
func (v *Verifier) authenticateAndCache(raw string, opts *verifyOptions) (*signedToken, error) {
	v.settleNames()
	signed, err := v.authenticate(raw)
	if err != nil {
		v.learnUnauthenticated(raw, opts, err)
		return nil, err
	}

	signed.raw = strings.Clone(raw) // The caller may reuse that memory for an unverified token.
	signed.learnSigned()
	signed.cached = v.shouldCache(signed)
	if signed.cached {
		signed.checker = v.node.CheckerFor(v.config.Checker, signed.firstLookup())
		v.cache.Get().put(signed, v.expiryCutoff())
	}
	return signed, nil
}

// shouldCache reports whether to cache a token that has just been authenticated. If its signature is cheap to check, as
// an HMAC is, evicting another token is seldom worth it. A full cache then takes the token only when it sees the token
// for the second time.
func (v *Verifier) shouldCache(signed *signedToken) bool {
	if v.cache.Get() == nil {
		return false
	}
	return !signed.cheap || v.cache.Get().admits(signed.raw)
}

// accept runs every step that follows the signature check. These steps run on each use of a token, cached or not. If
// they all pass, accept fills in verified and returns it.
func (v *Verifier) accept(verified *Verified, signed *signedToken, opts *verifyOptions) (*Verified, error) {
	// The copy comes first because it loads most of signed into the CPU cache at once. Otherwise the steps below would
	// wait for one cache line at a time.
	*verified = signed.Verified

	at, err := v.checkClaimsNow(signed, opts)
	if err != nil {
		return nil, err
	}
	now := rescind.MillisOf(at)

	if err := v.checkAudienceIsSet(signed, opts, now); err != nil {
		return nil, err
	}
	if err := signed.checkBindingPolicy(opts); err != nil {
		return nil, err
	}
	if err := v.checkRefreshWindow(signed, opts, now); err != nil {
		return nil, err
	}
	if err := v.checkNeededClaims(signed, opts, now); err != nil {
		return nil, err
	}
	if err := v.checkListsAndNoteClock(signed, opts, now); err != nil {
		return nil, err
	}

	v.fillIn(verified, signed, opts, at)
	return verified, nil
}

// checkListsAndNoteClock calls checkLists for a token whose claims have passed. If the token's time of issue is in the
// future, it also records that time in the issuer's Clock.
//
// A "log out everywhere" revokes the tokens issued up to a cutoff, and the Clock moves later cutoffs past this token.
// The token of a suspended user is recorded too, so that it stays revoked when the suspension is lifted.
func (v *Verifier) checkListsAndNoteClock(signed *signedToken, opts *verifyOptions, now rescind.Millis) error {
	err := v.checkLists(signed, opts, now)

	isDatedAhead := signed.claims.issued > now && signed.claims.issued <= v.latestIssue(now, opts)
	if isDatedAhead && (err == nil || err == errSuspended) {
		signed.issuer.Clock.observe(signed, now)
	}
	return err
}

// checkLists looks the token up in the revocation list and in the issuer's status list. If one list cannot decide and
// the other refuses the token, checkLists returns the refusal.
func (v *Verifier) checkLists(signed *signedToken, opts *verifyOptions, now rescind.Millis) error {
	listErr := v.checkRevocation(signed, opts, now)
	if isRefusal(listErr) || opts.purpose.rules().ignoresStatusList {
		return listErr
	}

	statusErr := signed.checkStatus(now, v.node.KnowsTime)
	if isRefusal(statusErr) {
		return statusErr
	}
	return cmp.Or(listErr, statusErr)
}

// isUndecided reports whether err means that the node cannot decide, rather than that the token is invalid.
func isUndecided(err error) bool { return errors.Is(err, ErrStale) || errors.Is(err, ErrNotReady) }

// isRefusal reports whether err means that the token is certainly invalid.
func isRefusal(err error) bool { return err != nil && !isUndecided(err) }

// fillIn sets the fields of verified that cannot be cached, because they depend on the time or the purpose of the
// check.
func (v *Verifier) fillIn(verified *Verified, signed *signedToken, opts *verifyOptions, at time.Time) {
	rules := opts.purpose.rules()
	verified.at, verified.leeway = at, v.config.Leeway
	verified.Token.ExpiresAt = v.expiry(signed, opts)
	if !rules.addsWindow {
		verified.refreshableFor = signed.refreshWindow()
	}
	if signed.claims.exp == 0 && opts.relaxed.WithoutExp == 0 {
		verified.lifetimeFrom = signed.claims.iat
	}

	if !rules.ignoresList {
		verified.signed, verified.terms = secret.Hide(signed), opts.checkTerms
	}
	if signed.Type == TypeOneTime && v.config.Checker != nil {
		verified.surviveLogins(v.config.Checker, signed.claims.authTime)
	}
}
