package token

// The verifier remembers facts about the tokens that it sees, such as "an access token had a session". A check first
// reaches its verdict, and then calls learn. The files advice_*.go turn the facts into hints in the log, warnings in
// receipts, and errors for logouts that end nothing. No check's verdict depends on the facts.
//
// Anybody may hold a signed token that no check accepts, such as an ID token. Such a token must not make a logout end
// fewer tokens, or silence a warning, so only accepted tokens teach the facts with those effects. Any signed token may
// teach the other facts, because a wrong setting often shows only in refused tokens. advice_facts.go lists both kinds.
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

// stage says how far a token has come in a check, which decides the facts that it may teach. asAccepted includes the
// bit of asSigned, so an atomic Or keeps the higher of two stages.
type stage = uint32

const (
	asSigned   stage = 0b01 // A trusted key has signed the token.
	asAccepted stage = 0b11 // A check has accepted the token too.
)

// learn records what the token a shows, after a check with the options r has returned err. For a cached token that has
// been accepted before, learn costs one atomic load.
func (v *Verifier) learn(a *signedToken, r *verifyOptions, err error) {
	switch {
	case err != nil:
		a.teach(asSigned)
		v.learnRefusal(a, r, err)
	case a.taught.Load() != asAccepted:
		a.teach(v.stageReached(a, r))
	}
}

// stageReached returns the stage of a token that has passed a verification with the options r. Passing does not always
// mean asAccepted: a route may still refuse the token, and logouts and inspections take tokens that a check refuses.
func (v *Verifier) stageReached(a *signedToken, r *verifyOptions) stage {
	// A route may still refuse its token; if it does not, Observe calls teach. A token that a request only carries
	// beside its own has not had its audience checked.
	if r.forRoute || r.purpose == forOtherToken {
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

// teach records the facts that the token a shows at the stage reached. It does nothing if a has been at that stage
// before.
//
// teach loads the issuer's facts once, and skips the costly tests for facts that are already known. It writes them only
// if one is new, because a write invalidates the cache line for every processor that reads it.
func (a *signedToken) teach(reached stage) {
	taught := a.taught.Load()
	if taught >= reached {
		return
	}

	known := a.issuer.seen.facts.load()
	var found facts
	if taught < asSigned {
		found |= a.signedFacts(known)
		a.verifier.reviewToken(a)
	}
	if reached == asAccepted {
		found |= a.acceptedFacts(known)
	}
	if !known.has(found) {
		a.verifier.addFacts(&a.Verified, found)
	}

	// This comes last, so that a parallel check of the same token cannot return before the facts exist.
	a.taught.Or(reached)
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
