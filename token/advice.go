package token

// The verifier remembers facts about the tokens that it sees, such as "an access token had a session". The files
// advice_*.go turn the facts into hints in the log, warnings in receipts, and errors for logouts that end nothing. No
// check's verdict depends on the facts. advice_facts.go lists them, and two functions record them:
//
//   - learnSigned learns from a token when its signature has been verified, because a wrong setting often shows only in
//     refused tokens. It runs before the token is cached.
//   - learnAccepted learns from a token when it is first accepted. Only these facts can make a logout end fewer tokens,
//     or silence a warning, because anybody may hold a signed token that is never accepted, such as an ID token.
//     Two facts of learnSigned can silence the error of a logout all the same: a signature is enough to show that an
//     odd ID is real (hadMisprint), and that a guard's users have subjects (userHadSubject).
//
// A check calls learnAccepted. For a route, Observe calls it instead, because the route may still refuse the token for
// its audience or scope, and only those may distinguish an ID token from an access token.
//
// Apart from the facts, incoming tokens change four things. None of them makes a logout end fewer tokens:
//
//   - A valid token whose time of issue is in the future moves the cutoff of later logouts ahead; see IssuerClock.
//   - A token with an unknown key starts a fetch of the key set.
//   - A token that refers to a status list starts a fetch of that list.
//   - The caches remember that a signature is good. They never remember a verdict.

import (
	"hash/maphash"
	"sync"

	"rescind"
)

// seen holds what the tokens of one issuer have taught a verifier. It is safe for concurrent use.
type seen struct {
	facts factSet

	// seed is the seed of hashUser. Each seen has its own, so the same user ID gets different keys in recentUsers under
	// two issuers, and before and after a change of the settings that read an issuer's claims.
	seed maphash.Seed

	loggedNeeds sync.Map // The keys are the messages that reportNeeds has logged.
}

func newSeen() *seen { return &seen{seed: maphash.MakeSeed()} }

// learnSigned records the facts that the token a shows even if every check refuses it. Call it once, before other
// requests can find a in the cache.
func (a *signedToken) learnSigned() {
	a.verifier.reviewToken(a)
	a.verifier.addFacts(&a.Verified, a.signedFacts(a.issuer.seen.facts.load()))
}

// learnAccepted records the facts that only an accepted token shows. It costs one atomic load if a has been accepted
// before.
func (a *signedToken) learnAccepted() {
	if a.wasAccepted.Load() {
		return
	}
	a.verifier.addFacts(&a.Verified, a.acceptedFacts(a.issuer.seen.facts.load()))

	// This comes last, so that a parallel check of the same token cannot return before the facts exist.
	a.wasAccepted.Store(true)
}

// learn draws facts from a check of a with the options r, which has returned err.
func (v *Verifier) learn(a *signedToken, r *verifyOptions, err error) {
	switch {
	case err != nil:
		v.learnRefusal(a, r, err)
	case r.forRoute: // The route may still refuse the token.
	case r.purpose == forOtherToken: // The request only carries this token, so its audience has not been checked.
	case !a.wasAccepted.Load() && v.countsAsAccepted(a, r):
		a.learnAccepted()
	}
}

// countsAsAccepted reports whether a token that has passed a verification with the options r would be granted access.
// Logouts and inspections also take tokens that a check refuses.
func (v *Verifier) countsAsAccepted(a *signedToken, r *verifyOptions) bool {
	ignoresList := r.purpose.rules().ignoresList
	hasUncheckedAudience := len(a.issuer.Audience) == 0 && len(a.Audience) > 0
	if hasUncheckedAudience && (ignoresList || r.binding == bindingElsewhere) {
		return false // This may be an ID token. Only a route knows which audience is right.
	}

	isLenient := ignoresList || r.relaxed.AllowExpired
	return !isLenient || v.wouldPassCheck(a)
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
	if added := t.issuer.seen.facts.add(found); added != 0 {
		v.facts.add(judgedFirstSignature)
		v.logHints(t, added)
	}
}
