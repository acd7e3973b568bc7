package rotation

import (
	"time"

	"rescind"
	"rescind/internal/protocol/nodeapi"
)

// Token is what a rotation needs to know of a refresh token. It does not change once it is shared.
type Token struct {
	// Issuers holds all names of the token's issuer. Sessions holds one counter ID for each name of the token's
	// session, and is empty if the token has no usable session. Lookups try all combinations of the two, and new
	// records are stored under Issuers[0] and Sessions[0].
	Issuers, Sessions []string

	// ID names the token's own record. It is a digest of the token's content, because the successor may have the same
	// jti. The record has the scope jti, and its cutoff is the time of the first use.
	ID string

	// Fingerprint is a short digest of the same content.
	Fingerprint uint32

	// Stated is the token's iat, or 0 if the token has none. Minted is when the token was really issued: iat plus the
	// time by which the issuer backdates iat.
	Stated, Minted rescind.Millis

	// Dated is the time of issue that revocations compare with.
	Dated rescind.Millis
}

// sameAge is how far a token's iat may lie before the iat of its predecessor: the two replicas' clocks differ, and iat
// has whole seconds. The counters therefore order only tokens that are further apart.
const sameAge = rescind.MaxClockSkew + time.Second

// iat returns the token's iat as the counters hold it: since 1970, in whole seconds.
func (t *Token) iat() time.Duration { return time.Duration(t.Stated/1000) * time.Second }

// asNewest returns the value that makes t the newest used token.
func (t *Token) asNewest(g generation) newest {
	return newest{iat: t.iat(), fingerprint: t.Fingerprint & (1<<fingerprintBits - 1), generation: g}
}

// thresholds returns three values of the session's "newest" counter. The counter identifies t while its value is in the
// range [used, other). At superseded or above, it identifies a token whose iat is more than sameAge after that of t.
func (t *Token) thresholds() (used, other, superseded rescind.Counter) {
	own := t.asNewest(0)
	used = own.encode()
	other = used + 1<<generationBits
	superseded = newest{iat: own.iat + sameAge + time.Second}.encode()
	return used, other, superseded
}

// newestKeys yields each key under which the session's "newest" counter may be stored.
func (t *Token) newestKeys(yield func(rescind.Key) bool) {
	for _, issuer := range t.Issuers {
		for _, id := range t.Sessions {
			if !yield(rescind.Key{Scope: rescind.ScopeSID, Issuer: issuer, ID: id}) {
				return
			}
		}
	}
}

// usesKey returns the key of a session's "uses" counter, given the key of its "newest" counter.
func usesKey(newest rescind.Key) rescind.Key {
	newest.ID += " uses"
	return newest
}

// quickKey returns the key of a session's "quick" counter, given the key of its "newest" counter.
func quickKey(newest rescind.Key) rescind.Key {
	newest.ID += " quick"
	return newest
}

// IsRetired reports whether a record names t as used, or the counter "newest" is clearly newer than t. It does not
// allocate.
func (t *Token) IsRetired(c nodeapi.Checker) bool {
	if t.hasOwnUseSince(c, 0) {
		return true
	}
	if t.Stated == 0 {
		return false
	}

	used, other, superseded := t.thresholds()
	for key := range t.newestKeys {
		if !nodeapi.CounterReached(c, key, used) {
			continue
		}
		namesToken := !nodeapi.CounterReached(c, key, other)
		if namesToken || nodeapi.CounterReached(c, key, superseded) {
			return true
		}
	}
	return false
}

// hasOwnUseSince reports whether the token's own record states a use at the given time or later.
func (t *Token) hasOwnUseSince(c nodeapi.Checker, at rescind.Millis) bool {
	for _, issuer := range t.Issuers {
		if c.Check(t.ownLookup(issuer, at)) == rescind.Revoked {
			return true
		}
	}
	return false
}

// ownLookup returns the lookup that is revoked if the token's own record states a use at the given time or later. The
// lookup is never dated before the token, so that an earlier revocation of the whole issuer does not cover it.
func (t *Token) ownLookup(issuer string, at rescind.Millis) rescind.Token {
	return rescind.Token{Issuer: issuer, ID: t.ID, IssuedAt: max(at, t.Dated)}
}

// Watches returns the lookups to watch: at least one of them becomes revoked when t is retired. The use of another
// token of the same age can also revoke one. The caller must therefore confirm with IsRetired, and call Watches again
// if t is not retired.
func (t *Token) Watches(c nodeapi.Checker) (lookups []rescind.Token) {
	for _, issuer := range t.Issuers {
		lookups = append(lookups, t.ownLookup(issuer, 0))
	}
	if t.Stated == 0 {
		return lookups
	}

	used, other, superseded := t.thresholds()
	for key := range t.newestKeys {
		if nodeapi.CounterReached(c, key, other) {
			lookups = append(lookups, nodeapi.CounterLookup(key, superseded))
		} else {
			lookups = append(lookups, nodeapi.CounterLookup(key, used))
		}
	}
	return lookups
}

// OwnRecord returns the record which says that t, and no other token, was used at the given time.
func (t *Token) OwnRecord(at rescind.Millis, expires time.Time) rescind.Revocation {
	key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: t.Issuers[0], ID: t.ID}
	return rescind.Revocation{Key: key, IssuedBefore: max(at, t.Dated).Time(), ExpiresAt: expires}
}
