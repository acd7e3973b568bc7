package token

// This file applies the settings that a follower inherits from its parent. Package internal/logout/issuertext
// decides which settings those are.
//
// Inheriting reads no file and validates nothing. The parent has validated its values, and they can arrive at any time,
// so they must never make a follower's entry fail.

import (
	"cmp"
	"unique"

	"rescind/token/internal/jws"
)

// Inherit makes a follower's verifier use complete(issuer) in place of each configured issuer, now and after every
// SetIssuers. complete adds the parent's settings. It may change only the settings that describe a token's claims, and
// the issuer name and aliases of a guard that has configured none. It must not block.
func (v *Verifier) Inherit(complete func(TrustedIssuer) TrustedIssuer) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.closed {
		return
	}

	v.complete = complete
	old := v.trust.Load()
	next := v.withInheritedLocked(old, old)
	v.trust.Store(next)
	v.switchOver(old, next)
}

// withInheritedLocked returns the issuers of configured with the parent's settings added. old holds the issuers that
// are in effect. An issuer whose claim settings are unchanged keeps what its tokens have taught.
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
		before := cmp.Or(old.issuers[t.Issuer], old.issuers[name]) // A guard may have adopted another name.
		if before != nil && before.readsClaimsLike(t.TrustedIssuer) {
			t.seen = before.seen
		}
		next.issuers[t.Issuer] = t
		_ = next.names.add(t) // Only a verifier's sole entry changes its names, so they do not overlap.
	}
	return next
}

// withSettings returns an issuer that has the keys of t, and the other settings of c.
func (t *trusted) withSettings(c TrustedIssuer) *trusted {
	next := &trusted{
		TrustedIssuer: c,
		own:           t.own,
		name:          unique.Make(c.Issuer),
		allowed:       t.allowed,
		types:         t.types,
		keys:          t.keys,
		refreshKeys:   t.refreshKeys,
		remote:        t.remote,
		lists:         t.lists,
		signer:        t.signer,
		seen:          newSeen(),
		holdings:      t.holdings,
	}
	if t.signer == t {
		next.signer = next
	}
	next.Issuer = next.name.Value()
	next.salts = jws.NewSalts(next.Issuer)
	next.issuerNames = next.listIssuerNames()
	return next
}
