package token

import (
	"hash/maphash"
	"sync/atomic"

	"rescind"
)

// sessionlessUsers notices that a provider ends sessions which some of its access tokens do not name. A token without a
// session does not show that alone, because it may be a machine's. It does once a logout token names a session of the
// same subject. sessionlessUsers is safe for concurrent use.
type sessionlessUsers struct {
	// recent holds the hashes of subjects whose access token had no session. A collision replaces the older hash.
	recent [4096]atomic.Uint64

	// found is set once a logout token has named a session of such a subject.
	found atomic.Bool
}

func (u *sessionlessUsers) slot(subject string) (slot *atomic.Uint64, hash uint64) {
	hash = maphash.String(userSeed, subject)
	return &u.recent[hash%uint64(len(u.recent))], hash
}

func (u *sessionlessUsers) noteAccess(t *rescind.Token) {
	if t.Session != "" || t.Subject == "" {
		return
	}
	if slot, hash := u.slot(t.Subject); slot.Load() != hash {
		slot.Store(hash)
	}
}

func (u *sessionlessUsers) noteLogout(t *rescind.Token) {
	if slot, hash := u.slot(t.Subject); t.Session != "" && slot.Load() == hash {
		u.found.Store(true)
	}
}
