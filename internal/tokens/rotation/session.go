package rotation

import (
	"rescind"
	"rescind/internal/protocol/nodeapi"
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

	return session{
		newest: decodeNewest(newestValue),
		uses:   decodeUses(usesValue),
		quick:  decodeQuick(quickValue),
	}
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
