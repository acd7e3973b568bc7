package dashboard

import (
	"crypto/sha256"
	"slices"
)

// lookup is one press of the button of "Check a user". The session keeps it for Back and reloads, because an address
// that names the user would stay in the browser's history and in the logs of proxies.
type lookup struct {
	id              string // identifies the lookup in its address
	issuer, subject string
	failure         error // why the input was refused, or nil
}

// keepLookup adds a lookup to the session id, which may forget its oldest one.
func (s *sessions) keepLookup(id string, l lookup) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if found := s.byID[sha256.Sum256([]byte(id))]; found != nil {
		found.lookups = appendKept(found.lookups, l)
	}
}

// findLookup returns the lookup with the ID lookupID, if the session id still has it.
func (s *sessions) findLookup(id, lookupID string) (l lookup, isKept bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	found := s.byID[sha256.Sum256([]byte(id))]
	if found == nil {
		return lookup{}, false
	}

	i := slices.IndexFunc(found.lookups, func(l lookup) bool { return l.id == lookupID })
	if i < 0 {
		return lookup{}, false
	}
	return found.lookups[i], true
}
