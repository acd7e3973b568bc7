package token

// This file finds out whether the logout of a user by name reaches refresh tokens that lack the issuer's SubjectClaim.

import (
	"sync/atomic"

	"rescind"
)

// userLinks relates the SubjectClaim of recent tokens to their sub. recentUsers holds the links themselves. It is safe
// for concurrent use.
type userLinks struct {
	// agree and differ are set once the two claims have named one user by the same value, or by different values.
	agree, differ atomic.Bool
}

// userLink describes how a token has named its user.
type userLink struct {
	owner   *userLinks // tells the issuers apart, and the settings before and after a reload
	user    string
	sub     string // "" unless the token has both claims, and they differ
	onlySub bool   // the token lacks the SubjectClaim
}

// note records the claims of a, an access or refresh token.
func (l *userLinks) note(a *signedToken) {
	if a.issuer.SubjectClaim == "" || a.Token.Subject == "" {
		return
	}
	link := userLink{owner: l, user: a.Token.Subject, onlySub: a.lacksSubjectClaim()}
	if a.names != nil {
		link.sub = a.names.replaced.Subject
	}
	old := a.verifier.recent.link(a.issuer, link.user)
	if old != nil && *old == link {
		return
	}
	if link.sub != "" {
		l.differ.Store(true)
	} else if !link.onlySub && a.claims.sub != "" || old != nil && old.onlySub != link.onlySub {
		l.agree.Store(true)
	}
	a.verifier.recent.linkSlot(a.issuer, link.user).Store(new(link))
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
	links := &t.seen.links
	complete = !t.seen.refreshLacksSubject.Load() || !t.seen.namedUser.Load() || links.agree.Load() && !links.differ.Load()
	switch link := pl.v.recent.link(t, subject.ID); {
	case link == nil:
	case link.sub != "" && len(link.sub) <= rescind.MaxIDLen:
		r, _ := pl.v.Complete(rescind.Revocation{Key: subject})
		r.Issuer, r.ID = t.issuerNames[0].standIn, link.sub
		before, complete = []rescind.Revocation{r}, true
	case link.onlySub && !links.differ.Load():
		complete = true
	}
	return before, complete && !t.seen.anonymousRefresh.Load()
}
