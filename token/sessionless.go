package token

import "sync/atomic"

// sessionlessUsers notices that a provider ends sessions which some of its access tokens do not name. A token without a
// session does not show that alone, because it may be a machine's. It does once a logout token names a session of the
// same subject. recentUsers holds the hashes of those subjects. sessionlessUsers is safe for concurrent use.
type sessionlessUsers struct {
	// found is set once a logout token has named a session of such a subject.
	found atomic.Bool
}

func (*sessionlessUsers) noteAccess(a *signedToken) {
	if a.Token.Session != "" || a.Token.Subject == "" {
		return
	}
	if slot, hash := a.verifier.recent.sessionlessSlot(a.issuer, a.Token.Subject); slot.Load() != hash {
		slot.Store(hash)
	}
}

func (u *sessionlessUsers) noteLogout(a *signedToken) {
	slot, hash := a.verifier.recent.sessionlessSlot(a.issuer, a.Token.Subject)
	if a.Token.Session != "" && slot.Load() == hash {
		u.found.Store(true)
	}
}
