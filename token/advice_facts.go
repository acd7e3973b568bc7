package token

import (
	"slices"
	"strings"
	"sync/atomic"

	"rescind"
	"rescind/internal/base/misprint"
)

// facts is a bit set. Each bit records something that at least one token has shown. A bit is never cleared, so a hint
// that is logged when its fact is added appears once.
//
// A "misprint" is an ID that a program has formatted wrongly, such as 1.234567e+06; see package misprint. A "machine's
// token" is one that a client has got for itself, without a user; see Verified.IsOfMachine.
type facts uint64

const (
	// Only accepted tokens teach these facts. hadClaim returns more of them.
	hadIssuedAt       facts = 1 << iota // An access token had a time of issue.
	namedUser                           // An access token had the claim that names its user.
	userHadNoSubject                    // An access token had no subject, and was not a machine's.
	hadNoClient                         // An access token named no client.
	refreshHadSession                   // A refresh token had a session.
	numericUser                         // A subject was a number.
	uuidUser                            // A subject was a UUID.
	emailUser                           // A subject was an email address.
	otherUser                           // A subject had none of these forms.

	// Any signed token teaches these facts. hadMisprint returns more of them.
	anyToken                // A token had a good signature.
	marksKinds              // A token was marked as a refresh token or as an access token.
	hadPrefix               // A token had the SubjectPrefixClaim.
	missedUser              // A token lacked its user claim: a refresh token, or an access token before namedUser.
	colonInUser             // A user's ID contained a colon, although the issuer has a SubjectPrefixClaim.
	longSession             // A provider's session was older than the record of its logout would be.
	loggedOutWithoutSession // A logout token named a session of a user whose access token had none.
	refreshHadNoDate        // A refresh token had no time of issue.
	refreshHadNoSubject     // A refresh token had no subject in any claim.
	refreshHadNoSession     // A refresh token had no session in any claim.
	refreshLackedUserClaim  // A refresh token lacked the issuer's SubjectClaim.
	refreshLackedPrefix     // A refresh token lacked the issuer's SubjectPrefixClaim.

	// learnLink finds these facts. Only accepted tokens teach subIsUser.
	subIsUser    // The SubjectClaim and sub have named one user by the same value.
	subIsNotUser // The SubjectClaim and sub have named one user by different values.

	// Only a guard learns these facts, from any signed access or refresh token.
	anyUser             // A token was not a machine's.
	userHadSubject      // A token that was not a machine's had a subject.
	accessHadNoSession  // An access token had no session.
	sessionIsNoLogin    // An access token's session ID was all zeros, or was equal to its user's ID.
	comparedSubWithUser // hasUserBesideSub has run for an access token, and need not run again.
	userBesideSub       // That token had a claim such as user_id, whose value differed from sub.

	// Refusals teach these facts.
	refusedAsTooLong      // See errLongerThanAccessLifetime.
	refusedAsNotBackdated // See errNotBackdated.
	refusedAsPredated     // A token with iat was older than the revocation list.

	// This fact belongs to the verifier, and not to an issuer.
	judgedFirstSignature // A token had a good signature, or the verifier has warned of a bad one.

	// The remaining bits are two arrays: hadClaim has one bit for each scope, and hadMisprint has one for each kind of
	// misprint in a subject, and one for each kind in a session.
	firstClaim
	firstMisprint = firstClaim << (rescind.ScopeIss + 1)
	_             = firstMisprint << (2*misprint.Kinds - 1) // This does not compile if the bits run out.
)

// hadClaim returns the fact that an accepted access token had a value for the scope. Every token has one for ScopeIss.
func hadClaim(scope rescind.Scope) facts { return firstClaim << scope }

// hadMisprint returns the fact that a signed token had this kind of misprint as its subject or its session. For any
// other scope, and for misprint.None, it returns no fact.
func hadMisprint(scope rescind.Scope, kind misprint.Kind) facts {
	switch {
	case kind == misprint.None:
		return 0
	case scope == rescind.ScopeSub:
		return firstMisprint << kind
	case scope == rescind.ScopeSID:
		return firstMisprint << misprint.Kinds << kind
	}
	return 0
}

// has reports whether f has all the wanted facts.
func (f facts) has(wanted facts) bool { return f&wanted == wanted }

// lacksUsers reports whether a token has lacked the claim that names its user, and no access token has had it.
func (f facts) lacksUsers() bool { return f.has(missedUser) && !f.has(namedUser) }

// when returns f if the condition holds, and otherwise no fact.
func (f facts) when(condition bool) facts {
	if condition {
		return f
	}
	return 0
}

// factSet holds facts. It only grows, and is safe for concurrent use.
type factSet struct{ bits atomic.Uint64 }

func (s *factSet) load() facts { return facts(s.bits.Load()) }

// add returns those of the found facts that the set lacked. Of several parallel calls, only one gets each fact. add
// writes only if a fact is new, because a write invalidates the cache line for every processor that reads it.
func (s *factSet) add(found facts) (added facts) {
	if s.load().has(found) {
		return 0
	}
	return found &^ facts(s.bits.Or(uint64(found)))
}

