package token

// This file remembers two things about individual users:
//
//   - That a user's access token had no session. A provider's logout of one of that user's sessions would miss such a
//     token.
//   - The user's "link": which sub the user's tokens have beside the issuer's SubjectClaim. Refresh tokens often have
//     only sub, so the logout of a user by name needs the link to end them.

import (
	"hash/maphash"
	"sync/atomic"

	"rescind"
)

// recentUsers holds what a verifier has lately seen of single users. All issuers share it, because a table for each
// would make thousands of issuers expensive. The hash of a user selects the slot, and a collision replaces the older
// entry. It is safe for concurrent use.
type recentUsers struct {
	sessionless [16384]atomic.Uint64 // the hashes of users who have had an access token without a session
	links       [4096]linkSlot
}

// hashUser returns the key of a user in recentUsers. The key is even, so that linkSlot.mark can use the lowest bit as a
// flag.
func (s *seen) hashUser(user string) uint64 { return maphash.String(s.seed, user) << 1 }

func (r *recentUsers) sessionlessSlot(hash uint64) *atomic.Uint64 {
	return &r.sessionless[(hash>>1)%uint64(len(r.sessionless))]
}

func (r *recentUsers) linkSlot(hash uint64) *linkSlot {
	return &r.links[(hash>>1)%uint64(len(r.links))]
}

// rememberIfSessionless remembers the subject of the access token a, if a has no session. That alone is no problem,
// because the token may be a machine's. But if a logout token later names a session of the same subject, the subject is
// a user, and the provider leaves the session out of some access tokens. The fact loggedOutWithoutSession records that.
func (a *signedToken) rememberIfSessionless() {
	if a.Token.Session != "" || a.Token.Subject == "" {
		return
	}

	hash := a.issuer.seen.hashUser(a.Token.Subject)
	if slot := a.verifier.recent.sessionlessSlot(hash); slot.Load() != hash {
		slot.Store(hash)
	}
}

// hadSessionlessToken reports whether rememberIfSessionless has remembered the subject of a.
func (a *signedToken) hadSessionlessToken() bool {
	hash := a.issuer.seen.hashUser(a.Token.Subject)
	return a.verifier.recent.sessionlessSlot(hash).Load() == hash
}

// userLink says how a user's latest token has named that user, if the issuer has a SubjectClaim. The zero value means
// that the token had the SubjectClaim, and no sub that differs from it.
type userLink struct {
	sub     string // sub is "" unless the token has both claims, and they differ.
	onlySub bool   // The token lacks the SubjectClaim.
}

// linkSlot stores links in two ways, so that the usual link needs no allocation. A link with a sub is in other, and any
// other link is encoded in mark. The two fields may describe different users. If both describe the same user, other
// prevails.
type linkSlot struct {
	mark  atomic.Uint64 // the user's hash, plus 1 if the link has onlySub
	other atomic.Pointer[otherSub]
}

// otherSub is a link whose sub differs from the value of the SubjectClaim, which is user. owner identifies the issuer.
type otherSub struct {
	owner     *seen
	user, sub string
}

// link returns the link of a user under the current settings of t.
func (r *recentUsers) link(t *trusted, user string) (link userLink, found bool) {
	hash := t.seen.hashUser(user)
	return r.linkSlot(hash).load(t.seen, user, hash)
}

// load returns the link of a user, if the slot holds it. hash is owner.hashUser(user).
func (s *linkSlot) load(owner *seen, user string, hash uint64) (link userLink, found bool) {
	if other := s.other.Load(); other != nil && other.owner == owner && other.user == user {
		return userLink{sub: other.sub}, true
	}

	mark := s.mark.Load()
	return userLink{onlySub: mark == hash+1}, mark == hash || mark == hash+1
}

// learnLink records the link of a, an access or refresh token, and returns the facts that the link shows.
func (a *signedToken) learnLink() facts {
	owner, user := a.issuer.seen, a.Token.Subject
	if a.issuer.SubjectClaim == "" || user == "" {
		return 0
	}

	link := userLink{onlySub: a.lacksSubjectClaim()}
	if a.names != nil {
		link.sub = a.names.replaced.Subject
	}
	hash := owner.hashUser(user)
	slot := a.verifier.recent.linkSlot(hash)
	old, hasOld := slot.load(owner, user, hash)

	switch {
	case hasOld && old == link:
		return 0
	case link.sub != "":
		slot.other.Store(&otherSub{owner: owner, user: user, sub: link.sub})
		return subIsNotUser
	case link.onlySub:
		slot.mark.Store(hash + 1)
	default:
		slot.mark.Store(hash)
	}
	if old.sub != "" { // The user's earlier link in other would hide the new mark.
		slot.other.Store(nil)
	}

	// The two claims agree if this token has both, or if one token has had the value in sub and another in the
	// SubjectClaim.
	hasBothClaims := !link.onlySub && a.claims.sub != ""
	hadTheOtherClaim := hasOld && old.onlySub != link.onlySub
	return subIsUser.when(hasBothClaims || hadTheOtherClaim)
}

// learnLinkIfItWidens is learnLink for an access token that a check may refuse. Such a token may make a logout end more
// tokens, but never fewer. So it records only a link with a sub, which adds a revocation to the user's logout. It does
// not replace another link with a sub of the same issuer, because that link's revocation would be lost.
func (a *signedToken) learnLinkIfItWidens() facts {
	hasOtherSub := a.names != nil && a.names.replaced.Subject != ""
	if !hasOtherSub || !a.forAudience(nil) {
		return 0
	}

	owner := a.issuer.seen
	earlier := a.verifier.recent.linkSlot(owner.hashUser(a.Token.Subject)).other.Load()
	if earlier != nil && earlier.owner == owner {
		return 0
	}
	return a.learnLink()
}

// UserCompanions is [Verified.Companions] for a revocation that names a subject, and has no token. If the verifier has
// recently seen that user's sub beside the issuer's SubjectClaim, the result before holds a revocation of the tokens
// that have only sub. complete is false if the verifier has seen refresh tokens that may still escape. UserCompanions
// is safe for concurrent use.
func (pl Planner) UserCompanions(subject rescind.Key) (before []rescind.Revocation, complete bool) {
	t := pl.v.trust.Load().names.find(subject.Issuer)
	if t == nil {
		return nil, true
	}

	known := t.seen.facts.load()

	// If refresh tokens lack the claim that access tokens have, the revocation reaches them only through their sub.
	refreshLacksClaim := known.has(namedUser | refreshLackedUserClaim)
	subAlwaysAgrees := known.has(subIsUser) && !known.has(subIsNotUser)
	complete = !refreshLacksClaim || subAlwaysAgrees

	switch link, _ := pl.v.recent.link(t, subject.ID); {
	case link.sub != "" && len(link.sub) <= rescind.MaxIDLen:
		// Tokens that lack the SubjectClaim are looked up by their sub under the issuer name standIn.
		r, _ := pl.v.Complete(rescind.Revocation{Key: subject})
		r.Issuer, r.ID = t.issuerNames[0].standIn, link.sub
		before, complete = []rescind.Revocation{r}, true
	case link.onlySub && !known.has(subIsNotUser): // The given subject is itself a token's sub.
		complete = true
	}
	return before, complete && !known.has(refreshHadNoSubject)
}
