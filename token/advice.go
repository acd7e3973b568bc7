package token

// A check decides, and then calls learn. This file and the other files advice_*.go turn what the verifier has learned
// into hints in the log, warnings in receipts, and errors of logouts that end nothing. No verdict depends on them.
//
// Anybody may hold a signed token that no check accepts, such as an ID token. So a fact that narrows a logout, or
// silences a warning, comes only from an accepted token. Any signed token may teach the other facts, because a wrong
// setting shows in the tokens that it refuses. advice_facts.go lists both kinds.
//
// Traffic changes four more things, and none narrows a logout. A valid token that is dated ahead moves the cutoff of
// logouts ahead (IssuerClock). An unknown key starts a fetch of the key set, and a reference to a status list starts a
// fetch of that list. The caches keep what a signature has proved, and never a verdict.

import (
	"hash/maphash"
	"sync"

	"rescind"
)

// seen holds what the tokens of one issuer have taught a verifier. It is safe for concurrent use.
type seen struct {
	facts factSet

	// seed makes the keys of recentUsers. It tells the issuers apart, and an issuer's settings before and after a change.
	seed maphash.Seed

	loggedNeeds sync.Map // The keys are the messages that reportNeeds has logged.
}

func newSeen() *seen { return &seen{seed: maphash.MakeSeed()} }

// credit says how far a token is believed. A higher credit has the bits of the lower one.
type credit = uint32

const (
	asSigned   credit = 0b01 // A trusted key has signed the token.
	asAccepted credit = 0b11 // A check has accepted the token too.
)

// learn is a check's only call of the advice. err is the result of checking a with the options r. For a cached token
// that has passed before, learn costs one load.
func (v *Verifier) learn(a *signedToken, r *verifyOptions, err error) {
	switch {
	case err != nil:
		a.teach(asSigned)
		v.learnRefusal(a, r, err)
	case a.taught.Load() != asAccepted:
		a.teach(v.creditOf(a, r))
	}
}

// creditOf returns the credit of a token that has passed with the options r, although a check may still refuse it.
func (v *Verifier) creditOf(a *signedToken, r *verifyOptions) credit {
	if r.forRoute || r.purpose == forOtherToken { // Observe teaches the rest if the route accepts the token.
		return asSigned
	}

	ignoresList := r.purpose.rules().ignoresList
	hasUncheckedAudience := len(a.issuer.Audience) == 0 && len(a.Audience) > 0
	if hasUncheckedAudience && (ignoresList || r.binding == bindingElsewhere) {
		return asSigned // This may be an ID token. Only a route knows which audience is right.
	}

	isLenient := ignoresList || r.relaxed.AllowExpired // A logout or an inspection takes tokens that a check refuses.
	if isLenient && !v.wouldPassCheck(a) {
		return asSigned
	}
	return asAccepted
}

// wouldPassCheck reports whether a is valid now as an access token, or else as a refresh token.
func (v *Verifier) wouldPassCheck(a *signedToken) bool {
	asCheck := &verifyOptions{acceptStale: true}
	if a.Type == TypeRefresh {
		asCheck.purpose = forRefresh
	}
	if !a.passesAudience(asCheck) || a.checkBindingPolicy(asCheck) != nil {
		return false
	}

	now := rescind.MillisOf(v.config.Now())
	return v.checkClaims(a, asCheck, now) == nil && v.checkLists(a, asCheck, now) == nil
}

// teach records what a shows with the given credit, unless a has already taught that.
//
// It loads the issuer's facts once, and skips the costly tests whose result it knows. It writes only if a fact is new,
// because a write invalidates the cache line for every processor that reads it.
func (a *signedToken) teach(c credit) {
	taught := a.taught.Load()
	if taught >= c {
		return
	}

	known := a.issuer.seen.facts.load()
	var found facts
	if taught < asSigned {
		found |= a.signedFacts(known)
		a.verifier.reviewToken(a)
	}
	if c == asAccepted {
		found |= a.acceptedFacts(known)
	}
	if !known.has(found) {
		a.verifier.addFacts(&a.Verified, found)
	}

	a.taught.Or(c) // This comes last, so that a parallel check of the same token cannot return before the facts exist.
}

// learnRefusal records a refusal that indicates a wrong setting, and passes it to VerifierConfig.Review.
func (v *Verifier) learnRefusal(a *signedToken, r *verifyOptions, err error) {
	switch err {
	case errLongerThanAccessLifetime:
		v.addFacts(&a.Verified, refusedAsTooLong)
	case errNotBackdated:
		v.addFacts(&a.Verified, refusedAsNotBackdated)
	}

	if v.config.Review.takesRefusals() && isDueToToken(err) {
		v.reviewRefusal(err, r)
	}
}

// addFacts records facts that the token t has shown, and logs the hints of those that are new.
func (v *Verifier) addFacts(t *Verified, found facts) {
	v.facts.add(judgedFirstSignature)
	if added := t.issuer.seen.facts.add(found); added != 0 {
		v.logHints(t, added)
	}
}
