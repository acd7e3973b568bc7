package token

// This file applies the settings that a follower inherits from its parent. Package internal/logout/issuertext decides which
// settings those are.
//
// Inheriting reads no file and validates nothing. The parent has validated its values, and they can arrive at any time,
// so they must never make a follower's entry fail.

// Inherit makes a follower's verifier judge the tokens of each entry by complete(entry), also after SetIssuers.
// complete may change only the settings that read a token's claims. It must not block.
func (v *Verifier) Inherit(complete func(TrustedIssuer) TrustedIssuer) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.closed {
		return
	}

	v.complete = complete
	v.naming.inherits.Store(true)
	old := v.trust.Load()
	next := v.withInheritedLocked(old, old)
	v.trust.Store(next)
	v.follow(old, next)
}

// withInheritedLocked returns the issuers of configured with the parent's settings. The result is to replace old.
func (v *Verifier) withInheritedLocked(configured, old *trust) *trust {
	if v.complete == nil {
		return configured
	}

	next := &trust{
		issuers:    make(map[string]*trusted),
		names:      issuerNames{exact: make(map[string]*trusted)},
		decryption: configured.decryption,
	}
	for name, entry := range configured.issuers {
		t := entry.withSettings(v.complete(entry.own))
		if before := old.issuers[name]; before != nil && before.readsClaimsLike(t.TrustedIssuer) {
			t.seen = before.seen
		}
		next.issuers[name] = t
		_ = next.names.add(t) // configured has the same names, so they do not overlap.
	}
	return next
}

// withSettings returns an issuer that has the keys and names of t, and reads claims as c says.
func (t *trusted) withSettings(c TrustedIssuer) *trusted {
	next := &trusted{
		TrustedIssuer: c,
		own:           t.own,
		name:          t.name,
		allowed:       t.allowed,
		types:         t.types,
		keys:          t.keys,
		refreshKeys:   t.refreshKeys,
		remote:        t.remote,
		lists:         t.lists,
		signer:        t.signer,
		seen:          new(seen),
		issuerNames:   t.issuerNames,
		holdings:      t.holdings,
	}
	if t.signer == t {
		next.signer = next
	}
	next.ownMarkers = next.markers(next.Issuer)
	return next
}
