package rotation

import (
	"rescind"
	"rescind/internal/nodeapi"
)

// session holds the values of a session's counters.
type session struct {
	newest newest
	uses   uses
	quick  quick
}

// readSession reads newest before uses. A rotation stores them in the opposite order, so a concurrent rotation on this
// node never shows a newer token together with an older use.
func (t *Token) readSession(c nodeapi.Checker) session {
	var newestValue, usesValue, quickValue rescind.Counter
	for key := range t.newestKeys {
		newestValue = max(newestValue, nodeapi.CounterValue(c, key))
		usesValue = max(usesValue, nodeapi.CounterValue(c, usesKey(key)))
		quickValue = max(quickValue, nodeapi.CounterValue(c, quickKey(key)))
	}
	return session{newest: decodeNewest(newestValue), uses: decodeUses(usesValue), quick: decodeQuick(quickValue)}
}

// isSettled reports whether newest and uses both exist and describe the same token. Otherwise the session is new, or
// only one record of its latest rotation has arrived.
func (s session) isSettled() bool {
	return s.newest != newest{} && s.newest.generation == s.uses.generation
}

// knowsNewestUse reports whether newest identifies a token, and uses.first is the time of that token's use.
func (s session) knowsNewestUse() bool { return s.isSettled() && s.newest.fingerprint != noToken }

func (s session) hasAsNewest(t *Token) bool {
	return t.Stated != 0 && s.newest == t.asNewest(s.newest.generation)
}

// admits reports whether next may replace the session's newest token. The token that it replaces must stay retired, so
// next must be clearly newer. A value that identifies no token needs no such protection.
func (s session) admits(next newest) bool {
	if s.newest.fingerprint == noToken {
		next.generation = s.newest.generation
		return next.encode() > s.newest.encode()
	}
	return next.iat > s.newest.iat+sameAge
}

// hasLeftBehind reports whether the session's sample proves that t was used before the grace period, although no record
// names t. The counter "newest" gives the same proof for older tokens, and this one covers the time since.
func (s session) hasLeftBehind(t *Token, o Options) bool {
	sample := s.quick.sample
	if sample.used == 0 || t.Stated == 0 {
		return false
	}
	if t.iat() < sample.iat-sameAge {
		return sample.used < o.graceBegan()
	}

	// If the session has slowed down since the sample, t may precede the newest token by less than sameAge. The successor
	// of the newest token was minted after that token's use, and the sample tells what iat the issuer sets at a given
	// time, even if it backdates. That estimate compares the clocks of two replicas, and those of two issuers, so it
	// allows for both differences. A token with the same iat as the newest one may have copied it, and is exempt.
	sinceSample := s.uses.first.Time().Sub(sample.used.Time())
	earliestSuccessor := sample.iat + sinceSample - sameAge - rescind.MaxClockSkew
	return s.knowsNewestUse() && t.iat() < min(earliestSuccessor, s.newest.iat)
}
