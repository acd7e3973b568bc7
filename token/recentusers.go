package token

import (
	"hash/maphash"
	"sync/atomic"
)

// recentUsers holds what a verifier has lately seen of single users. All issuers share it, because a table for each
// would make thousands of issuers expensive. A collision replaces the older entry. It is safe for concurrent use.
type recentUsers struct {
	sessionless [16384]atomic.Uint64           // see sessionlessUsers
	links       [4096]atomic.Pointer[userLink] // see userLinks
}

var userSeed = maphash.MakeSeed()

func (t *trusted) hashUser(user string) uint64 {
	return maphash.Comparable(userSeed, [2]string{t.Issuer, user})
}

// sessionlessSlot returns where the hash of a subject of t belongs.
func (r *recentUsers) sessionlessSlot(t *trusted, subject string) (slot *atomic.Uint64, hash uint64) {
	hash = t.hashUser(subject)
	return &r.sessionless[hash%uint64(len(r.sessionless))], hash
}

func (r *recentUsers) linkSlot(t *trusted, user string) *atomic.Pointer[userLink] {
	return &r.links[t.hashUser(user)%uint64(len(r.links))]
}

// link returns the link of a user under the current settings of t, or nil.
func (r *recentUsers) link(t *trusted, user string) *userLink {
	link := r.linkSlot(t, user).Load()
	if link == nil || link.owner != &t.seen.links || link.user != user {
		return nil
	}
	return link
}
