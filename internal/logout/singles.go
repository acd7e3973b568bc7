package logout

import (
	"hash/maphash"
	"slices"
	"sync"
	"time"

	"rescind"
)

const (
	// MaxSingles is how many unexpired tokens of one session their holder may revoke one by one at a node.
	MaxSingles = 64

	// singlesGeneration is the capacity of each of the two maps in Singles.
	singlesGeneration = 1 << 12
)

// Identifiers can have a kilobyte, so Singles holds their hashes.
var singlesSeed = maphash.MakeSeed()

// Singles remembers the tokens that were revoked alone, for the sessions that have asked most recently. The zero
// value is ready for concurrent use.
type Singles struct {
	mu            sync.Mutex
	recent, older map[uint64][]single // by the hash of the session
}

type single struct {
	id    uint64
	until rescind.Millis // when the token's record leaves the list
}

// Admits reports whether the holder of t may make the revocation rev, and counts it if it ends t alone. A session
// can be refreshed at will, so its holder could otherwise fill the list by revoking each new access token. A repeat is
// always admitted, and so is the revocation of the whole session.
func (s *Singles) Admits(t *rescind.Token, rev rescind.Revocation, now time.Time) bool {
	if s == nil || rev.Scope != rescind.ScopeJTI || t.Session == "" {
		return true
	}
	session := maphash.Comparable(singlesSeed, [2]string{t.Issuer, t.Session})
	token := single{maphash.String(singlesSeed, rev.ID), rescind.MillisOf(rev.ExpiresAt).Add(rescind.RetentionMargin)}
	return s.admit(session, token, rescind.MillisOf(now))
}

func (s *Singles) admit(session uint64, token single, now rescind.Millis) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	tokens, isRecent := s.recent[session]
	if !isRecent {
		tokens = s.older[session]
		if s.recent == nil || len(s.recent) == singlesGeneration {
			s.recent, s.older = map[uint64][]single{}, s.recent
		}
	}
	tokens = slices.DeleteFunc(tokens, func(t single) bool { return t.until < now || t.id == token.id })
	admitted := len(tokens) < MaxSingles
	if admitted {
		tokens = append(tokens, token)
	}
	s.recent[session] = tokens
	return admitted
}