// signedFacts returns the facts that the token a shows even if a check refuses it. known has the facts of its issuer so
// far, which the result may leave out. signedFacts may also record a link in recentUsers.
func (a *signedToken) signedFacts(known facts) facts {
	isAccess, isRefresh := a.isAccessToken(), a.Type == TypeRefresh

	found := anyToken
	found |= marksKinds.when(isRefresh || a.claims.saysAccess)
	found |= hadPrefix.when(a.prefixed)
	if a.Type == TypeLogout {
		found |= loggedOutWithoutSession.when(a.Token.Session != "" && a.hadSessionlessToken())
	}
	if !isAccess && !isRefresh {
		return found
	}

	// After an access token has named its user, other access tokens may lack one, as those of machines do.
	mustNameUser := !a.issuer.EventsOnly && (isRefresh || !known.has(namedUser))
	found |= missedUser.when(mustNameUser && !known.has(missedUser) && !a.namesUser())
	found |= colonInUser.when(a.hasColonInUser())

	// The issuer's signature shows that an odd ID is real. A banned user has only refused tokens to show that.
	found |= hadMisprint(rescind.ScopeSub, misprint.KindOf(a.Token.Subject))
	found |= hadMisprint(rescind.ScopeSID, misprint.KindOf(a.Token.Session))

	if isRefresh {
		found |= a.refreshFacts(known)
	} else {
		found |= longSession.when(!known.has(longSession) && a.isOfLongSession())
		found |= a.learnLinkIfItWidens()
	}
	if a.verifier.config.Guard != nil && a.meetsExpRule() {
		found |= a.guardFacts(known)
	}
	return found
}

// refreshFacts is the part of signedFacts for a refresh token.
func (a *signedToken) refreshFacts(known facts) (found facts) {
	found |= refreshHadNoDate.when(a.claims.issued == 0)
	found |= refreshHadNoSubject.when(a.Token.Subject == "")
	found |= refreshHadNoSession.when(a.Token.Session == "")
	found |= refreshLackedPrefix.when(a.issuer.SubjectPrefixClaim != "" && !a.prefixed)
	if claim := a.issuer.SubjectClaim; claim != "" && !known.has(refreshLackedUserClaim) {
		found |= refreshLackedUserClaim.when(findNamed(a.Claims(), claim) == nil)
	}
	return found
}

// guardFacts is the part of signedFacts that only a guard needs. These facts lead to advice on how to mint tokens, and
// to the errors of usersLackSubjects and usersLackSessions.
func (a *signedToken) guardFacts(known facts) (found facts) {
	user, session := a.Token.Subject, a.Token.Session
	userFacts := anyUser | userHadSubject.when(user != "")
	if !known.has(userFacts) { // IsOfMachine may search the claims.
		found |= userFacts.when(!a.IsOfMachine())
	}
	if a.Type == TypeRefresh {
		return found
	}

	found |= accessHadNoSession.when(session == "")
	if user == "" {
		return found
	}

	isZero := session != "" && strings.TrimLeft(session, "0-") == "" // A field that was never set yields zeros.
	found |= sessionIsNoLogin.when(isZero || session == user)
	if a.issuer.SubjectClaim == "" && !known.has(comparedSubWithUser) && !a.IsOfMachine() {
		found |= comparedSubWithUser | userBesideSub.when(a.hasUserBesideSub())
	}
	return found
}

// acceptedFacts returns the facts that the token a shows because a check has accepted it. The result may leave out the
// facts in known. acceptedFacts also records the token's user in recentUsers.
func (a *signedToken) acceptedFacts(known facts) (found facts) {
	switch {
	case a.isAccessToken():
		found = a.accessFacts(known)
		a.rememberIfSessionless()
	case a.Type == TypeRefresh:
		found = refreshHadSession.when(a.Token.Session != "")
	default:
		return 0
	}

	if !a.isAppVerified { // The application's own parser may take its users from anywhere.
		found |= a.userForms() | a.learnLink()
	}
	return found
}

// accessFacts is the part of acceptedFacts for an access token.
func (a *signedToken) accessFacts(known facts) facts {
	t := &a.Token
	found := hadClaim(rescind.ScopeIss)
	found |= hadClaim(rescind.ScopeJTI).when(a.claims.hasJTI) // Token.ID may be derived.
	found |= hadClaim(rescind.ScopeSID).when(t.Session != "")
	found |= hadClaim(rescind.ScopeSub).when(t.Subject != "")
	found |= hadClaim(rescind.ScopeClientID).when(t.ClientID != "")
	found |= hadClaim(rescind.ScopeKID).when(t.KeyID != "")

	found |= hadIssuedAt.when(a.claims.issued != 0)
	found |= hadNoClient.when(t.ClientID == "")
	found |= namedUser.when(!known.has(namedUser) && a.namesUser())

	// IsOfMachine may search the claims, and userHadNoSubject does not matter once any token has had a subject.
	isSettled := known.has(userHadNoSubject) || known.has(hadClaim(rescind.ScopeSub))
	if t.Subject == "" && !isSettled {
		found |= userHadNoSubject.when(!a.IsOfMachine())
	}
	return found
}

func (a *signedToken) isAccessToken() bool { return slices.Contains(a.issuer.types, a.Type) }

// meetsExpRule reports whether the token a has exp, or its issuer allows tokens without exp.
func (a *signedToken) meetsExpRule() bool { return a.claims.exp != 0 || a.issuer.AllowNoExp }

// namesUser reports whether a has the claim by which its issuer's settings name a user. It may search the claims.
func (a *signedToken) namesUser() bool {
	claim := a.issuer.SubjectClaim
	return a.Token.Subject != "" && (claim == "" || a.isAppVerified || findNamed(a.Claims(), claim) != nil)
}
