package filter

import "rescind"

// ownHashes are the hashes of a token's jti, sid and sub, indexed by scope-1.
type ownHashes [rescind.ScopeSub]uint128

// hashOwn stores the hashes of t, whose issuer is k, in own.
func (s *Set) hashOwn(k *knownIssuer, t *rescind.Token, own *ownHashes) {
	s.prf.Get().hash(&k.start, []string{t.ID, t.Session, t.Subject}, own[:])
}

// Hashes caches the hashes of a token's jti, sid and sub, so that repeated checks of that token need not compute them.
// It never changes. It caches no verdict, so each check still looks the hashes up.
type Hashes struct {
	// own depends on all of these.
	set                          *Set
	issuer, id, session, subject string

	own ownHashes
}

// Hashes returns the argument of [Set.RevokedWith] for t. The result retains the strings of t, so they must not point
// into a buffer that is reused.
func (s *Set) Hashes(t *rescind.Token) Hashes {
	h := Hashes{set: s, issuer: t.Issuer, id: t.ID, session: t.Session, subject: t.Subject}
	var uncached knownIssuer
	s.hashOwn(s.issuers.get(s.prf.Get(), t.Issuer, &uncached), t, &h.own)
	return h
}

// belongTo reports whether h, which may be nil, has the hashes that s computes for t.
func (h *Hashes) belongTo(s *Set, t *rescind.Token) bool {
	if h == nil || h.set != s {
		return false
	}
	return h.id == t.ID && h.session == t.Session && h.subject == t.Subject && h.issuer == t.Issuer
}
