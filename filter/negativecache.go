package filter

import (
	"strings"
	"sync/atomic"

	"rescind"
)

// cachedScopes are the scopes with few distinct values in use at a time: client, signing key and issuer.
const cachedScopes = 1<<rescind.ScopeClientID | 1<<rescind.ScopeKID | 1<<rescind.ScopeIss

// negativeCache remembers, for one issuer, pairs of client_id and kid for which no client, key or issuer revocation
// exists. Most tokens carry one of very few pairs, so a hit saves half of a check's lookups. The zero value is
// ready for use.
type negativeCache struct {
	pairs [8]atomic.Pointer[cachedPair]
}

// cachedPair is a cached pair. It is valid only while the set's count of added cachedScopes records equals added. It
// is never modified, only replaced.
type cachedPair struct {
	client, kid string
	added       uint64
}

// at returns the cache slot for a client. Several clients may share a slot.
func (q *negativeCache) at(client string) *atomic.Pointer[cachedPair] {
	i := uint(len(client))
	if i > 0 {
		i = uint(client[i-1])
	}
	return &q.pairs[i%uint(len(q.pairs))]
}

// holds reports whether t's pair is cached and still valid. added is the current count of added cachedScopes
// records.
func (q *negativeCache) holds(t *rescind.Token, added uint64) bool {
	if q == nil {
		return false
	}
	p := q.at(t.ClientID).Load()
	return p != nil && p.added == added && p.client == t.ClientID && p.kid == t.KeyID
}

// remember caches t's pair as not revoked at the given count. It evicts another valid pair only rarely, as random
// decides, so that pairs that share a slot do not keep replacing each other.
func (q *negativeCache) remember(t *rescind.Token, added, random uint64) {
	if q == nil {
		return
	}
	at := q.at(t.ClientID)
	if p := at.Load(); p != nil && p.added == added && random%1024 != 0 {
		return
	}
	at.Store(&cachedPair{strings.Clone(t.ClientID), strings.Clone(t.KeyID), added})
}
